import type { NewTable } from '../../../sql/create.js';
import type { LiveTable } from '../../../sql/live.js';
import { ownState, unfilledColumns } from '../own-columns.js';
import type { ColumnSpec, TableSpec } from '../../../sql/tables.js';
import { columnSteps } from './columns.js';
import { fitOf } from './fit.js';
import { indexStep, type IndexStep } from './index-step.js';
import { keySteps } from './keys.js';
import type { TableChange } from './step.js';

/** What a table that is there is to the one that is wanted. */
export type Comparison =
  | { readonly kind: 'same' }
  /** An older or incomplete one of ours. `index` stands by itself, as it can be made while others write. */
  | { readonly kind: 'older'; readonly steps: readonly TableChange[]; readonly index: IndexStep | null }
  /** Another table that has the name, or one that can't be changed in place. */
  | { readonly kind: 'other'; readonly differences: readonly string[] };

/** Compares a table with the one that is wanted. Columns, indexes and keys that we don't know are left alone. */
export function compareTable(live: LiveTable, wanted: NewTable): Comparison {
  const differences = differencesOf(live, wanted.spec);
  if (differences.length > 0) return { kind: 'other', differences };
  const state = ownState(live);
  if (state !== null)
    return {
      kind: 'other',
      differences: [
        `its '${state}' says what was published, and with a status beside it all of that would be published again`,
      ],
    };
  const unfilled = unfilledColumns(live).map(
    ({ name }) =>
      `'${name}' must be filled and has no default, so that nothing could be stored (with a default, or where it may be NULL, the table will do)`,
  );
  if (unfilled.length > 0) return { kind: 'other', differences: unfilled };
  const fixed = live.dialect === 'sqlite' ? notInPlace(live, wanted) : [];
  if (fixed.length > 0) return { kind: 'other', differences: fixed };
  const steps = [...columnSteps(live, wanted), ...keySteps(live, wanted)];
  const index = indexStep(live, wanted);
  return steps.length === 0 && index === null ? { kind: 'same' } : { kind: 'older', steps, index };
}

/** What SQLite changes only by making the table anew. */
function notInPlace(live: LiveTable, wanted: NewTable): string[] {
  const names = wanted.spec.columns
    .filter(
      ({ name, nullable, default: fallback }) =>
        !live.columns.some((column) => column.name === name) &&
        !nullable &&
        !/^(?:'[^']*'|\d+)$/.test(fallback?.sqlite ?? ''),
    )
    .map(({ name }) => name);
  return [
    ...names.map((name) => `it has no column '${name}', and SQLite adds none whose default is an expression`),
    ...(keySteps(live, wanted).length > 0
      ? [`its key is not (${wanted.spec.primaryKey.columns.join(', ')}), and SQLite changes no key of a table`]
      : []),
    ...(live.columns.some(({ name, notNull }) => name === 'occurred_at' && !notNull)
      ? ["'occurred_at' may be NULL, and SQLite changes no column"]
      : []),
  ];
}

/** Why the table is none of ours: what no default can make up for. */
function differencesOf({ kind, columns, dialect }: LiveTable, spec: TableSpec): string[] {
  if (kind !== 'table' && kind !== 'partitioned table')
    return [`it is a ${kind === 'other' ? 'thing of another kind' : kind}`];
  return spec.columns.flatMap((column) => {
    const present = columns.find(({ name }) => name === column.name);
    if (present === undefined) return isEssential(column) ? [`it has no column '${column.name}'`] : [];
    return fitOf(column, present.type, dialect) === 'none'
      ? [`'${column.name}' is ${present.type}, not ${column.type[dialect].split(' CHARACTER')[0] ?? ''}`]
      : [];
  });
}

/** Nothing can be put into such a column for the rows that are there. */
const isEssential = ({ name, nullable, default: fallback }: ColumnSpec): boolean =>
  name === 'occurred_at' || (!nullable && fallback === null);
