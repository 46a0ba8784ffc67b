/**
 * Finds the messages that tell of a failure from inside a transaction, as in `await publish(declined); throw error;`.
 * They announce no write and are sent today, but a stored one would be rolled back.
 */
import { oncePerObject } from '../../../core/memo.js';
import type { ts } from '../../../core/typescript.js';
import { isInside, statementOf } from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import { describe, isQuery, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import { alwaysFails, hasExit, useOf } from '../reading/code/uses.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import type { Send } from './sends.js';

type Trace = Pick<PlanState, 'steps'>;

export const MOVE_NOTICE = 'Publish it outside the transaction, as in a catch around that.';

export function checkFailureNotices(state: Trace, sends: readonly Send[]): void {
  for (const send of sends) {
    const problem = describeLostNotice(state, send);
    if (problem !== null) refuse('publish-in-catch', `${problem} ${MOVE_NOTICE}`);
  }
}

/** Names the `throw` or the rollback that ends the transaction in each run that makes a send. Null if there is none. */
export function describeLostNotice(
  state: Trace,
  { step, isInTransaction, isPhantom }: Pick<Send, 'isInTransaction' | 'isPhantom'> & { readonly step: TraceStep },
): string | null {
  const end = levelsOf(step)
    .flatMap((level) => findEnd(state, level) ?? [])
    .at(-1);
  if (isPhantom || end === undefined) return null;
  const isInCallers = isInTransaction && !isUndoneWith(state, step, step);
  const undoes = isQuery(end) ? end.action === 'rollback' : isInCallers || isUndoneWith(state, step, end);
  if (!undoes) return null;
  return `${describe(step.node)} tells of a failure, but ${describe(end.node)} would roll its row back.`;
}

/** Returns the statements of a call's block that run after it, up to the first that may return or jump. */
export function listCertainAfter(call: ts.Node): readonly ts.Statement[] {
  const rest = statementOf(call)?.list.statements.filter(({ end }) => end >= call.end) ?? [];
  const exit = rest.findIndex((each) => hasExit(each) && !alwaysFails(each));
  return rest.slice(1, exit < 0 ? undefined : exit);
}

/** Returns the first of those that throws, commits or rolls back. */
function findEnd({ steps }: Trace, { frame, node }: Level): TraceStep | undefined {
  const endsIn = (statement: ts.Statement, step: TraceStep): boolean =>
    isQuery(step)
      ? useOf(step.node).node.parent === statement
      : isInside(step.node, statement) && alwaysFails(statement);
  const ends = listEnds(steps).filter((step) => step.frame === frame);
  if (ends.length === 0) return undefined;
  return listCertainAfter(node).flatMap((statement) => ends.find((step) => endsIn(statement, step)) ?? [])[0];
}

const listEnds = oncePerObject((steps: readonly TraceStep[]) =>
  steps.filter((step) => step.kind === 'throw' || (isQuery(step) && /^(?:commit|rollback)$/.test(step.action))),
);
