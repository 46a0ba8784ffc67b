/** Finds the transaction around a `store`, and the calls that must not run in it. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import type { Range } from '../../../../ir/facts.js';
import type { FaultCause } from '../../../engine/scope-faults.js';
import { ancestorsOf, contains, describe, isCall, nameOf, type Located } from '../../reading/source/nodes.js';
import { RUNS_TRANSACTION } from '../../reading/trace/actions.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { messageClass } from '../../reading/trace/message-class.js';
import { outsideEffectOf } from '../../reading/trace/outside-effects.js';
import { transportsOf } from '../../reading/trace/routing.js';
import { isWrite, rootOf, swallowersOf, viaText, type TraceStep } from '../../reading/trace/steps.js';
import { traceBody } from '../../reading/trace/traces.js';
import { isDeclaredHarmless } from '../../rules/harmless-calls.js';
import type { Plan } from '../../rules/plan-state.js';
import { findUnpatched } from './last-commit.js';

export interface Mistake {
  readonly cause: FaultCause;
  /** The code to change, in the method of the `store`. */
  readonly node: PhpNode;
  readonly problem: string;
  readonly fix: string;
}

/** Returns the outermost call of a method that runs a `store` in a transaction. */
export function findRunner(code: PhpCode, { file, node }: Located, method: Located): PhpNode | undefined {
  const runsTransaction = (call: PhpNode): boolean =>
    RUNS_TRANSACTION.test(nameOf(file, call)) || code.resolved({ file, node: call })?.effects.transaction === true;
  return ancestorsOf(node, method.node).findLast((each) => isCall(each) && runsTransaction(each));
}

/** Returns the code from the start of a method's own transaction around a `store` to its commit. */
export function findTransaction(code: PhpCode, store: Located, method: Located): Range | undefined {
  const runner = findRunner(code, store, method);
  if (runner !== undefined) return runner;
  const controls = traceBody(code, method).filter(({ kind }) => kind === 'begin' || kind === 'commit');
  const begin = controls.findLast((step) => rootOf(step).node.start < store.node.start);
  const end = controls.find((step) => rootOf(step).node.start > store.node.start);
  if (begin?.kind !== 'begin') return undefined;
  return { start: rootOf(begin).node.start, end: (end === undefined ? method : rootOf(end)).node.end };
}

/** Only a transaction that the patch has added counts. What ran in one of the code's own did so before the patch. */
export function findCallsInTransaction(plan: Plan, store: Located, method: Located): readonly Mistake[] {
  const { code } = plan;
  const { file } = store;
  const isOfOutbox = (call: PhpNode): boolean =>
    nameOf(file, call) === 'transactional' && /outbox\w*$/i.test(sourceOf(file, fieldOf(call, 'object')));
  const before = findUnpatched(code, method);
  const hadNone = before !== undefined && !/transaction/i.test(sourceOf(before.file, before.node));
  const runner =
    ancestorsOf(store.node, method.node).find((each) => isCall(each) && isOfOutbox(each)) ??
    (hadNone ? findRunner(code, store, method) : undefined);
  if (runner === undefined) return [];
  const name = `'${nameOf(file, runner)}'`;
  const inside = traceBody(code, method).filter(
    (step) => step.transactions.at(-1)?.node === runner && !contains(rootOf(step).node, store.node),
  );
  const caught = inside.filter(
    (step) =>
      isWrite(step) &&
      swallowersOf(step, /^/).some((clause) => clause.frame.caller === null && contains(runner, clause.node)),
  );
  const ofWrites = caught.map((step): Mistake => ({
    cause: 'other-dispatch',
    node: rootOf(step).node,
    problem: `The error of ${describe(step)} is caught inside ${name}, so the message can go out without that write.`,
    fix: `Catch it around ${name} and the dispatch.`,
  }));
  const ofCalls = inside
    .filter((step) => leavesProcess(plan, step))
    .map((step): Mistake => ({
      cause: 'call-in-transaction',
      node: rootOf(step).node,
      problem: `${describe(step)}${viaText(step)} runs inside ${name}, before the commit. ${step.kind === 'publish' ? 'A message cannot leave there.' : 'Others may not find the write, and an error there undoes it.'}`,
      fix: `Move it behind ${name}.`,
    }));
  return [...ofWrites, ...ofCalls];
}

export function leavesProcess(plan: Plan, step: TraceStep): boolean {
  if (step.kind === 'publish') return !isQueuedInDatabase(plan.code, step);
  return step.kind === 'external' && outsideEffectOf(plan.code, step) !== 'none' && !isDeclaredHarmless(plan, step);
}

function isQueuedInDatabase(code: PhpCode, publish: TraceStep): boolean {
  const type = messageClass(code, publish, 0);
  const transports = type === null ? [...code.settings.messenger.transports.values()] : transportsOf(code, type);
  return transports.length > 0 && transports.every(({ kind }) => kind === 'doctrine');
}
