/** Rules for `catch` blocks in the span, the statements that the rewrite wraps in a scope (a transaction followed by the sends). */
import { note } from '../../../core/note.js';
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isInside, isInTry } from '../../../editing/ast.js';
import { flowOf } from '../trace/flow.js';
import { canCommitSoFar, handlerQuestionId, type PlanState } from './plan-state.js';
import {
  ancestorsOf,
  describe,
  isBeforeThrow,
  isInFailurePath,
  isInFrame,
  isPublish,
  isUnder,
  isWrite,
  levelsOf,
  type Frame,
  type Level,
  type PublishStep,
  type Step,
} from '../trace/trace.js';
import { isTail, useOf } from '../trace/uses.js';
import { findVariable } from '../../../editing/scope.js';
import { isLogging, methodOf } from '../trace/external-calls.js';
import {
  commitQuestion,
  compensationQuestion,
  outcomeQuestion,
  skippedCatchQuestion,
} from '../../engine/questions/errors.js';

/**
 * The commit and the sends happen after the span, so a `catch` inside it no longer sees them fail. Returns the name of
 * the callback that must receive the scope's error (Express's `next`), or null. A frame without a parent is the handler's own.
 */
export function checkCatches(state: PlanState): string | null {
  const { steps, verdict } = state;
  for (const step of steps.filter(isPublish))
    for (const { node, frame } of catchesOf(step, step.bus.isAsync).filter(({ node }) => doesMoreThanLog(node))) {
      const text = `The 'catch' around ${describe(step.call)} no longer runs when the send fails`;
      if (frame.parent !== null) verdict.notes.add(`${text}. The message waits in the outbox for the relay.`);
      else verdict.decide({ id: handlerQuestionId(state, 'send'), ...skippedCatchQuestion(text, describe(node)) });
    }
  for (const step of steps.filter(isPublish)) {
    askAboutCompensation(state, step);
    askAboutOutcome(state, step);
    noteReplacedError(state, step);
  }
  noteStaleCounters(state);
  return checkCommitError(state);
}

/** If `catch` blocks in the span cover all writes, they miss a failed commit. Returns 'next' if that callback can take the error, or asks. */
export function checkCommitError(state: PlanState): string | null {
  const { steps, span, verdict, kind } = state;
  const writes = steps.filter((step) => isWrite(step) && !(kind === 'subscriber' && isInFailurePath(step)));
  const isGuarded = (write: Step): boolean => catchesOf(write, true).some(({ frame }) => frame.parent === null);
  const [first] = span.statements;
  const [write] = writes;
  if (write === undefined || !writes.every(isGuarded) || first === undefined || isInTry(first)) return null;
  const hasNext = span.fn.parameters.some(({ name }) => name.getText() === 'next');
  if (hasNext && kind !== 'subscriber' && isTail(span.statements.at(-1) ?? first, span.fn)) return 'next';
  verdict.decide({ id: handlerQuestionId(state, 'commit'), ...commitQuestion(describe(write.node)) });
  return null;
}

/** Refuses a publish that reports a failure, unless the scope can commit after an error. */
export function checkAnnouncedFailure(state: PlanState, step: PublishStep): void {
  if ((isInFailurePath(step) || levelsOf(step).some(isBeforeThrow)) && !canCommitSoFar(state))
    state.verdict.refuse(
      'publish-in-catch',
      `${describe(step.call)} announces a failure, and a rollback would discard it. Publish it after the transaction, in a 'catch' around the write and the other publishes.`,
    );
}

/** Returns the call-stack positions (levels) inside a `catch` that lead to a write or publish, each with the first such step. */
const findStepsInCatches = oncePerObject((steps: readonly Step[]) => {
  const seen = new Set<Frame>();
  return steps
    .filter((step) => (isWrite(step) || isPublish(step)) && isInFailurePath(step))
    .flatMap((step) => {
      const levels = levelsOf(step);
      // The levels above a shared frame were already listed for an earlier step.
      const shared = levels.findIndex(({ frame }) => seen.has(frame));
      for (const { frame } of levels) seen.add(frame);
      return (shared < 0 ? levels : levels.slice(0, shared + 1))
        .filter((level) => level.frame.kind === 'catch' || ancestorsOf(level).some(ts.isCatchClause))
        .map((level) => ({ step, level }));
    });
});

/** True if `level`, a node in a call frame, is in a `catch` block or `.catch(…)` callback that receives the publish's error. */
export function isInCatchOf(publish: PublishStep, level: Level): boolean {
  return (
    (level.frame.kind === 'catch' &&
      level.frame.parent !== null &&
      level.frame.site !== null &&
      !isInFrame(publish, level.frame) &&
      isUnder(publish, { frame: level.frame.parent, node: level.frame.site })) ||
    ancestorsOf(level).some(
      (node) => ts.isCatchClause(node) && isUnder(publish, { frame: level.frame, node: node.parent.tryBlock }),
    )
  );
}

/** Asks about a `catch` that writes or publishes after a failed send. It may be a compensation, whether or not it rethrows. */
export function askAboutCompensation(state: PlanState, publish: PublishStep): void {
  const response = findStepsInCatches(state.steps).find(({ level }) => isInCatchOf(publish, level))?.step;
  if (response === undefined || !canCommitSoFar(state)) return;
  state.verdict.decide({
    id: handlerQuestionId(state, 'send'),
    ...compensationQuestion({
      response: describe(response.node),
      publish: describe(publish.call),
      isSubscriber: state.kind === 'subscriber',
    }),
  });
}

/** Asks about code that reads a send's outcome, as in `const isSent = await publish().then(() => true, () => false)`. */
function askAboutOutcome(state: PlanState, step: PublishStep): void {
  const readsOutcome = ({ node }: Level): boolean => {
    if (!ts.isCallExpression(node) || /retry|emitAsync/i.test(node.expression.getText())) return false;
    const use = useOf(node);
    const end = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
    return use.isRead || end === 'value' || (end === 'returned' && methodOf(node) !== 'catch');
  };
  const reader = flowOf(step, step.bus.isAsync).swallowers.slice(0, 1).find(readsOutcome);
  if (reader === undefined) return;
  state.verdict.decide({ id: handlerQuestionId(state, 'send'), ...outcomeQuestion(describe(reader.node)) });
}

/** Warns if a `catch` replaces a send's error with its own. The error's type can decide a status code or a job's retry. */
function noteReplacedError({ verdict }: PlanState, step: PublishStep): void {
  const throwsAnother = (node: ts.Node): boolean =>
    ts.isThrowStatement(node) && ts.isCallOrNewExpression(node.expression);
  const [thrown] = levelsOf(step).flatMap((level) =>
    ancestorsOf(level)
      .filter(ts.isTryStatement)
      .flatMap(({ tryBlock, catchClause }) =>
        isInside(level.node, tryBlock) && catchClause ? (findIn(catchClause, throwsAnother) ?? []) : [],
      ),
  );
  if (thrown !== undefined)
    verdict.notes.add(
      `A failed send may no longer reach ${describe(thrown)}. The caller then gets the client's own error after the commit, and a retry repeats the writes.`,
    );
}

/** Warns about `count++` or `list.push(…)` on an outer variable: after a caught error, it still counts rolled-back writes. */
function noteStaleCounters({ span: { statements }, verdict }: PlanState): void {
  const [first] = statements;
  if (first === undefined || !isInTry(first)) return;
  const isAccumulation = (node: ts.Node): boolean => {
    const name = ts.isExpressionStatement(node)
      ? /^([\w$]+)[\w$.]*?(?:\.push\(|\+\+| \+= )/.exec(node.getText())?.[1]
      : undefined;
    const declaration = name === undefined ? null : findVariable(node, name);
    return declaration !== null && declaration.end <= first.pos;
  };
  const [count] = statements.flatMap((each) => findIn(each, isAccumulation) ?? []);
  if (count !== undefined)
    verdict.notes.add(
      note(
        'task',
        `A rollback does not undo ${describe(count)}, so after a caught error it can count a write that is gone. Move it after the scope.`,
      ),
    );
}

/** Returns the `try` statements that swallow a step's error, innermost first. `isPromise`: the step fails by rejecting. */
function catchesOf(step: Step, isPromise: boolean): readonly (Level & { readonly node: ts.TryStatement })[] {
  return flowOf(step, isPromise).swallowers.flatMap(({ frame, node }) =>
    ts.isTryStatement(node) ? { frame, node } : [],
  );
}

const doesMoreThanLog = oncePerObject(({ catchClause }: ts.TryStatement): boolean => {
  const isLog = (statement: ts.Statement): boolean =>
    ts.isExpressionStatement(statement) &&
    findIn(statement, (node) => ts.isCallExpression(node) && isLogging(node)) !== undefined;
  return catchClause?.block.statements.every(isLog) === false;
});
