import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { triedVersions } from '../../rewrite/typescript/stacks/tried-versions.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import { findRange } from '../../workspace/ranges.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Warns of the service's data layers and bus clients whose major version was never run with the generated code. */
export function findUntriedVersions(workspace: Workspace, { root, orm }: ServiceConfig): readonly Reason[] {
  if (orm === 'doctrine') return [];
  const untried = Object.entries(triedVersions).flatMap(([name, tried]) => {
    const range = findRange(workspace, root, name)?.range;
    if (range === undefined) return [];
    if (tried.length === 0) return [`'${name}'`];
    const version = /^[~^=v]?(\d[\w.-]*)$/.exec(range)?.[1] ?? readInstalledVersion(workspace, root, name);
    const isUntried = version !== undefined && !tried.some((each) => `${version}.`.startsWith(`${each}.`));
    return isUntried ? [`'${name}' ${version} (only with ${tried.join(', ')})`] : [];
  });
  const message = `The generated code was never run with ${untried.join('; ')}. Try a rewritten handler and the relay on real servers before you deploy.`;
  return untried.length === 0 ? [] : [{ code: 'untried-version', message }];
}

/** For a range that allows several major versions, such as `latest` or `catalog:`. */
function readInstalledVersion(workspace: Workspace, root: string, name: string): string | undefined {
  return foldersUp(root)
    .map((folder) => workspace.read(joinPath(folder, 'node_modules', name, 'package.json')) ?? '')
    .map((text) => toObject(parseLooseJson(text))['version'])
    .find((version) => typeof version === 'string');
}
