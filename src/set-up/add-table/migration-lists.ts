import path from 'node:path';
import { formatChanges } from '../../editing/format.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { isInFolder, isOfTests } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { appendToList, findClassName, findLists, toStem } from '../migrations/lists.js';
import type { MigrationSource } from '../migrations/tool.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { chooseStack } from './stack.js';

/** Adds the new migrations to the project's arrays of migrations. Any array that it cannot extend is a to-do. */
export async function withListedMigrations(request: MigrationRequest, plan: MigrationPlan): Promise<MigrationPlan> {
  if (plan.changes.length === 0 || request.service.database === 'mongodb') return plan;
  const stack = chooseStack(request);
  if ('code' in stack || !['typeorm', 'mikro-orm', 'sequelize'].includes(stack.tool.id)) return plan;
  const { directory, files: existing } = stack.found;
  const added = plan.changes
    .filter(({ file, before }) => before === null && path.posix.dirname(file) === directory)
    .map(({ file, after }) => ({ file, text: after ?? '' }));
  if (added.length === 0) return plan;
  const workspace = withChanges(request.workspace, plan.changes);
  const lists = findMentions(workspace, existing).flatMap(({ file, text }) =>
    findLists(file, text, existing)
      // Another service may have the same alias for its own migrations.
      .filter(
        ({ entries }) =>
          isInFolder(file, request.service.root) ||
          isInFolder(file, directory) ||
          entries.some(({ specifier }) => specifier.text.startsWith('.')),
      )
      .map(({ entries }) => ({
        file,
        members: entries
          .map(({ migration }) => migration.file)
          .sort()
          .join(),
      })),
  );
  // Lists that differ may be those of different databases.
  const isOneDatabase = new Set(lists.map(({ members }) => members)).size === 1;
  const files = [...new Set(lists.map(({ file }) => file))];
  const edits = isOneDatabase ? files.flatMap((file) => extendLists(workspace, file, existing, added)) : [];
  const names = added.map(({ file }) => `'${path.posix.basename(file)}'`).join(' and ');
  const toDo = files
    .filter((file) => !edits.some((edit) => edit.file === file))
    .map((file) => ({ code: 'migration-not-listed', message: `'${file}' lists the migrations. Add ${names} there.` }));
  const others = plan.followUps.filter(
    ({ code, message }) =>
      !['register-migration', 'migration-not-listed'].includes(code) ||
      !files.some((file) => message.includes(`'${file}'`)),
  );
  return {
    ...plan,
    changes: chain(plan.changes, await formatChanges(workspace, edits)),
    followUps: [...others, ...toDo],
  };
}

function findMentions(workspace: Workspace, migrations: readonly MigrationSource[]): MigrationSource[] {
  const names = migrations.flatMap((each) => [toStem(each.file), findClassName(each) ?? []].flat());
  return workspace
    .files()
    .filter((file) => /\.[cm]?[jt]s$/.test(file) && !isOfTests(file) && !migrations.some((each) => each.file === file))
    .map((file) => ({ file, text: workspace.read(file) ?? '' }))
    .filter(({ file, text }) => /migrat/i.test(file + text) && names.some((name) => text.includes(name)));
}

function extendLists(
  workspace: Workspace,
  file: string,
  existing: readonly MigrationSource[],
  added: readonly MigrationSource[],
): Change[] {
  const before = workspace.read(file) ?? '';
  let after = before;
  for (const migration of added) {
    const [list, another] = findLists(file, after, [...existing, ...added]);
    const extended = list === undefined || another !== undefined ? null : appendToList(file, list, migration);
    if (extended === null) return [];
    after = extended;
  }
  return [{ file, before, after }];
}
