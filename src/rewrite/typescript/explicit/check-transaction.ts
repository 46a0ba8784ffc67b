/** What may run in a transaction that a patch adds. `rewrite` refuses on these faults, and completion and `check` report them. */
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { startsWork } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import {
  describe,
  isUnder,
  isWrite,
  levelsOf,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { flowOf } from '../reading/trace/flow.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { followsStatement, stepsOf } from '../rules/hooks.js';
import { describeHook, listOwnHooks, mayTrigger } from '../rules/triggered-hooks.js';
import { toFault, type PatchFault } from './by-hand/written-event.js';

const MOVE_OUT = "Move it before the transaction, or between the commit and 'send'.";

/** `around` is the call that opens the transaction, or the statement that will move into it. */
export function checkTransaction(code: Code, steps: readonly TraceStep[], around: Level): readonly PatchFault[] {
  const inside = stepsUnder(steps, around);
  const writes = inside.filter(isWrite);
  return [
    ...inside.filter((step) => leavesProcess(code, step)).map((step) => toOutsideCall(step, around)),
    ...findUnawaited(around, writes),
    ...writes.flatMap((write) => [...findCaughtError(write, around), ...findHookCalls(code, write)]),
  ];
}

export function leavesProcess(code: Code, step: TraceStep): boolean {
  return step.kind === 'publish' || (step.kind === 'external' && (step.isUntraced === true || startsWork(code, step)));
}

function toOutsideCall({ node }: Level, around: Level): PatchFault {
  const problem = `${describe(node)} runs inside ${describe(around.node)}. Others may not find the write yet, and its error undoes that.`;
  return toFault('external-await', node, problem, MOVE_OUT);
}

function findUnawaited(around: Level, writes: readonly QueryStep[]): readonly PatchFault[] {
  const inside = writes.flatMap((write) => levelsOf(write).filter((level) => isInside(level.node, around.node)));
  return [around, ...inside]
    .filter(({ node }) => ts.isExpression(node))
    .filter(({ node }) => useOf(node).kind === 'discarded' && !useOf(node).isStarted)
    .map(({ node }) => {
      const effect = node === around.node ? "'send' can precede its commit" : 'the transaction can commit without it';
      return toFault('mixed-transactions', node, `${describe(node)} is not awaited, so ${effect}.`, 'Await it.');
    });
}

function findCaughtError(write: QueryStep, around: Level): readonly PatchFault[] {
  const isInTransaction = (level: Level): boolean => isUnder(level, around) && !isInside(around.node, level.node);
  if (!flowOf(write, true).swallowers.some(isInTransaction)) return [];
  const problem = `The error of ${describe(write.node)} is caught inside the transaction, which may then be aborted.`;
  return [toFault('catch-in-span', write.node, problem, "Put the 'catch' around the whole transaction.")];
}

/** A hook that runs before its write could always fail it, and tells nobody of it. */
function findHookCalls(code: Code, write: QueryStep): readonly PatchFault[] {
  return listOwnHooks(code, write)
    .filter((hook) => followsStatement(hook) && mayTrigger(code, write, hook))
    .flatMap((hook) => {
      const call = stepsOf(code, hook).find((step) => leavesProcess(code, step) && !waitsForCommit(step));
      if (call === undefined) return [];
      const problem = `${describe(write.node)} runs ${describeHook(code, hook)}, so ${describe(call.node)} precedes the commit.`;
      return toFault(
        'hook',
        call.node,
        problem,
        'Let the hook wait for the commit, or make that call from the handler.',
      );
    });
}

function waitsForCommit(step: Level): boolean {
  const isHookOfCommit = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && /afterCommit$/i.test(node.expression.getText());
  return levelsOf(step).some(({ node }) => ts.findAncestor(node, isHookOfCommit) !== undefined);
}
