// Code may be written against the outbox before its set-up. The entry then exports what that code imports.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { withExplicitCheck } from '../../outbox-code/node/checks.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { canJoin } from '../../outbox-code/node/join.js';
import { renderWithImports } from '../../outbox-code/node/place.js';
import { layoutOf } from '../../outbox-code/older-layouts/layouts.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import type { Exported } from '../../outbox-code/node/entry.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { endsLikeModule, findEntryPoint } from '../../workspace/runtime-modules.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

const NAMED_IMPORT = /\b(?:import|const)\s*\{([^}]*)\}\s*(?:from|=\s*require\()\s*['"]([^'"]+)['"]/g;

/** Returns the runtime's functions that a service imports from its outbox folder. */
export function findImported(workspace: Workspace, { root, outbox }: ServiceConfig): readonly Exported[] {
  const folder = path.posix.basename(outbox);
  const isOfOutbox = (file: string, specifier: string): boolean => {
    const target = specifier.replace(/\/index(?:\.[jt]s)?$/, '');
    return target.startsWith('.')
      ? joinPath(file, '..', target) === outbox
      : /^(?:[@~#]\w*|src)\//.test(target) && target.endsWith(`/${folder}`);
  };
  const names = filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isInFolder(file, outbox))
    .flatMap((file) => {
      const text = workspace.read(file) ?? '';
      const imports = text.includes(folder) ? [...text.matchAll(NAMED_IMPORT)] : [];
      return imports.filter(({ 2: specifier = '' }) => isOfOutbox(file, specifier));
    })
    .flatMap(({ 1: list = '' }) => list.split(',').flatMap((each) => /^\s*(\w+)/.exec(each)?.[1] ?? []));
  return [...new Set(names)].flatMap((name) => {
    const stem = findEntryPoint(name);
    return stem === null || stem.startsWith('relay/') ? [] : [{ stem, names: [name] }];
  });
}

/** Adds the modules of those functions to a plan. */
export function withImported(
  { workspace, config, service: given }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const service = { ...given, database: plan.database };
  if (!plan.code.some(({ file }) => endsLikeModule(file, 'capture')) || !layoutOf(service).hasEntry) return plan;
  const stems = findImported(workspace, service).filter(({ stem }) => stem !== 'join' || canJoin(workspace, service));
  const surroundings = { service, tables: config.tables, style: codeStyleOf(workspace, service) };
  const hasCheck = plan.code.some(({ file }) => endsLikeModule(file, 'check/main'));
  const names = stems.map(({ stem }) => `${stem}.ts`);
  const code = renderWithImports(surroundings, hasCheck ? withExplicitCheck(names) : names).filter(({ file }) =>
    plan.code.every((each) => each.file !== file),
  );
  const added = code
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }) => ({ file, before: null, after: content }));
  return { ...plan, changes: [...plan.changes, ...added], code: [...plan.code, ...code] };
}
