// Adds calls to a frame's effect tree, and reduces calls without effects to whether they may throw.
import { applies } from '../../core/heuristic.js';
import { oncePerObject } from '../../core/memo.js';
import type { CallFact } from '../../ir/facts.js';
import {
  childrenOf,
  hasKind,
  kindsOfCall,
  NO_KINDS,
  STAGED_ONLY,
  type CallNode,
  type Node,
  type StagedEffect,
} from '../domain/effects.js';
import { FAILURE_FACTORY, SUCCESS_FACTORY, THROWING_FUNCTION } from '../heuristics/control-flow.js';
import { spanKey, spanOf } from '../symbols/keys.js';
import type { Call } from './calls.js';
import type { Frame, InterpreterState } from './state.js';

/** The node for "something may throw here". */
const RISK: Node = { kind: 'risk' };

/** Adds a call of a project function to the frame. A call that writes or stores and is not awaited is wrapped in an `unawaited` node. */
export function pushCall(frame: Frame, fact: CallFact, node: CallNode, isAsync: boolean): void {
  const kinds = kindsOfCall(node.body);
  if (hasNoEffects(node.body)) pushEffectFreeCall(frame, node.body, isAsync && fact.awaited);
  else if (hasKind(kinds, 'write') || hasKind(kinds, 'event')) pushWithAwaitState(frame, fact, node);
  else frame.nodes.push(node);
}

/** True if a callee has no effects and does not always throw. */
export function hasNoEffects(body: readonly Node[]): boolean {
  const last = body.at(-1);
  return kindsOfCall(body) === NO_KINDS && !(last?.kind === 'exit' && last.by === 'throw');
}

/** Adds a call without effects as a possible throw, if its body may throw or it is awaited inside a `try`. */
export function pushEffectFreeCall(frame: Frame, body: readonly Node[], isWaited: boolean): void {
  frame.nodes.push(...listReads(body));
  if (frame.nodes.at(-1) !== RISK && ((isWaited && frame.tries > 0) || mayThrow(body))) frame.nodes.push(RISK);
}

/** More reads than this in one call without effects are dropped. */
const MOST_READS = 8;

const listReads = oncePerObject((nodes: readonly Node[]): readonly Node[] =>
  [...new Set(nodes.flatMap((node) => (node.kind === 'read' ? node : childrenOf(node).flatMap(listReads))))].slice(
    0,
    MOST_READS,
  ),
);

/** Returns the first change of a body that only changes entities in memory, as a setter does. Null if it does more. */
export function changeOfSetter(body: readonly Node[]): StagedEffect | null {
  const last = body.at(-1);
  if (kindsOfCall(body) !== STAGED_ONLY || (last?.kind === 'exit' && last.by === 'throw')) return null;
  const first = firstStaged(body);
  return first?.write === undefined ? null : first;
}

/** Returns the first `staged` node: a change to an entity that the ORM's next flush writes. */
export const firstStaged = oncePerObject((nodes: readonly Node[]): StagedEffect | null => {
  for (const node of nodes) {
    const found =
      node.kind === 'staged'
        ? node
        : childrenOf(node).reduce<StagedEffect | null>((known, inner) => known ?? firstStaged(inner), null);
    if (found !== null) return found;
  }
  return null;
});

/** For a setter call such as `order.setPaid()`, adds the entity's change itself, located at the call. The search for paths then need not enter it. */
export function pushChange(
  frame: Frame,
  fact: CallFact,
  { body, change }: { readonly body: readonly Node[]; readonly change: StagedEffect },
): void {
  const at = { span: spanOf(frame.file, fact), line: fact.line };
  pushEffectFreeCall(frame, body, false);
  frame.nodes.push({ ...change, ...at, write: change.write && { ...change.write, ...at } });
}

const MAY_THROW: readonly Node[] = [RISK];
const RETURNS: readonly Node[] = [{ kind: 'exit', by: 'return' }];

/** Reduces a body without effects to its reads, and whether it may throw. */
export function simplifyIdleBody(body: readonly Node[]): readonly Node[] {
  if (body.length === 0 || !hasNoEffects(body)) return body;
  const end = mayThrow(body) ? MAY_THROW : RETURNS;
  return listReads(body).length === 0 ? end : [...listReads(body), ...end];
}

/** Whether code does nothing but branch and leave: `(item) => item.id`. Paths go through it unchanged. */
export function onlyReturns(nodes: readonly Node[]): boolean {
  return nodes.every((node) =>
    node.kind === 'exit' ? node.by === 'return' : node.kind === 'choice' && node.arms.every(onlyReturns),
  );
}

/** Methods that settle a consumed message. They count as no risk: if one fails, the message is redelivered and its handler publishes again. */
const SETTLING = new Set([
  'ack',
  'nack',
  'completeMessage',
  'abandonMessage',
  'deadLetterMessage',
  'deferMessage',
  'commitOffsets',
]);

/** Adds a throw for a function that always throws, or a possible throw for an awaited call inside a `try`. */
export function pushRisk(state: InterpreterState, frame: Frame, { fact, method }: Pick<Call, 'fact' | 'method'>): void {
  const name = method ?? (fact.callee.kind === 'name' ? fact.callee.name : '');
  // Judged by name: `throwNotFound();` as a statement, or `rethrow(error)` anywhere.
  if (applies(THROWING_FUNCTION, name, state.disabledHeuristics) && (fact.discarded || name.startsWith('re'))) {
    frame.nodes.push({ kind: 'exit', by: 'throw' });
    return;
  }
  if (
    frame.tries > 0 &&
    fact.awaited &&
    !SUCCESS_FACTORY.test(name) &&
    !FAILURE_FACTORY.test(name) &&
    !(method !== null && SETTLING.has(method))
  )
    frame.nodes.push(RISK);
}

/** Adds a call's effects, wrapped in an `unawaited` node unless the call is awaited at once. */
export function pushWithAwaitState(frame: Frame, fact: CallFact, node: Node): void {
  const until = fact.kept === null ? null : spanKey(spanOf(frame.file, fact.kept)); // `const saving = save(); … await saving`
  frame.nodes.push(fact.awaited && until === null ? node : { kind: 'unawaited', body: [node], until });
}

/** Unwraps a node that `pushWithAwaitState` added. */
export function awaitedNode(node: Node): Node | undefined {
  return node.kind === 'unawaited' ? node.body[0] : node;
}

/** Whether nodes may throw. Memoized for the bodies of calls, which never change and are shared by all callers. */
function mayThrow(nodes: readonly Node[]): boolean {
  return nodes.some(
    (node) =>
      node.kind === 'risk' ||
      (node.kind === 'exit' && node.by === 'throw') ||
      (node.kind === 'call' ? bodyMayThrow(node.body) : childrenOf(node).some(mayThrow)),
  );
}

const bodyMayThrow = oncePerObject(mayThrow);
