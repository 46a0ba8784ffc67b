/**
 * Checks the way from a `store` to its `send`. Work may stay there, if `discard` deletes the row of a run that then
 * does not reach `send`.
 */
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction, findIn, isInside, lineOf, nodesBelow } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { findCatchWithEffects } from '../../sending/compensation.js';
import { startsWork } from '../../reading/calls/outside-effects.js';
import { methodOf } from '../../reading/code/method-name.js';
import {
  cite,
  describe,
  fileOf,
  isInFailurePath,
  isInFrame,
  isUnder,
  isWrite,
  levelsOf,
  nodeIn,
  sharesLoop,
  type Level,
  type TraceStep,
} from '../../reading/code/steps.js';
import { useOf } from '../../reading/code/uses.js';
import { cannotFollow, cannotFollowInRound } from '../../reading/trace/branches.js';
import { findExits } from '../../reading/values/exits.js';
import { assignedBy, changedBy, changedByHelper } from '../../rules/changed-values.js';
import { describeCondition, listConditions, listMissing, type Condition } from './conditions.js';
import {
  findAddedTransaction,
  listOptions,
  listSteps,
  toFault,
  type PatchFault,
  type WrittenEvent,
} from './written-event.js';

/** A `store`, and a `send` of the same function that can follow it. */
interface Way {
  readonly event: WrittenEvent;
  readonly store: ts.CallExpression;
  readonly send: ts.CallExpression;
  /** The call in that function during which the store runs. */
  readonly start: ts.Node;
}

export function findSendFaults(event: WrittenEvent): readonly PatchFault[] {
  const { frame, stores } = event;
  const at = (node: ts.Node): Level => ({ frame, node });
  const sends = event.sends.filter((send) => enclosingFunction(send) === frame.fn);
  return stores.flatMap((store) => {
    const start = ts.findAncestor(store, (node) => ts.isCallExpression(node) && enclosingFunction(node) === frame.fn);
    const follows = (send: ts.Node): boolean => send.pos >= store.end && !cannotFollow(at(start ?? store), at(send));
    const send = sends.find(follows);
    if (send !== undefined && start !== undefined) {
      const way = { event, store, send, start };
      return [
        ...findExitFaults(way),
        ...findWork(way),
        ...findEarlyDiscards(way),
        ...findChanges(way),
        ...findTwins(way),
      ];
    }
    const isElsewhere = sends.length < event.sends.length || sends.some((each) => sharesLoop(at(store), at(each)));
    if (sends.length === 0 || isElsewhere) return [];
    return toFault('no-sound-place', store, `No 'send' follows ${describe(store)}.`, "Call 'send' after the commit.");
  });
}

function adviseDiscard({ send }: Way): string {
  const name = send.expression.getText().replace(/\.send$/, '');
  return `Put the code from the transaction to 'send' into try { … } finally { await ${name}.discard(); }.`;
}

/** True if `discard` runs when control leaves a node by an error, or else in any way. */
function isDiscardedAfter({ discards }: WrittenEvent, node: ts.Node, how: 'error' | 'exit'): boolean {
  const has = (block: ts.Node | undefined): boolean => discards.some((each) => isInside(each, block));
  const covers = (each: ts.Node): boolean =>
    ts.isTryStatement(each) &&
    !isInside(node, each.finallyBlock) &&
    (has(each.finallyBlock) || (how === 'error' && isInside(node, each.tryBlock) && has(each.catchClause)));
  return ts.findAncestor(node, covers) !== undefined;
}

/** Finds the conditions and exits by which a run that has stored its message skips `send`. */
function findExitFaults(way: Way): readonly PatchFault[] {
  const { event, store, send, start } = way;
  const { fn } = event.frame;
  const ofSend = listConditions(send);
  const hasOtherSend = ({ exit, node }: Condition): boolean =>
    event.sends.some((each) => each !== send && isInside(each, exit ?? ts.findAncestor(node, ts.isStatement)));
  const unshared = listMissing(ofSend, listConditions(store)).filter((each) => !hasOtherSend(each));
  const faults = unshared.flatMap((condition) => {
    const { node, exit } = condition;
    const problem = `${describe(send)} runs only ${describeCondition(condition)} (${fileOf(node)}:${lineOf(node)}), but ${describe(store)} has no such condition.`;
    if (isKnownAt(start, node))
      return toFault(
        'conditional-publish',
        node,
        `${problem} Recovery would send that message.`,
        "Give 'store' the same condition.",
      );
    const hasOwnDiscard = event.discards.some((each) => isInside(each, exit ?? ts.findAncestor(node, ts.isStatement)));
    const isCovered = hasOwnDiscard || isDiscardedAfter(event, send, 'exit');
    return isCovered ? [] : toFault('exit-in-span', node, `${problem} Its row then stays.`, adviseDiscard(way));
  });
  const others = findExits(fn, fn.body === undefined ? [] : [fn.body]).filter(
    (exit) =>
      isBetween(way, exit) &&
      !ofSend.some((each) => isInside(exit, each.exit ?? undefined)) &&
      !isInFailurePath({ frame: event.frame, node: exit }) &&
      !cannotFollow({ frame: event.frame, node: start }, { frame: event.frame, node: exit }) &&
      ![...event.sends, ...event.discards].some((each) => isInside(each, exit.parent)) &&
      !isDiscardedAfter(event, exit, 'exit'),
  );
  const describeExit = (exit: ts.Node): string =>
    `${describe(exit)} skips 'send', and recovery then sends the message.`;
  return [...faults, ...others.map((exit) => toFault('exit-in-span', exit, describeExit(exit), adviseDiscard(way)))];
}

function isBetween({ start, send }: Way, node: ts.Node): boolean {
  return node.pos >= start.end && node.end <= send.pos;
}

/** True for a condition that calls nothing, and whose variables have their values once `start` has run. */
function isKnownAt(start: ts.Node, condition: ts.Node): boolean {
  const host = enclosingFunction(start) ?? start;
  const isLate = (name: ts.Identifier): boolean => {
    const variable = findVariable(name, name.text);
    const isChanged = (node: ts.Node): boolean => node.pos >= start.end && rootOf(assignedBy(node)) === name.text;
    return variable !== null && isInside(variable, host) && (variable.pos >= start.end || !!findIn(host, isChanged));
  };
  return ts.isExpression(condition) && callsIn(condition).length === 0 && !identifiersIn(condition).some(isLate);
}

function rootOf(node: ts.Node | null): string | undefined {
  return /^[\w$]+/.exec(node?.getText() ?? '')?.[0];
}

/** Returns the steps between the commit of a store and its send that can fail, or take time. */
export function listWork(event: WrittenEvent, store: ts.Node, send: ts.Node): readonly TraceStep[] {
  const { code, steps, frame } = event;
  const [[first], [last]] = [listSteps(event, [store]), listSteps(event, [send])];
  if (first === undefined || last === undefined) return [];
  const later = steps.slice(steps.indexOf(first) + 1, steps.indexOf(last));
  const ofCallback = levelsOf(first).findLast((each) => each.frame.kind === 'transaction')?.frame;
  const own = ofCallback?.parent && ofCallback.site && { frame: ofCallback.parent, node: ofCallback.site };
  const opener = own ?? findAddedTransaction(code, first);
  const commit = later.findIndex((step) => step.kind === 'query' && step.action === 'commit');
  const after =
    opener === undefined
      ? later.slice(commit < 0 ? later.length : commit)
      : later.filter((step) => !isUnder(step, opener));
  const isWork = (step: TraceStep): boolean => {
    if (step.kind === 'query') return step.action === 'read' || step.action === 'write';
    if (step.kind === 'external') return step.isUntraced === true || startsWork(code, step);
    // The handler's own `throw` has a condition, which `findExitFaults` compares.
    return step.kind === 'publish' || (step.kind === 'throw' && step.frame !== frame);
  };
  const releases = ({ node }: Level): boolean =>
    ts.isCallExpression(node) && /^(?:release|endSession)$/.test(methodOf(node));
  return after.filter(
    (step) =>
      isWork(step) &&
      !releases(step) &&
      !isInFailurePath(step) &&
      !cannotFollowInRound(first, step) &&
      !cannotFollowInRound(step, last),
  );
}

function findWork(way: Way): readonly PatchFault[] {
  const { event, store, send } = way;
  const work = listWork(event, store, send);
  const write = work.find(isWrite);
  if (write !== undefined) {
    const { node } =
      levelsOf(write).find(({ frame }) => listSteps(event, [store]).some((each) => isInFrame(each, frame))) ?? write;
    const problem = `${describe(node)} writes between the commit and 'send', so a crash can leave the message without that write.`;
    return [toFault('mixed-transactions', node, problem, "Move it into the transaction, or behind 'send'.")];
  }
  return work
    .filter((step) => !isDiscardedAfter(event, nodeIn(step, event.frame) ?? step.node, 'error'))
    .slice(0, 1)
    .map(({ node }) => {
      const problem = `${describe(node)} runs between the commit and 'send'. After its error, recovery still sends the message.`;
      return toFault('exit-in-span', node, problem, adviseDiscard(way));
    });
}

function findEarlyDiscards(way: Way): readonly PatchFault[] {
  const { event, send } = way;
  const { frame } = event;
  const isAfterError = (node: ts.Node): boolean => ts.findAncestor(node, ts.isCatchClause) !== undefined;
  return event.discards
    .filter(
      (node) =>
        isBetween(way, node) && !isAfterError(node) && listConditions(node).length <= listConditions(send).length,
    )
    .filter(
      (node) =>
        !cannotFollow({ frame, node }, { frame, node: send }) && !sharesLoop({ frame, node }, { frame, node: send }),
    )
    .map((node) =>
      toFault(
        'no-sound-place',
        node,
        `${describe(node)} runs before 'send', so the message is never sent.`,
        adviseDiscard(way),
      ),
    );
}

/** `store` reads the message, so a later change to its parts is not in it. */
function findChanges(way: Way): readonly PatchFault[] {
  const { event, store, send } = way;
  const { code, frame } = event;
  const [, publisher = store] = store.arguments;
  const read = callsIn(publisher)
    .flatMap((call) => call.arguments.flatMap((each) => [each, ...nodesBelow(each)]))
    .filter((node) => ts.isIdentifier(node) || ts.isPropertyAccessExpression(node))
    .filter(({ parent }) => !ts.isPropertyAccessExpression(parent))
    .filter((node) => !ts.isPropertyAssignment(node.parent) || node.parent.initializer === node)
    .map((node) => node.getText().replaceAll('?.', '.'));
  const overlaps = (one: string, other: string): boolean =>
    `${one}.`.startsWith(`${other}.`) || `${other}.`.startsWith(`${one}.`);
  const changes = (node: ts.Node): boolean => {
    if (!isBetween(way, node)) return false;
    const isOfData = ts.isCallExpression(node) && code.resolved(node)?.effects.write !== true;
    const target = assignedBy(node) ?? (isOfData ? (changedBy(node) ?? changedByHelper(code, node)) : null);
    const isLocal = target !== null && findVariable(target, rootOf(target) ?? '') !== null;
    return (
      isLocal &&
      read.some((each) => overlaps(each, target.getText())) &&
      !cannotFollow({ frame, node }, { frame, node: send })
    );
  };
  const node = findIn(frame.fn, changes);
  if (node === undefined) return [];
  const problem = `${describe(node)} changes a part of the message after ${describe(store)} has read it.`;
  return [toFault('message-changed-behind', node, problem, "Make that change before 'store'.")];
}

/** Finds the original publish, if it was left beside its `send`. */
function findTwins({ event, store, start }: Way): readonly PatchFault[] {
  const { frame, stores, sends } = event;
  const toKey = (call: ts.CallExpression): string =>
    `${cite(call.expression).text}(${call.arguments
      .map((each) => each.getText())
      .join()
      .replace(/\s/g, '')})`;
  const stored = callsIn(store.arguments[1] ?? store).filter(
    (call) => event.code.resolved(call)?.effects.publish === true,
  );
  return callsIn(frame.fn)
    .filter((call) => call.pos >= start.end && stored.some((each) => toKey(each) === toKey(call)))
    .filter((node) => ![...stores, ...sends].some((each) => isInside(node, each)))
    .filter((node) => !isInFailurePath({ frame, node }) && !cannotFollow({ frame, node: start }, { frame, node }))
    .filter(
      (node) =>
        !listConditions(node).some((one) =>
          listConditions(store).some((other) => one.text === other.text && one.holds !== other.holds),
        ),
    )
    .map((node) =>
      toFault(
        'several-publishes',
        node,
        `${describe(node)} sends the stored message a second time.`,
        "Remove it: 'send' takes its place.",
      ),
    );
}

/** Returns the code that needs the outcome of a `send`, which gives only a placeholder in an outage. */
export function findNeedOfOutcome({ code, call, sends }: WrittenEvent): ts.Node | undefined {
  if (listOptions(call).some((name) => /^(?:withdraw|inTransaction|storeOnly|)$/.test(name))) return undefined;
  const isKept = (send: ts.Node): boolean => {
    const { parent } = useOf(send).node;
    return (
      useOf(send).kind === 'awaited' &&
      (ts.isVariableDeclaration(parent) || ts.isPropertyAccessExpression(parent.parent))
    );
  };
  const awaited = sends.filter((send) => useOf(send).kind !== 'discarded');
  return awaited.flatMap((send) => (isKept(send) ? send : (findCatchWithEffects(code, send) ?? [])))[0];
}
