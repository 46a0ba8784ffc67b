// Tells requests, whose reply the caller uses, from commands, whose reply is ignored and which can be lost like an event.
import type { PublishMatcher } from '../../../adapters/adapter.js';
import { applies, type DisabledHeuristics } from '../../../core/heuristic.js';
import type { Expression, Range, Step } from '../../../ir/facts.js';
import { allSteps, expressionsBelow, visitExpression, visitSteps } from '../../../ir/visit.js';
import type { CallNode, PublishEffect } from '../../domain/effects.js';
import { READ_ONLY_REQUEST } from '../../heuristics/buses.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';

/** Whether the name of a request says that it changes nothing: `user.find`, `validate_token`, `checkConnection`. */
export function isReadOnlyRequest(destination: string | null, disabled: DisabledHeuristics): boolean {
  return (
    destination !== null &&
    applies(READ_ONLY_REQUEST, destination.replace(/([a-z\d])([A-Z])/g, '$1-$2').toLowerCase(), disabled)
  );
}

const readOnly = new WeakMap<PublishEffect, PublishEffect>();
const commands = new WeakMap<PublishEffect, PublishEffect>();
const unsent = new WeakMap<PublishEffect, PublishEffect>();

/** Reclassifies a request whose reply the callers on this stack discard: it is a command, unless it only reads or is never sent. */
export function classifyByReplyUse(
  effect: PublishEffect,
  stack: readonly CallNode[],
  disabled: DisabledHeuristics,
): PublishEffect {
  if (effect.givesReply !== true || !effect.isRequest) return effect;
  const last = stack.findLastIndex(({ result }) => result !== 'returned');
  if (stack[last]?.result !== 'dropped') return effect;
  // A cold observable sends nothing unless a caller subscribes to it (`isTaken`).
  if (effect.isCold === true && !stack.slice(last).some(({ isTaken }) => isTaken === true))
    return memoizedCopy(unsent, effect, { isUnsent: true });
  return isReadOnlyRequest(effect.destination, disabled)
    ? memoizedCopy(readOnly, effect, { heuristic: READ_ONLY_REQUEST.id })
    : memoizedCopy(commands, effect, { isRequest: false, isCommand: true });
}

const answered = new WeakMap<PublishEffect, PublishEffect>();

/** Reclassifies a command as a request. Used where its failure changes what the code does, so its reply matters. */
export function asRequest(effect: PublishEffect): PublishEffect {
  return effect.isCommand ? memoizedCopy(answered, effect, { isRequest: true, isCommand: false }) : effect;
}

/** Returns a memoized copy of the effect with the change applied, since the search for paths visits an effect many times. */
function memoizedCopy(
  changed: WeakMap<PublishEffect, PublishEffect>,
  effect: PublishEffect,
  change: Partial<PublishEffect>,
): PublishEffect {
  const result = changed.get(effect) ?? { ...effect, ...change };
  changed.set(effect, result);
  return result;
}

/** Whether the enclosing function uses the call's outcome, through a method that the adapter lists in `answeredBy`: `job.waitUntilFinished()`. */
export function usesOutcome(
  { program }: InterpreterState,
  { file }: Frame,
  { answeredBy }: PublishMatcher,
  { fact }: Call,
): boolean {
  if (answeredBy === undefined) return false;
  const containsCall = ({ start, end }: Range): boolean => start <= fact.start && end >= fact.end;
  const body = program.facts(file).functions.findLast(containsCall)?.body ?? [];
  const names = allSteps(body).flatMap((step) =>
    step.kind === 'declare' && step.binding.kind === 'name' && step.value !== null && containsCall(step.value)
      ? [step.binding.name]
      : [],
  );
  const isCallResult = (e: Expression): boolean => (e.kind === 'name' ? names.includes(e.name) : containsCall(e));
  return expressionsBelow(body).some(
    (e) =>
      e.kind === 'call' &&
      !e.discarded &&
      e.callee.kind === 'member' &&
      answeredBy.includes(e.callee.name) &&
      isCallResult(e.callee.object),
  );
}

/** Whether a function makes an id, sends it, and keeps a promise's `resolve` under it for the reply: `waiting.set(id, resolve)`. */
export function registersReply({ program }: InterpreterState, { file }: Frame, { fact }: Call): boolean {
  const { functions } = program.facts(file);
  const around = functions.filter(({ start, end }) => start <= fact.start && end >= fact.end);
  const own = around.at(-1);
  if (own === undefined) return false;
  const keys = functions
    .filter(({ start, end }) => start >= own.start && end <= own.end)
    .flatMap(({ body }) => expressionsBelow(body).flatMap((e) => findReplyKey(e) ?? []));
  if (keys.length === 0) return false;
  const variables = new Map<string, Expression>();
  for (const step of around.flatMap(({ body }) => allSteps(body)))
    if (step.kind === 'declare' && step.binding.kind === 'name' && step.value !== null)
      variables.set(step.binding.name, step.value);
  const sent = new Set(fact.args);
  for (const value of sent)
    visitExpression(value, (e) => {
      if (e.kind === 'name') sent.add(variables.get(e.name) ?? value);
    });
  // Unlike a counter, an id that is read from somewhere is that of a row, whose event others may need too.
  const isMade = (id: Expression): boolean =>
    id.kind === 'member' ? id.object.kind === 'this' : !['await', 'index', 'name'].includes(id.kind);
  return keys.flatMap((key) => variables.get(key) ?? []).some((id) => sent.has(id) && isMade(id));
}

/** Returns `id` for `table.set(id, resolve)` and `table[id] = { resolve }`. */
function findReplyKey(e: Expression): string | null {
  let entry: readonly Expression[] = [];
  if (e.kind === 'call' && e.callee.kind === 'member' && e.callee.name === 'set') entry = e.args;
  if (e.kind === 'assign' && e.target.kind === 'index') entry = [e.target.index, e.value];
  const [key, value] = entry;
  if (key?.kind !== 'name' || value === undefined) return null;
  const names: string[] = [];
  visitExpression(value, (each) => {
    if (each.kind === 'name' || each.kind === 'member') names.push(each.name);
  });
  return names.includes('resolve') ? key.name : null;
}

/** Whether an enclosing function returns a promise of the reply, which its callers may use or discard: `return new Promise((resolve) => waiting.set(id, resolve))`. */
export function returnsReplyPromise({ program }: InterpreterState, { file }: Frame, { fact }: Call): boolean {
  const { functions } = program.facts(file);
  const isWithin = (inner: Range, outer: Range): boolean => inner.start >= outer.start && inner.end <= outer.end;
  const usesWithin = (range: Range, name: string): number => {
    let uses = 0;
    // A bare `resolve()` passes no answer, so its -1 cancels the +1 of its name.
    for (const { body } of functions.filter((fn) => isWithin(fn, range))) {
      visitSteps(body, (e) => {
        uses +=
          e.kind === 'name' && e.name === name
            ? 1
            : e.kind === 'call' && e.args.length === 0 && e.callee.kind === 'name' && e.callee.name === name
              ? -1
              : 0;
      });
    }
    return uses;
  };
  const isAnswer = (e: Expression): boolean => {
    const executor =
      e.kind === 'new' && e.callee.kind === 'name' && e.callee.name === 'Promise' ? e.args[0] : undefined;
    const resolve =
      executor?.kind === 'function' ? program.functionFact(file, executor.id).parameters[0]?.binding : undefined;
    return resolve?.kind === 'name' && usesWithin(e, resolve.name) > 0;
  };
  return functions.some(({ body, ...range }) => isWithin(fact, range) && returnedBy(body).some(isAnswer));
}

/** Returns the expressions that a body returns, with a returned variable replaced by its initializer. */
function returnedBy(body: readonly Step[]): readonly Expression[] {
  const steps = allSteps(body);
  return steps.flatMap((step) => {
    const value =
      step.kind === 'return' && step.value?.kind === 'await'
        ? step.value.of
        : step.kind === 'return'
          ? step.value
          : null;
    if (value?.kind !== 'name') return value === null ? [] : [value];
    return steps.flatMap((each) =>
      each.kind === 'declare' && each.binding.kind === 'name' && each.binding.name === value.name && each.value !== null
        ? [each.value]
        : [],
    );
  });
}
