// Models buffered events: one function runs `pending.push(event)`, and a timer or an end-of-request hook publishes the list later.
import type { FunctionRef } from '../../../core/finding.js';
import { childrenOf, hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { apart, isFilled, listOf, ownList, putInto, type KeptList } from '../../domain/lists.js';
import type { Pair } from '../../domain/occurrences.js';
import { alternatives, NO_TRANSACTION, type FunctionValue, type Value } from '../../domain/values.js';
import { guarded } from '../../interpreter/budget.js';
import type { Call } from '../../interpreter/calls.js';
import { isCaught } from '../../interpreter/definitions.js';
import { functionRef, homeOf, type Frame, type InterpreterState, type Summary } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { functionKey, spanOf } from '../../symbols/keys.js';
import { busState } from './state.js';

/** A function that runs later and publishes the contents of a list. */
interface DeferredPublisher {
  readonly value: FunctionValue;
  /** True if it runs at the end of the request that owns the list; false if a timer runs it. */
  readonly isAtRequestEnd: boolean;
}

/** The deferred publisher of each `KeptList`, a list that outlives a call, as in a field or a module variable. */
export type DeferredPublishers = ReadonlyMap<KeptList, DeferredPublisher>;

interface Summarized {
  readonly value: FunctionValue;
  readonly summary: Summary;
}

/** The call nodes that `pushLater` added for publishes at the end of a request. */
const sentAtEnd = new WeakSet<Node>();

/** Marks a write as committed before an end-of-request publish. The publish's node is at the `push`, so a later write only seems to follow it. */
export function withLateSend(pair: Pair): Pair {
  const { order, write, publish } = pair;
  const isLate = order === 'after' && write.effect.awaited && write.transaction === null;
  return isLate && publish.stack.some((call) => sentAtEnd.has(call))
    ? { ...pair, order: 'committed', commit: null }
    : pair;
}

/** Records a timer's callbacks and the function that starts the timer, since their effects may occur at any time. */
export function noteTimed(state: InterpreterState, { home }: Frame, { args: [callback] }: Call): void {
  const { timed } = busState(state);
  const { program } = state;
  const setter = program.functionAt(home.span);
  if (setter !== undefined) timed.add(functionKey(home.file, setter.id));
  for (const value of callback === undefined ? [] : alternatives(callback))
    if (value.kind === 'function') timed.add(functionKey(value.file, value.id));
}

/**
 * Finds the functions that later publish what others add to a list: a timer (`setInterval(flush, 1000)`, where `flush` empties the list),
 * a middleware or hook (`await next(); for (const event of ctx.events) …`), or a listener to the end of the response.
 * A function that also writes is skipped, as a handler of its own. Call this after all functions are summarized.
 */
export function findDeferredPublishers(
  state: InterpreterState,
  functions: readonly Summarized[],
  { isTimed, isAtEnd }: Readonly<Record<'isTimed' | 'isAtEnd', (fn: FunctionValue) => boolean>>,
): DeferredPublishers {
  const publishers = new Map<KeptList, DeferredPublisher>();
  for (const {
    value,
    summary: { nodes, lists },
  } of functions) {
    const fillsItself = (list: KeptList): boolean =>
      lists?.puts.some((put) => put.list === list && put.values.length > 0) === true;
    const key = functionKey(value.file, value.id);
    const endsRequest = lists !== undefined && (state.runAtEnd.has(key) || isAtEnd(value));
    const filled = [...(lists?.reads.keys() ?? [])].filter(
      (list) =>
        (list.isEmptied || list.isOfRequest || endsRequest) &&
        isFilled(list) &&
        !publishers.has(list) &&
        !fillsItself(list),
    );
    const kinds = kindsIn(nodes);
    if (filled.length === 0 || !hasKind(kinds, 'publish') || hasKind(kinds, 'write')) continue;
    const isLater = busState(state).timed.has(key) || isTimed(value);
    for (const list of filled) {
      if (!endsRequest && !(list.isOfRequest ? state.handlers.has(key) : isLater)) continue;
      if (list.isEmptied || list.isOfRequest || publishesItems(state, value, list, nodes))
        publishers.set(list, { value, isAtRequestEnd: endsRequest || list.isOfRequest });
    }
  }
  return publishers;
}

/** A function that sends a list as one batch does so within this many calls. */
const NEAR_PUBLISH = 3;

/** Whether a function publishes what a list holds. Far below, it may read any list of the project, such as a model's rows, for other reasons. */
function publishesItems(
  state: InterpreterState,
  value: FunctionValue,
  list: KeptList,
  nodes: readonly Node[],
): boolean {
  if (publishesWithin(nodes, NEAR_PUBLISH)) return true;
  const runWithoutItems = (): readonly Node[] => {
    ownList(state.lists, list);
    return runPublisher(state, value);
  };
  return !hasKind(kindsIn(guarded(state, value.file, runWithoutItems, nodes)), 'publish');
}

function publishesWithin(nodes: readonly Node[], calls: number): boolean {
  return (
    calls >= 0 &&
    nodes.some(
      (node) =>
        node.kind === 'publish' ||
        childrenOf(node).some((inner) => publishesWithin(inner, node.kind === 'call' ? calls - 1 : calls)),
    )
  );
}

function runPublisher(state: InterpreterState, value: FunctionValue): readonly Node[] {
  return summarizeFunction(state, {
    value,
    args: state.handlers.get(functionKey(value.file, value.id)) ?? [],
    home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
    isEntry: true,
  }).nodes;
}

/** Whether a function adds to a list that is published later. */
export function addsToDeferredList(state: InterpreterState, { lists }: Summary): boolean {
  const { deferredPublishers } = busState(state);
  return (
    lists !== undefined && lists.puts.some(({ list, values }) => values.length > 0 && deferredPublishers.has(list))
  );
}

/** Adds the later publish of the items that a call puts into a list. The items stay if the caller fails, so a timer's publish counts as made here. */
export function pushDeferredPublish(
  state: InterpreterState,
  frame: Frame,
  list: Extract<Value, { kind: 'array' }>,
  { args, fact }: Pick<Call, 'args' | 'fact'>,
): void {
  const kept = listOf(state.lists, list);
  const deferred = kept === undefined ? undefined : busState(state).deferredPublishers.get(kept);
  // Items added in a `catch` are messages whose direct send has failed.
  if (kept === undefined || deferred === undefined || isCaught(frame.scope)) return;
  const { value, isAtRequestEnd } = deferred;
  const ref = functionRef(state, value.file, state.program.functionFact(value.file, value.id));
  // Summarize the publisher with these items in the list. `apart` keeps that change out of the current run.
  const body = apart(state.lists, (): readonly Node[] => {
    putInto(state.lists, { kind: 'array', items: kept.items }, args);
    return runPublisher(state, value);
  });
  pushLater(frame, fact, { ref, body, isBehind: isAtRequestEnd });
}

/** Adds a deferred function's effects at the call site that schedules it. */
export function pushLater(
  frame: Frame,
  fact: Call['fact'],
  {
    ref,
    body,
    isBehind: isAtRequestEnd,
  }: { readonly ref: FunctionRef; readonly body: readonly Node[]; readonly isBehind: boolean },
): void {
  const callNode: Node = {
    kind: 'call',
    span: spanOf(frame.file, fact),
    line: fact.line,
    caller: frame.home,
    callee: ref,
    home: ref,
    detached: true,
    body,
    isGuess: false,
    bus: isAtRequestEnd ? 'the framework' : 'a timer',
    args: [],
  };
  if (isAtRequestEnd) sentAtEnd.add(callNode);
  frame.nodes.push({
    kind: 'unawaited',
    until: null,
    body: isAtRequestEnd ? [{ kind: 'deferred', body: [callNode], transaction: NO_TRANSACTION }] : [callNode],
  });
}
