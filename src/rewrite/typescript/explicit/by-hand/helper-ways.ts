/**
 * Checks the way from a handler through its helpers to a `store` in a callback. The handler's own text does not show that
 * a helper skips that callback, or runs it for each item of a list.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isInside, lineOf, statementOf } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { isRetryLoop } from '../../sending/failed-sends.js';
import {
  describe,
  fileOf,
  isUnder,
  isWrite,
  levelsOf,
  nodeIn,
  type Level,
  type TraceStep,
} from '../../reading/code/steps.js';
import { alwaysFails } from '../../reading/code/uses.js';
import { cannotFollowInRound } from '../../reading/trace/branches.js';
import { describeCondition, listConditions, type Condition } from './conditions.js';
import { findAddedTransaction, listSteps, toFault, type PatchFault, type WrittenEvent } from './written-event.js';

const CALL_ONCE = 'Call the callback once, last in the transaction, whatever the helper has written.';
/** Matches a condition, without its spaces, that only tests whether a name or a property has a value. */
const PRESENCE_TEST = /^!?(?:typeof)?(?:[\w$]+\.)*([\w$]+)(?:[!=]==?(?:undefined|null|'function'|'undefined'))?$/;

export function findWayFaults(event: WrittenEvent): readonly PatchFault[] {
  const stores = listSteps(event, event.stores);
  return [
    ...findSkippedStore(event, stores),
    ...stores.flatMap((store) => [...findRepeatedStore(event, store), ...findSkippedWrites(event, store)]),
  ];
}

/** Returns the conditions under which a node's function gets to it, other than by not throwing. */
export function listSkips(node: ts.Node): readonly Condition[] {
  return listConditions(node).filter(({ exit }) => exit === null || !alwaysFails(exit));
}

/** Returns the loop of a node's function that runs it for each item. */
export function findItemLoop(node: ts.Node): ts.Node | undefined {
  const repeats = (each: ts.Node): boolean =>
    ts.isIterationStatement(each, false) ||
    (ts.isCallExpression(each) && each !== node && /\.(?:map|flatMap|forEach)$/.test(each.expression.getText()));
  return ts.findAncestor(node, repeats);
}

function listHelperLevels({ frame }: WrittenEvent, step: Level): readonly Level[] {
  return levelsOf(step).filter(({ node }) => !isInside(node, frame.fn));
}

/** Leaves out a test of whether the callback, or a handle, was passed. */
function listHelperSkips(event: WrittenEvent, step: Level): readonly Condition[] {
  const levels = listHelperLevels(event, step);
  const callback = /([\w$]+)[!?.]*$/.exec(step.frame.site?.getChildAt(0).getText() ?? '')?.[1];
  const passed = new Set([callback, 'beforeCommit', 'tx']);
  const testsPresence = ({ text }: Condition): boolean =>
    text.split(/&&|\|\|/).every((part) => passed.has(PRESENCE_TEST.exec(part)?.[1] ?? ''));
  return levels.flatMap(({ node }) => listSkips(node)).filter((each) => !testsPresence(each));
}

function listCommon(all: readonly (readonly Condition[])[]): readonly Condition[] {
  return (all[0] ?? []).filter((one) => all.every((others) => others.some((other) => isSame(one, other))));
}

function isSame(one: Condition, other: Condition): boolean {
  return one.node === other.node && one.holds === other.holds;
}

function describeSkip(condition: Condition): string {
  return `${describeCondition(condition)} (${fileOf(condition.node)}:${lineOf(condition.node)})`;
}

/** A run that skips each `store` sends nothing, unless `send` has the publisher. Its earlier writes then have no row. */
function findSkippedStore(event: WrittenEvent, stores: readonly TraceStep[]): readonly PatchFault[] {
  const [store] = stores;
  if (store === undefined || event.stores.some((each) => !stores.some(({ node }) => node === each))) return [];
  const sends = event.sends.filter((send) => !asksResult(event, store, send));
  const hasPublisher = sends.every((send) => send.arguments.length > 0);
  const writes = event.steps
    .slice(0, event.steps.indexOf(store))
    .filter((step) => isWrite(step) && listSteps(event, sends).some((send) => !cannotFollowInRound(step, send)));
  return listCommon(stores.map((each) => listHelperSkips(event, each))).flatMap((skip) => {
    const bare = writes.find((write) => !listHelperSkips(event, write).some((each) => isSame(each, skip)));
    if (sends.length === 0 || (hasPublisher && bare === undefined)) return [];
    const problem = `A helper gets to ${describe(store.node)} only ${describeSkip(skip)}.`;
    const [loss, fix] =
      bare === undefined
        ? ['Other runs publish nothing.', "Pass the publisher to 'send' too."]
        : [`Other runs commit ${describe(bare.node)} without the message.`, CALL_ONCE];
    return toFault('conditional-publish', skip.node, `${problem} ${loss}`, fix);
  });
}

/** True if the handler tests what its helper has returned before it sends, and so may skip the same runs. */
function asksResult({ frame }: WrittenEvent, store: Level, send: ts.Node): boolean {
  const start = statementOf(nodeIn(store, frame) ?? store.node)?.statement;
  return listConditions(send).some(({ node }) => readsVariableOf(node, start));
}

function readsVariableOf(node: ts.Node, owner: ts.Node | undefined): boolean {
  return identifiersIn(node).some((name) => {
    const variable = findVariable(name, name.text);
    return variable !== null && isInside(variable, owner);
  });
}

/** A callback that uses the item may store a message for each. */
function findRepeatedStore(event: WrittenEvent, store: Level): readonly PatchFault[] {
  const { body, parameters } = enclosingFunction(store.node) ?? {};
  if (body !== undefined && parameters?.slice(1).some((each) => readsVariableOf(body, each)) === true) return [];
  return listHelperLevels(event, store).flatMap((level) => {
    const loop = findItemLoop(level.node);
    if (loop === undefined || isRetryLoop(level, loop)) return [];
    const problem = `${describe(level.node)} runs in a loop, so ${describe(store.node)} stores its message in each round.`;
    return toFault('publish-in-loop', level.node, problem, CALL_ONCE);
  });
}

/** If the added transaction may write nothing, the last write of such a run is an earlier one. */
function findSkippedWrites(event: WrittenEvent, store: Level): readonly PatchFault[] {
  const opener = findAddedTransaction(event.code, store);
  if (opener === undefined || event.findings.every((each) => each.event?.protection !== 'last-write')) return [];
  const listAll = (step: Level): readonly Condition[] => [
    ...levelsOf(step).flatMap(({ node }) => (isInside(node, opener.node) ? listSkips(node) : [])),
    ...listHelperSkips(event, step),
  ];
  // A test of what the transaction has found out may skip the same runs.
  if (listConditions(store.node).some(({ node }) => readsVariableOf(node, opener.node))) return [];
  const writes = event.steps.filter((step) => isWrite(step) && isUnder(step, opener));
  const skip = listCommon(writes.map(listAll)).find((one) => !listAll(store).some((other) => isSame(one, other)));
  if (skip === undefined) return [];
  const problem = `${describe(opener.node)} writes only ${describeSkip(skip)}. In other runs, the last write commits without the message.`;
  return [toFault('conditional-publish', skip.node, problem, 'Move that earlier write into the transaction too.')];
}
