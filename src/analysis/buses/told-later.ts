import { hasKind, kindsIn, type Node } from '../effects/effects.js';
import { isCaught } from '../effects/retries.js';
import type { Call } from '../run/calls.js';
import { functionKey, functionRef, homeOf, spanOf, type Frame, type Machine, type Summary } from '../run/machine.js';
import { runFunction } from '../run/run.js';
import { apart, isFilled, listOf, putInto, type KeptList } from '../values/lists.js';
import { alternatives, NO_TRANSACTION, type FunctionValue, type Value } from '../values/values.js';

/** A function that runs by itself later on and publishes what a list holds then. */
interface Teller {
  readonly value: FunctionValue;
  /** It does so when the request is done for which the list was made. */
  readonly isBehind: boolean;
}

/** Those functions, by their lists. */
export type Tellers = ReadonlyMap<KeptList, Teller>;

interface Ran {
  readonly value: FunctionValue;
  readonly summary: Summary;
}

/** Notes functions that a timer runs, and the one that sets it: what they do may run at any time. */
export function noteTimed({ timed, program }: Machine, { home }: Frame, { args: [given] }: Call): void {
  const setter = program.functionAt(home.span);
  if (setter !== undefined) timed.add(functionKey(home.file, setter.id));
  for (const value of given === undefined ? [] : alternatives(given))
    if (value.kind === 'function') timed.add(functionKey(value.file, value.id));
}

/**
 * Who tells later what others put into a list: `setInterval(flush, 1000)`, where `flush()` empties the list and publishes what was in it; or a middleware or a hook that
 * publishes what the handler has put on the request, `await next(); for (const event of ctx.events) …`. One that writes as well is a handler of its own. To be asked when
 * every function has been run.
 */
export function tellersAmong(
  machine: Machine,
  functions: readonly Ran[],
  isTimed: (fn: FunctionValue) => boolean,
): Tellers {
  const tellers = new Map<KeptList, Teller>();
  for (const {
    value,
    summary: { nodes, lists },
  } of functions) {
    const isOwn = (list: KeptList): boolean =>
      lists?.puts.some((put) => put.list === list && put.values.length > 0) === true;
    const filled = [...(lists?.reads.keys() ?? [])].filter(
      (list) => (list.isEmptied || list.isOfRequest) && isFilled(list) && !tellers.has(list) && !isOwn(list),
    );
    const kinds = kindsIn(nodes);
    if (filled.length === 0 || !hasKind(kinds, 'publish') || hasKind(kinds, 'write')) continue;
    const key = functionKey(value.file, value.id);
    const isLater = machine.timed.has(key) || isTimed(value);
    for (const list of filled)
      if (list.isOfRequest ? machine.handlers.has(key) : isLater)
        tellers.set(list, { value, isBehind: list.isOfRequest });
  }
  return tellers;
}

/** Whether a run puts something into a list of which somebody tells later. */
export function leavesToTell({ tellers }: Machine, { lists }: Summary): boolean {
  return lists !== undefined && lists.puts.some(({ list, values }) => values.length > 0 && tellers.has(list));
}

/** Adds what is published later of what a call puts into a list. Nobody takes it out again should the caller fail: a timer tells it as if that were done here. */
export function pushToldLater(
  machine: Machine,
  frame: Frame,
  list: Extract<Value, { kind: 'array' }>,
  { args, fact }: Call,
): void {
  const kept = listOf(machine.lists, list);
  const teller = kept === undefined ? undefined : machine.tellers.get(kept);
  // What is put there in a `catch` is what could not be sent at once.
  if (kept === undefined || teller === undefined || isCaught(frame.scope)) return;
  const { value, isBehind } = teller;
  const own = machine.program.functionFact(value.file, value.id);
  const ref = functionRef(machine, value.file, own);
  const body = apart(machine.lists, (): readonly Node[] => {
    putInto(machine.lists, { kind: 'array', items: kept.items }, args);
    return runFunction(machine, {
      value,
      args: machine.handlers.get(functionKey(value.file, value.id)) ?? [],
      home: homeOf(machine, value.file, own),
      isEntry: true,
    }).nodes;
  });
  const told: Node = {
    kind: 'call',
    span: spanOf(frame.file, fact),
    line: fact.line,
    caller: frame.home,
    callee: ref,
    home: ref,
    detached: true,
    body,
    isGuess: false,
    bus: isBehind ? 'the framework' : 'a timer',
    args: [],
  };
  frame.nodes.push({
    kind: 'unawaited',
    until: null,
    body: isBehind ? [{ kind: 'deferred', body: [told], transaction: NO_TRANSACTION }] : [told],
  });
}
