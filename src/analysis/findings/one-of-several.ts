import { isSameSpan, type Span } from '../../core/place.js';
import { childrenOf, hasKind, kindsIn, type CallNode, type Node, type PublishEffect } from '../domain/effects.js';
import { spanKey } from '../symbols/keys.js';

/** A way from a handler to a publish: the calls, outermost first. */
export interface Way {
  readonly calls: readonly CallNode[];
  readonly effect: PublishEffect;
}

/** A broker tells more than what happens within the process; of two ways to one, the shorter. */
const RANK = { broker: 0, 'same-database': 0, unknown: 1, 'in-process': 2 } as const satisfies Record<
  PublishEffect['transport'],
  number
>;

/**
 * What is left of several ways to publish where a call of the handler takes only one of them: another implementation of a port, the other branch of a helper.
 * Where they name different events, both are kept.
 */
export function oneOfEach<T>(
  items: readonly T[],
  wayOf: (item: T) => Way,
  destinationOf: (item: T) => string | null,
): readonly T[] {
  const kept = new Map<string, T[]>();
  const order = (a: Way, b: Way): number =>
    RANK[a.effect.transport] - RANK[b.effect.transport] || a.calls.length - b.calls.length;
  const ranked = [...items].sort((a, b) => order(wayOf(a), wayOf(b)));
  for (const item of ranked) {
    const way = wayOf(item);
    const { caller, span } = way.calls[0] ?? { caller: way.effect.publisher, span: way.effect.span };
    const key = `${caller.file}:${caller.span.start}:${span.start}:${span.end}`;
    const before = kept.get(key) ?? [];
    // One bus calls it a queue, the other an event: names of two buses don't compare.
    const isSame = (other: T): boolean =>
      wayOf(other).effect.bus !== way.effect.bus ||
      isSameEvent([destinationOf(item), way], [destinationOf(other), wayOf(other)]);
    if (!before.some((other) => isSame(other) && isInsteadOf(wayOf(other), way))) kept.set(key, [...before, item]);
  }
  const left = new Set([...kept.values()].flatMap((ways) => withoutActions(ways, wayOf)));
  const eventOf = (item: T): string => `${spanKey(wayOf(item).effect.span)}#${destinationOf(item) ?? ''}`;
  const direct = new Set([...left].filter((item) => wayOf(item).calls.length === 0).map(eventOf));
  // `transaction ? transaction.afterCommit(tell) : tell()`
  return items.filter((item) => left.has(item) && !(isByOwnClosure(wayOf(item)) && direct.has(eventOf(item))));
}

function isByOwnClosure({ calls }: Way): boolean {
  return calls.length > 0 && calls.every(({ caller, callee, home }) => callee !== home && home === caller);
}

/** One call that may run more functions than this runs any of them, such as the action whose name is in the database: what one of these publishes stands for the others. */
const MOST_CALLEES = 4;

function withoutActions<T>(items: readonly T[], wayOf: (item: T) => Way): readonly T[] {
  if (items.length <= MOST_CALLEES) return items;
  return items.filter((item, index) => {
    const others = items.flatMap((other, at) => {
      const callee = otherCallee(wayOf(item), wayOf(other));
      return callee === null ? [] : { at, key: `${callee.file}:${callee.start}` };
    });
    return new Set(others.map(({ key }) => key)).size < MOST_CALLEES || !others.some(({ at }) => at < index);
  });
}

/** What the call in which two ways part runs on the second; null: they part otherwise. */
function otherCallee(a: Way, b: Way): Span | null {
  const parts = partingOf(a, b);
  const [one, other] = [a.calls[parts], b.calls[parts]];
  return one === undefined ||
    other === undefined ||
    !isSameSpan(one.span, other.span) ||
    isOfBus(one, b.effect) ||
    isOfBus(other, a.effect)
    ? null
    : other.callee.span;
}

/** A bus calls all of its subscribers. */
function isOfBus(call: CallNode | undefined, effect: PublishEffect): boolean {
  return call !== undefined && (call.bus !== undefined || (call.isOwnBus === true && call.callee.name === effect.bus));
}

/** Two places of which neither tells the event may well publish different ones, unless both are handed what their caller was given. */
function isSameEvent([a, first]: readonly [string | null, Way], [b, second]: readonly [string | null, Way]): boolean {
  if (a !== null || b !== null) return a === null || b === null || a === b;
  if (isSameSpan(first.effect.span, second.effect.span)) return true;
  const at = partingOf(first, second);
  return at > 0 && handedOn(first, at).some((parameter) => handedOn(second, at).includes(parameter));
}

/** The parameters of the function at a depth that it hands on to the next one, or publishes itself. */
function handedOn({ calls, effect }: Way, at: number): readonly number[] {
  return (calls[at]?.args.map(({ parameter }) => parameter) ?? [effect.messageParameter]).filter(
    (parameter) => parameter !== null,
  );
}

/** How many calls two ways have in common. */
function partingOf(a: Way, b: Way): number {
  const parts = a.calls.findIndex((call, index) => !isSameCall(call, b.calls[index]));
  return parts < 0 ? a.calls.length : parts;
}

/** Whether a run that goes the one way does not go the other. */
function isInsteadOf(a: Way, b: Way): boolean {
  const at = partingOf(a, b);
  const [one, other] = [a.calls[at], b.calls[at]];
  const [first, second] = [one?.span ?? a.effect.span, other?.span ?? b.effect.span];
  if (!isSameSpan(first, second)) return at > 0 && isEither((a.calls[at - 1] as CallNode).body, first, second);
  if (one === undefined && other === undefined) return false;
  return !isOfBus(one, b.effect) && !isOfBus(other, a.effect);
}

function isSameCall(a: CallNode, b: CallNode | undefined): boolean {
  return b !== undefined && isSameSpan(a.span, b.span) && isSameSpan(a.callee.span, b.callee.span);
}

/** Whether of two places in a function a run gets to one at most. */
function isEither(nodes: readonly Node[], a: Span, b: Span): boolean {
  const [first, second] = [nodes.findIndex((node) => holds(node, a)), nodes.findIndex((node) => holds(node, b))];
  if (first < 0 || second < 0) return false;
  if (first !== second)
    return first < second ? isLeftAfter(nodes[first] as Node, a) : isLeftAfter(nodes[second] as Node, b);
  const node = nodes[first] as Node;
  const inside = partsOf(node);
  const [own, others] = [
    inside.find((part) => part.some((each) => holds(each, a))),
    inside.find((part) => part.some((each) => holds(each, b))),
  ];
  if (own === undefined || others === undefined) return false;
  return own === others ? isEither(own, a, b) : node.kind === 'choice' || node.kind === 'try';
}

/** Whether the function returns behind a place that is in a branch. */
function isLeftAfter(node: Node, place: Span): boolean {
  const part = partsOf(node).find((nodes) => nodes.some((each) => holds(each, place)));
  if (part === undefined) return false;
  const at = part.findIndex((each) => holds(each, place));
  return (
    part.slice(at + 1).some((each) => each.kind === 'exit' && (each.by === 'return' || each.by === 'throw')) ||
    isLeftAfter(part[at] as Node, place)
  );
}

/** Whether a run may get to a place of a function without having been at another one, which is in a branch. */
export function mayGoWithout(nodes: readonly Node[], place: Span, other: Span): boolean {
  const node = nodes.find((each) => holds(each, other));
  if (node === undefined) return false;
  const part = partsOf(node).find((each) => each.some((inner) => holds(inner, other))) ?? [];
  if (part.some((each) => holds(each, place))) return mayGoWithout(part, place, other);
  return node.kind === 'choice' || mayGoWithout(part, place, other);
}

/** Whether a place is in one of several branches that each write or publish, as in a `switch` over the kinds of a task. */
export function isOneOfTasks(nodes: readonly Node[], place: Span): boolean {
  const node = nodes.find((each) => holds(each, place));
  if (node === undefined) return false;
  const isTask = (arm: readonly Node[]): boolean => hasKind(kindsIn(arm), 'write') || hasKind(kindsIn(arm), 'publish');
  if (node.kind === 'choice' && node.arms.filter(isTask).length > MOST_WAYS) return true;
  return partsOf(node).some((part) => isOneOfTasks(part, place));
}

/** Two branches may be two ways to do one thing. */
const MOST_WAYS = 2;

const returning = new WeakMap<readonly Node[], Map<string, boolean>>();

/** Whether a function may be done without an effect behind these calls, or in itself: the way there is in a branch, or behind one that returns. */
export function mayReturnBefore(nodes: readonly Node[], calls: readonly CallNode[], effect: Span): boolean {
  const place = calls[0]?.span ?? effect;
  const known = returning.getOrInsertComputed(nodes, () => new Map<string, boolean>());
  const key = `${place.file}:${place.start}:${place.end}`;
  if (!known.getOrInsertComputed(key, () => isPassedOver(nodes, (node) => holds(node, place), place))) return false;
  // `if (isOpen) return work(); return open(() => work());` does the work either way.
  const callees = calls.map(({ callee }) => callee.span);
  const last = callees.at(-1);
  return (
    last === undefined ||
    known.getOrInsertComputed(`${key}>${last.file}:${last.start}`, () =>
      isPassedOver(nodes, (node) => holds(node, place) || callees.some((callee) => callsIt(node, callee)), place),
    )
  );
}

function isPassedOver(nodes: readonly Node[], isDone: (node: Node) => boolean, place: Span): boolean {
  const at = nodes.findIndex((node) => holds(node, place));
  if (at < 0) return false;
  const node = nodes[at] as Node;
  if (nodes.slice(0, at).some((each) => each.kind === 'choice' && mayReturnWithout(each, isDone))) return true;
  const part = partsOf(node).find((each) => each.some((inner) => holds(inner, place)));
  return (
    part !== undefined &&
    ((node.kind === 'choice' && !node.arms.every((arm) => arm.some(isDone))) || isPassedOver(part, isDone, place))
  );
}

function mayReturnWithout(node: Node, isDone: (node: Node) => boolean): boolean {
  if (node.kind === 'exit') return node.by === 'return';
  return partsOf(node).some((nodes) => {
    const next = nodes.find((each) => isDone(each) || mayReturnWithout(each, isDone));
    return next !== undefined && !isDone(next);
  });
}

function callsIt(node: Node, callee: Span): boolean {
  return node.kind === 'call'
    ? isSameSpan(node.callee.span, callee)
    : partsOf(node).some((nodes) => nodes.some((each) => callsIt(each, callee)));
}

function holds(node: Node, place: Span): boolean {
  if ((node.kind === 'publish' || node.kind === 'call' || node.kind === 'write') && isSameSpan(node.span, place))
    return true;
  return partsOf(node).some((nodes) => nodes.some((each) => holds(each, place)));
}

/** The lists of nodes in a node that are of the same function. */
function partsOf(node: Node): readonly (readonly Node[])[] {
  return node.kind === 'call' ? [] : childrenOf(node);
}
