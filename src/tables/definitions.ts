/** What one file says about tables, in whichever language, regardless of the order of migrations. */
import type { Expression } from '../ir/facts.js';
import { visitSteps } from '../ir/visit.js';
import type { Dialect } from '../sql/tables.js';
import type { Workspace } from '../workspace/workspace.js';
import { sqlChanges } from './builders/builder.js';
import { builderFor } from './builders/registry.js';
import type { Change, Column, Index, MigrationStep } from './changes.js';
import { declaredIn } from './models/read.js';
import { readScript, type Script } from './read-script.js';
import { filesFor, loadScript, scriptOf } from './sources.js';

/** What one statement, call or model says about a table. */
export interface Definition {
  /** The table's name, and that of its model. */
  readonly names: readonly string[];
  readonly isCreated?: boolean;
  readonly columns?: readonly (Partial<Column> & Pick<Column, 'name'>)[];
  readonly indexes?: readonly Index[];
  readonly hasGeneratedKey?: boolean;
  readonly hasForeignKey?: boolean;
  /** The text of a statement or call that could not be read. */
  readonly unread?: string;
}

const SQL = /\b(?:create|alter)\s+(?:\w+\s+)?(?:table|index)\b/i;
const BUILDER_CALL = /\b(?:create|alter|add|change)(?:Table|Index|Column|Unique|Constraint)|\bschema\s*\.\s*table\(/;

/** Returns the definitions in a file of SQL, a migration, or a file of models. */
export function readDefinitions(workspace: Workspace, file: string, dialect: Dialect): readonly Definition[] {
  const text = workspace.read(file) ?? '';
  if (file.endsWith('.sql')) return sqlChanges(text, dialect).flatMap(toDefinitions);
  const models = declaredIn(workspace, file, text).map((each): Definition => ({
    ...each,
    names: [each.table.name, each.model ?? each.table.name],
  }));
  if (file.endsWith('.prisma') || !(SQL.test(text) || BUILDER_CALL.test(text))) return models;
  const script = scriptOf(file, text);
  const changes = builderSteps(workspace, script, dialect).flatMap((step) => step.changes);
  // A service may also create its tables as it starts, from a string anywhere in its code.
  for (const steps of [script.facts.top, ...script.facts.functions.map(({ body }) => body)])
    visitSteps(steps, (e) => {
      if (SQL.test(textOf(e))) changes.push(...sqlChanges(textOf(e), dialect));
    });
  return [...models, ...changes.flatMap(toDefinitions)];
}

/** Returns what a script's calls of a migration tool do, also those at its top level. */
export function builderSteps(workspace: Workspace, script: Script, dialect: Dialect): readonly MigrationStep[] {
  return readScript(script, {
    dialect,
    builder: builderFor(script.text),
    withTopLevel: true,
    files: filesFor(workspace, new Set()),
    load: (from, specifier) => loadScript(workspace, from, specifier, (each) => each),
  });
}

function textOf(e: Expression): string {
  return e.kind === 'string' ? e.value : e.kind === 'template' ? e.text : '';
}

function toDefinitions(change: Change): readonly Definition[] {
  if (change.kind === 'unknown') {
    const unread = change.text ?? '';
    const names = change.table === null ? new Set(unread.match(/\w+/g)) : [change.table.name];
    return [...names].map((name) => ({ names: [name], unread }));
  }
  if (!('table' in change) || change.table === null) return [];
  const names = [change.table.name];
  switch (change.kind) {
    case 'create-table': {
      const { columns, indexes, beside } = change.made;
      return [{ names, columns, indexes, isCreated: true, hasForeignKey: (beside.foreignKeys ?? []).length > 0 }];
    }
    case 'add-column':
      return [{ names, columns: [change.column], indexes: change.indexes }];
    case 'change-column':
      return [{ names, columns: [{ ...change.change, name: change.name.toLowerCase() }] }];
    case 'add-index':
      return [{ names, indexes: [change.index] }];
    case 'set-beside':
      return [{ names, hasForeignKey: (change.beside.foreignKeys ?? []).length > 0 }];
    default:
      return [];
  }
}
