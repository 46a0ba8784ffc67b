/** Checks the transaction of a `store`: that the database can have one, and what runs in one that the patch has added. */
import { findCitedPlace } from '../../../../core/cited-code.js';
import { ts } from '../../../../core/typescript.js';
import { isInside } from '../../../../editing/ast.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import { Verdict } from '../../../engine/verdict.js';
import { describeHook, listOwnHooks } from '../../rules/triggered-hooks.js';
import { startsWork } from '../../reading/calls/outside-effects.js';
import type { Code } from '../../reading/code/code.js';
import {
  describe,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../../reading/code/steps.js';
import { useOf } from '../../reading/code/uses.js';
import { flowOf } from '../../reading/trace/flow.js';
import { stepsUnder } from '../../reading/trace/step-index.js';
import { hookNames, stepsOf } from '../../rules/hooks.js';
import { checkDatabase } from '../../rules/service-rules.js';
import { ScopeEdits } from '../../writing/edits/scope-edits.js';
import { findAddedTransaction, listSteps, toFault, type PatchFault, type WrittenEvent } from './written-event.js';

const MOVE_OUT = "Move it before the transaction, or between the commit and 'send'.";

export function findTransactionFaults(event: WrittenEvent): readonly PatchFault[] {
  const { code, steps } = event;
  const added = listSteps(event, event.stores).flatMap((store) => findAddedTransaction(code, store) ?? []);
  return [...new Map(added.map((each) => [each.node, each])).values()].flatMap((opener) => {
    const inside = stepsUnder(steps, opener);
    const writes = inside.filter(isWrite);
    return [
      ...findDatabaseFaults(event, opener, writes),
      ...inside.filter((step) => leavesProcess(code, step)).map((step) => toOutsideCall(step, opener)),
      ...findUnawaited(opener, writes),
      ...writes.flatMap((write) => [...findCaughtError(write, opener), ...findHookCalls(code, write)]),
    ];
  });
}

export function leavesProcess(code: Code, step: TraceStep): boolean {
  return step.kind === 'publish' || (step.kind === 'external' && (step.isUntraced === true || startsWork(code, step)));
}

function toOutsideCall({ node }: Level, opener: Level): PatchFault {
  const problem = `${describe(node)} runs inside ${describe(opener.node)}. Others may not find the write yet, and its error undoes that.`;
  return toFault('external-await', node, problem, MOVE_OUT);
}

function findUnawaited(opener: Level, writes: readonly QueryStep[]): readonly PatchFault[] {
  const inside = writes.flatMap((write) => levelsOf(write).filter((level) => isInside(level.node, opener.node)));
  return [opener, ...inside]
    .filter(({ node }) => useOf(node).kind === 'discarded' && !useOf(node).isStarted)
    .map(({ node }) => {
      const effect = node === opener.node ? "'send' can precede its commit" : 'the transaction can commit without it';
      return toFault('mixed-transactions', node, `${describe(node)} is not awaited, so ${effect}.`, 'Await it.');
    });
}

function findCaughtError(write: QueryStep, opener: Level): readonly PatchFault[] {
  const isInTransaction = (level: Level): boolean => isUnder(level, opener) && !isInside(opener.node, level.node);
  if (!flowOf(write, true).swallowers.some(isInTransaction)) return [];
  const problem = `The error of ${describe(write.node)} is caught inside the transaction, which may then be aborted.`;
  return [toFault('catch-in-span', write.node, problem, "Put the 'catch' around the whole transaction.")];
}

/** A hook that runs before its write could always fail it, and tells nobody of it. */
function findHookCalls(code: Code, write: QueryStep): readonly PatchFault[] {
  return listOwnHooks(code, write)
    .filter((hook) => hookNames(hook).some((name) => /^\$?after(?!Validate$)|^post/i.test(name)))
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

/** Judges the writes as if they ran on the object that the transaction is opened on. */
function findDatabaseFaults(event: WrittenEvent, opener: Level, writes: readonly QueryStep[]): readonly PatchFault[] {
  const [root] = ts.isCallExpression(opener.node) ? opener.node.arguments : [];
  if (root === undefined) return [];
  const steps = writes.map((write): QueryStep => ({ ...write, frame: opener.frame, root, enlistment: 'needed' }));
  return listDatabaseObstacles({ ...event, steps }).map(({ code, message }) => ({
    ...toFault(code, opener.node, message, ''),
    ...findCitedPlace(message),
  }));
}

/** Returns why these queries cannot share a transaction with the service's outbox, whatever their handler does. */
export function listDatabaseObstacles({
  code,
  frame,
  findings,
  steps,
}: Pick<WrittenEvent, 'code' | 'frame' | 'findings' | 'steps'>): readonly { code: RefusalCode; message: string }[] {
  const [first] = findings;
  if (first === undefined) return [];
  const verdict = new Verdict(code.context.answers);
  const region = { fn: frame.fn, statements: frame.statements ?? [], isReturned: false };
  const edits = new ScopeEdits(code, verdict, true);
  const shared = { code, subject: first.handler, host: frame.fn, kind: 'handler', region, verdict, edits } as const;
  checkDatabase({ ...shared, findings, steps: steps.filter(isQuery) }, { isDefault: true });
  return verdict.reasons.flatMap(({ code: id, message }) =>
    id === 'database-unsupported' || id === 'several-data-sources' ? { code: id, message } : [],
  );
}
