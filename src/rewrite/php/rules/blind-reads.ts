/**
 * Finds the blind reads: those that count or search a table after an uncommitted write to it. Two concurrent requests
 * that each insert a booking and then count the bookings would miss each other's row. Today they see it, because each
 * insert commits first. In a scope's transaction they would not.
 *
 * Any read of other rows that decides something is blind too. A process that sets a stop flag and then searches for
 * sent letters, and one that marks a letter and then reads the flag, must not both miss the other's write. That writer
 * may be in another repository, so none has to be seen.
 */
import { oncePerText } from '../../../core/memo.js';
import { shortName } from '../../../ir/php.js';
import { toTableKey } from '../../engine/shared-transaction.js';
import { argumentValues, nameOf } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { decidesSomething } from '../reading/trace/read-decisions.js';
import { dependsOnColumns, reachOf, tablesReadBy } from '../reading/trace/reads.js';
import { expand, findRowChanges, type RowChange } from '../reading/trace/row-changes.js';
import { type TraceStep, isSameUnit, mayPrecede, loopsAround, unitOf, writesAmong } from '../reading/trace/steps.js';
import { isCommittedBetween } from './partial-commits.js';
import type { ScopePlan } from './plan-state.js';

const toEntityKey = oncePerText((name) => toTableKey(shortName(name)));

/** Returns the reads that would miss the writes of other calls, unless this call's writes are committed first. */
export function findBlindReads(plan: ScopePlan): readonly TraceStep[] {
  const reads = plan.steps.filter(({ kind }) => kind === 'read');
  const changes = reads.length === 0 ? [] : findRowChanges(plan.code, plan.steps, []);
  const deciding = new Set(findDecidingReads(plan));
  return reads.filter((read) => deciding.has(read) || findHiddenChange(plan, changes, read) !== undefined);
}

/** Returns the reads that follow a committed write, and decide something by rows that others may be writing. */
export function findDecidingReads({ code, steps }: Pick<ScopePlan, 'code' | 'steps'>): readonly TraceStep[] {
  let changes: readonly RowChange[] | undefined;
  return steps.filter((read) => {
    if (read.kind !== 'read' || nameOf(read.file, read.node) === 'lastInsertId') return false;
    // A scope commits before each further write, so it holds only the last one.
    const writes = writesAmong(steps).filter((write) => isNewlyJoined(write, read));
    const held = writes.findLast(({ index }) => index < read.index) ?? writes.at(-1);
    if (held === undefined || !decidesSomething(steps, read, isLookUp(read))) return false;
    changes ??= findRowChanges(code, steps, []);
    return !changes.some((change) => isSameUnit(change.step, held) && readsOwnRows(code, change, read));
  });
}

/** A single value is no row: it may be a flag that is off. */
function isLookUp(read: TraceStep): boolean {
  return reachOf(read) === 'row' && !/^(?:fetchOne|getSingleScalarResult)$/.test(nameOf(read.file, read.node));
}

/** Whether a read is about the row that a change has locked, or about a new one, of which nobody else knows. */
function readsOwnRows(code: PhpCode, change: RowChange, read: TraceStep): boolean {
  const keys = change.keys().map(withoutId);
  const values = argumentValues(read.node)
    .flatMap((node) => (node.type === 'array_creation_expression' ? node.children : node))
    .map((node) => (node.type === 'array_element_initializer' ? (node.children.at(-1) ?? node) : node))
    .map((node) => withoutId(expand({ ...read, node })));
  if (change.kind === 'insert') return change.entity !== null && values.some((value) => keys.includes(value));
  // The key of an entity is the expression that has loaded it.
  const isKey = (value: string): boolean =>
    value.includes('$') && keys.some((key) => key === value || key.endsWith(`${value})`));
  const isRefresh = nameOf(read.file, read.node) === 'refresh';
  return reachOf(read) === 'row' && values.some(isKey) && (isRefresh || hasTable(tablesReadBy(code, read), change));
}

function withoutId(value: string): string {
  return value.replace(/->(?:id|(?:getI|i)d\(\))$/, '');
}

function hasTable(tables: ReadonlySet<string>, { table, entity }: RowChange): boolean {
  return tables.has(table) || tables.has(toEntityKey(entity?.name ?? table));
}

/**
 * Returns an earlier change to a table that a read counts or searches, which would no longer be committed by then.
 */
export function findHiddenChange(
  plan: ScopePlan,
  changes: readonly RowChange[],
  read: TraceStep,
): RowChange | undefined {
  if (!changes.some(({ step }) => step.index < read.index)) return undefined;
  const reach = reachOf(read);
  // A read of one row neither counts nor searches.
  if (reach === 'row') return undefined;
  const tables = tablesReadBy(plan.code, read);
  return changes.find((change) => {
    const { step, kind, columns = [] } = change;
    return (
      step.index < read.index &&
      (reach === 'set' || kind === 'insert' || dependsOnColumns(read, columns)) &&
      step.kind !== 'read' &&
      hasTable(tables, change) &&
      isNewlyJoined(step, read) &&
      !isCommittedBetween(plan.partial?.points ?? [], step, read)
    );
  });
}

/** Whether two steps commit separately today, and would share the new transaction. They may be one step in a loop. */
export function isNewlyJoined(first: TraceStep, second: TraceStep): boolean {
  return isSameUnit(first, second) ? loopsAround(unitOf(first)).length > 0 : mayPrecede(first, second);
}
