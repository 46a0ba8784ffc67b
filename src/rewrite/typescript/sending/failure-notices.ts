/**
 * Finds the messages that tell of a failure from inside a transaction, as in `await publish(declined); throw error;`.
 * They announce no write and are sent today, but a stored one would be rolled back.
 */
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import {
  describe,
  isInFrame,
  isQuery,
  levelsOf,
  type Level,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails, hasExit, useOf } from '../reading/code/uses.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { listCertainAfter } from '../rules/certain-statements.js';
import { findLinkedFailure } from './linked-failures.js';
import type { Send } from './sends.js';

type Trace = Pick<PlanState, 'code' | 'steps'>;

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
  const isInOwn = isUndoneWith(state, step, step);
  if (isPhantom) return null;
  const undoes = (each: TraceStep): boolean =>
    isQuery(each) ? each.action === 'rollback' : (isInTransaction && !isInOwn) || isUndoneWith(state, step, each);
  if (end !== undefined && undoes(end))
    return `${describe(step.node)} tells of a failure, but ${describe(end.node)} would roll its row back.`;
  const linked = isInTransaction || isInOwn ? findLinkedFailure(state.code, step) : undefined;
  if (linked === undefined) return null;
  return `${describe(step.node)} may tell of a failure, but ${describe(linked)} would then roll its row back.`;
}

/** Returns the first throw, commit or rollback that one of those statements is certain to reach. */
function findEnd({ steps }: Trace, { frame, node }: Level): TraceStep | undefined {
  const ends = listEnds(steps).filter((step) => isInFrame(step, frame));
  if (ends.length === 0) return undefined;
  const endsIn = (statement: ts.Statement, step: TraceStep): boolean => {
    const levels = levelsOf(step);
    const inHelpers = levels.slice(
      0,
      levels.findIndex((each) => each.frame === frame),
    );
    const isRunBy = (each: ts.Statement, level: Level): boolean =>
      level === step && step.kind === 'throw'
        ? isInside(step.node, each) && alwaysFails(each)
        : useOf(level.node).node.parent === each;
    return (
      isRunBy(statement, levels[inHelpers.length] ?? step) &&
      inHelpers.every((level) => listCertainIn(level.frame).some((each) => isRunBy(each, level)))
    );
  };
  return listCertainAfter(node).flatMap((statement) => ends.find((step) => endsIn(statement, step)) ?? [])[0];
}

/** Returns the statements of a helper, up to the first that may return. */
function listCertainIn({ kind, fn: { body } }: TraceFrame): readonly ts.Statement[] {
  if (kind !== 'call' || body === undefined || !ts.isBlock(body)) return [];
  const exit = body.statements.findIndex(hasExit);
  return body.statements.slice(0, exit < 0 ? undefined : exit + 1);
}

const listEnds = oncePerObject((steps: readonly TraceStep[]) =>
  steps.filter((step) => step.kind === 'throw' || (isQuery(step) && /^(?:commit|rollback)$/.test(step.action))),
);
