/** Whether an error of a handler's work rolls its writes back, or the scope keeps them as the legacy code does. */
import type { Choice } from '../../../core/outcome.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isAsync } from '../../../editing/ast.js';
import { cannotFollow } from '../trace/branches.js';
import { flowOf } from '../trace/flow.js';
import {
  ancestorsOf,
  describe,
  isBeforeThrow,
  isInFailurePath,
  isPublish,
  isWrite,
  levelsOf,
  type PublishStep,
  type Step,
} from '../trace/trace.js';
import { isRejection } from '../trace/uses.js';
import { canCommitSoFar, followsWrite, handlerQuestionId, publishesAfter, type PlanState } from './plan-state.js';
import { isUndoneWith } from './query-rules.js';
import { indexOf } from '../trace/step-index.js';

/** Names of functions that only convert a value. An error there is a fault, not a decision. */
const CONVERSION = /^(?:to|map|from|serialize|transform|format|build|make|create|get)(?:[A-Z]|$)/;

const ROLL_BACK: Choice = {
  value: 'roll-back',
  text: 'A throw after the write undoes the write, and no message is sent. A write that is meant to outlast the error, such as a failed status or a count of attempts, is lost.',
};
const KEEP: Choice = {
  value: 'keep',
  text: 'After an error the scope commits what was written and published so far, and throws it on. As today, an error between a write and its publish leaves that write without its event. Only if the transaction itself has failed, as after a lost connection, a deadlock or an error of the MongoDB server, is everything rolled back.',
};

export function keepChoice({ kind }: PlanState): Choice {
  const again =
    'The delivery is not recorded then, so a redelivery or a copy of the message repeats those writes and messages. An acknowledgement before the error is still sent.';
  return kind === 'subscriber' ? { ...KEEP, text: `${KEEP.text} ${again}` } : KEEP;
}

/** Returns a write or publish that has to outlast an error, if the scope can keep it. */
export function findFailureRecord(state: PlanState): Step | undefined {
  const isKept = (step: Step): boolean => (isPublish(step) ? !isLeftAlone(state, step) : isWrite(step));
  return canCommitSoFar(state) ? state.steps.find((step) => isKept(step) && precedesError(step)) : undefined;
}

/** A redelivery announces a failure again, so an inbox need not capture that publish, unless it keeps a write before it. */
export function isLeftAlone(state: PlanState, step: PublishStep): boolean {
  if (state.kind !== 'subscriber' || step.isCaptured || !isBeforeThrow(step)) return false;
  const uses = state.steps.filter((other) => isPublish(other) && other.call === step.call);
  if (!uses.every(isBeforeThrow) || flowOf(step, false).swallowers.length > 0) return false;
  return !canCommitSoFar(state) || uses.every((each) => !followsWrite(state, each));
}

/** Returns whether the scope keeps its work after an error. Asks before a deliberate `throw` may undo a write that survives it today. */
export function checkThrows(state: PlanState): boolean {
  const { steps, verdict } = state;
  const canKeep = canCommitSoFar(state);
  const record = findFailureRecord(state);
  const keep = keepChoice(state);
  const isBeforePublish = (step: Step): boolean =>
    publishesAfter(state, step).some((publish) => !isInFailurePath(publish)) && !followsPublish(state, step);
  const throwing = steps.find((step) => undoesWrite(state, step) && (record === undefined || isBeforePublish(step)));
  if (throwing === undefined) {
    if (record !== undefined)
      verdict.notes.add(
        `${describe(record.node)} has to outlast an error, so the scope has 'keep: true'. ${keep.text}`,
      );
    return record !== undefined;
  }
  const [first = keep, ...rest] = [...(record === undefined ? [ROLL_BACK] : []), ...(canKeep ? [keep] : [])];
  const question =
    record === undefined
      ? 'May it roll that write back?'
      : `A rollback would also undo ${describe(record.node)}. May the write stay without its event?`;
  const text = `${describe(throwing.node)} can run after a write, which stays committed today. ${question}`;
  return verdict.ask(handlerQuestionId(state, 'throw'), text, [first, ...rest]) === 'keep';
}

/** Whether a step responds to a failure that may then be thrown on. */
function precedesError(step: Step): boolean {
  const throwsOn = (node: ts.Node): boolean =>
    findIn(node, (each) => ts.isThrowStatement(each) || isRejection(each)) !== undefined;
  return levelsOf(step).some(
    (level) =>
      (isPublish(step) && isBeforeThrow(level)) ||
      level.frame.kind === 'catch' ||
      ancestorsOf(level).some((node) =>
        ts.isCatchClause(node) ? throwsOn(node) : ts.isTryStatement(node.parent) && node.parent.finallyBlock === node,
      ),
  );
}

/** Whether the last thing that the work has done before a step is a publish. */
function followsPublish({ steps }: PlanState, step: Step): boolean {
  const last = steps
    .slice(0, steps.indexOf(step))
    .findLast((each) => (isWrite(each) || isPublish(each)) && !cannotFollow(each, step));
  return last !== undefined && isPublish(last);
}

function undoesWrite(state: PlanState, step: Step): boolean {
  if (step.kind !== 'throw' || isInFailurePath(step) || flowOf(step, false).swallowers.length > 0) return false;
  const { queries, publishes } = indexOf(state.steps);
  const isHarmless = levelsOf(step).some(({ frame }) => {
    if (frame.kind !== 'call' || frame.site === null || queries.runsIn(frame)) return false;
    return publishes.runsIn(frame) || (!isAsync(frame.fn) && CONVERSION.test(frame.fn.name?.getText() ?? ''));
  });
  return !isHarmless && followsWrite(state, step, (write) => !isUndoneWith(state, write, step));
}
