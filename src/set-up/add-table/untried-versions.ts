import { orms, platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { formatVersion } from '../../core/version-range.js';
import { triedVersions } from '../../rewrite/typescript/reading/stacks/tried-versions.js';
import { findRange } from '../../workspace/ranges.js';
import { findVersion } from '../../workspace/versions.js';
import type { Workspace } from '../../workspace/workspace.js';

const DRIVERS = ['pg', 'mysql2', 'mongodb', 'knex'];

interface UntriedVersion {
  readonly name: string;
  /** Null if no version of the package was tried. */
  readonly version: string | null;
  /** The package and its versions, for a message. */
  readonly text: string;
}

/** Returns the service's data layers and bus clients whose major version was never run with the generated code. */
export function listUntriedVersions(workspace: Workspace, { root, orm }: ServiceConfig): readonly UntriedVersion[] {
  if (platformOf({ orm }) === 'symfony') return [];
  // A driver may lie below the service's ORM. Another ORM never runs the generated code.
  const isOfOtherOrm = (name: string): boolean =>
    Object.values(orms).some(({ id, packages }) => id !== orm && !DRIVERS.includes(id) && packages.includes(name));
  return Object.entries(triedVersions).flatMap(([name, tried]): readonly UntriedVersion[] => {
    if (isOfOtherOrm(name)) return [];
    if (findRange(workspace, root, name) === null) return [];
    if (tried.length === 0) return [{ name, version: null, text: `'${name}'` }];
    const found = findVersion(workspace, root, name);
    const version = found === null || found.highest[0] === Infinity ? undefined : formatVersion(found.lowest);
    const isUntried = version !== undefined && !tried.some((each) => `${version}.`.startsWith(`${each}.`));
    return isUntried ? [{ name, version, text: `'${name}' ${version} (only with ${tried.join(', ')})` }] : [];
  });
}

export function findUntriedVersions(workspace: Workspace, service: ServiceConfig): readonly Reason[] {
  const untried = listUntriedVersions(workspace, service).map(({ text }) => text);
  const message = `The generated code was never run with ${untried.join('; ')}. If a rewritten handler uses that, try it on real servers before you deploy.`;
  return untried.length === 0 ? [] : [{ code: 'untried-version', message }];
}
