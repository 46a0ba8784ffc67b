/**
 * Finds the blind reads: those that count or search a table after an uncommitted write to it. Two concurrent requests
 * that each insert a booking and then count the bookings would miss each other's row. Today they see it, because each
 * insert commits first. In a scope's transaction they would not.
 */
import { oncePerText } from '../../../core/memo.js';
import { shortName } from '../../../ir/php.js';
import { toTableKey } from '../../engine/shared-transaction.js';
import { dependsOnColumns, reachOf, tablesReadBy } from '../reading/trace/reads.js';
import { findRowChanges, type RowChange } from '../reading/trace/row-changes.js';
import { type TraceStep, isSameUnit, mayPrecede, loopsAround, unitOf } from '../reading/trace/steps.js';
import { isCommittedBetween } from './partial-commits.js';
import type { ScopePlan } from './plan-state.js';

const toEntityKey = oncePerText((name) => toTableKey(shortName(name)));

/** Returns the reads that would miss the writes of other calls, unless this call's writes are committed first. */
export function findBlindReads(plan: ScopePlan): readonly TraceStep[] {
  const reads = plan.steps.filter(({ kind }) => kind === 'read');
  const changes = reads.length === 0 ? [] : findRowChanges(plan.code, plan.steps, []);
  return reads.filter((read) => findHiddenChange(plan, changes, read) !== undefined);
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
  return changes.find(
    ({ step, kind, table, entity, columns = [] }) =>
      step.index < read.index &&
      (reach === 'set' || kind === 'insert' || dependsOnColumns(read, columns)) &&
      step.kind !== 'read' &&
      (tables.has(table) || tables.has(toEntityKey(entity?.name ?? table))) &&
      isNewlyJoined(step, read) &&
      !isCommittedBetween(plan.partial?.points ?? [], step, read),
  );
}

/** Whether two steps commit separately today, and would share the new transaction. They may be one step in a loop. */
export function isNewlyJoined(first: TraceStep, second: TraceStep): boolean {
  return isSameUnit(first, second) ? loopsAround(unitOf(first)).length > 0 : mayPrecede(first, second);
}
