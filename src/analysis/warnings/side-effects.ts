// A message does not announce a write if either is a side effect of a call that is made for its answer, and no data joins the two.
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { CallFact, Range } from '../../ir/facts.js';
import { allSteps, boundNames } from '../../ir/visit.js';
import type { CallNode, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import type { InterpreterState } from '../interpreter/state.js';
import { answersWithout, type EffectKind } from '../paths/answers.js';
import { spanKey } from '../symbols/keys.js';
import type { Program } from '../symbols/program.js';
import { findOriginsAlong, shareVariable, type Origins } from './origins.js';
import { listOutsideEffects } from './outside-calls.js';
import { encloses, findCall, listFunctionsAround, type Located } from './site.js';

/** The evidence: a call that can answer without the write or the publish below it. */
export interface SideEffect {
  readonly kind: EffectKind;
  readonly call: CallNode;
}

/** Returns the evidence that the message of a pair does not announce its write, in the function that lies so deep. */
export type FindSideEffect = (pair: Pair, depth: number, handler: Span) => SideEffect | null;

type Side = Occurrence<WriteEffect> | Occurrence<PublishEffect>;

/** A publish that lies nearer to the handler than this many calls is what the call is for, whatever it answers. */
const NEAREST_PUBLISH = 3;

/** An answer that is used up this many calls below the handler is no part of the handler's work, whatever ids it shares with that. */
const FAR_BELOW = 2;

const placeKey = oncePerObject(({ span }: { readonly span: Span }) => spanKey(span));

export function sideEffectsIn(state: InterpreterState): FindSideEffect {
  const calls = new Map<string, Located<CallFact> | null>();
  const callAt = (node: { readonly span: Span }): Located<CallFact> | null =>
    calls.getOrInsertComputed(placeKey(node), () => findCall(state.program, node.span));
  const leavesProcess = oncePerObject((call: CallFact) => listOutsideEffects(state, call).length > 0);
  const isPassedOn = oncePerObject((call: CallNode) => isReturnedAsItIs(state.program, call));
  const traced = new Map<string, Origins | null>();
  /** What the handler gives to a write or a publish. Null if a call on the way is not in the code, as that of a hook. */
  const originsOf = ({ stack, effect }: Side, depth: number, handler: Span): Origins | null =>
    traced.getOrInsertComputed([...stack.slice(depth), effect].map(placeKey).join(), () => {
      const last = callAt(effect);
      const way = stack.slice(depth).map((node) => withCallee(callAt(node), node));
      if (last === null || !way.every((call) => call !== null)) return null;
      const { variables, expressions } = findOriginsAlong(state.program, [...way, last], { args: [last] });
      const isOwn = (file: string, range: Range): boolean => file === handler.file && encloses(handler, range);
      return {
        variables: variables.filter(({ of }) => of !== undefined && isOwn(of.file, of)),
        expressions: expressions.filter(({ file, fact }) => fact.kind === 'call' && isOwn(file, fact)),
      };
    });
  const isJoined = ({ write, publish }: Pair, depth: number, handler: Span, usesAnswer: boolean): boolean => {
    const [written, sent] = [originsOf(write, depth, handler), originsOf(publish, depth, handler)];
    if (written === null || sent === null) return true;
    const isMadeFrom = (origins: Origins, { stack, effect }: Side): boolean =>
      origins.expressions.some(({ fact }) => fact === callAt(stack[depth] ?? effect)?.fact);
    return (
      shareVariable(written, sent) ||
      (isMadeFrom(sent, write) && (usesAnswer || written.variables.length > 0)) ||
      (isMadeFrom(written, publish) && sent.variables.length > 0)
    );
  };
  return (pair, depth, handler) => {
    for (const { effect, stack } of [pair.write, pair.publish]) {
      const { kind } = effect;
      if (kind === 'publish' && stack.length - depth < NEAREST_PUBLISH) continue;
      const asked = findAsked(stack, { depth, kind, isPassedOn });
      if (asked === null) continue;
      const { call, usedAt } = asked;
      const own = callAt(stack[depth] as CallNode);
      const isForOther = usedAt - depth >= FAR_BELOW || (usedAt > depth && own !== null && leavesProcess(own.fact));
      if ((kind === 'write' && isForOther) || !isJoined(pair, depth, handler, usedAt === depth)) return { kind, call };
    }
    return null;
  };
}

function withCallee(
  call: Located<CallFact> | null,
  { callee }: CallNode,
): (Located<CallFact> & { callee: Span }) | null {
  return call === null ? null : { ...call, callee: callee.span };
}

/** True for `return find(id)` and `const found = await find(id); return found;`. */
function isReturnedAsItIs(program: Program, { result, isTaken, span }: CallNode): boolean {
  if (result !== 'returned' || isTaken !== true) return result === 'returned';
  const steps = allSteps(listFunctionsAround(program, span)[0]?.body ?? []);
  const [name] = steps.flatMap((step) =>
    step.kind === 'declare' && step.value !== null && encloses(step.value, span) ? boundNames(step.binding) : [],
  );
  return steps.some((step) => step.kind === 'return' && step.value?.kind === 'name' && step.value.name === name);
}

/** Returns the innermost call of a stack that can answer without an effect of that kind, and the depth of the function that uses the answer. */
function findAsked(
  stack: readonly CallNode[],
  {
    depth,
    kind,
    isPassedOn,
  }: { readonly depth: number; readonly kind: EffectKind; readonly isPassedOn: (call: CallNode) => boolean },
): { readonly call: CallNode; readonly usedAt: number } | null {
  for (let at = stack.length - 1; at >= depth; at -= 1) {
    const call = stack[at] as CallNode;
    if (!answersWithout(call.body, kind)) continue;
    const usedAt = Math.max(
      depth,
      stack.findLastIndex((each, index) => index <= at && !isPassedOn(each)),
    );
    if (stack[usedAt]?.result !== 'dropped') return { call, usedAt };
  }
  return null;
}
