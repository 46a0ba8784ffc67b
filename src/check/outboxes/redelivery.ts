import type { CallFact, Step } from '../../ir/facts.js';
import { allSteps, expressionsBelow, visitSteps } from '../../ir/visit.js';
import type { Statement } from './statement.js';
import type { Unit, Units } from './units.js';

/** What becomes of an error that is thrown somewhere: `kept` by a `catch`, handed `back` to the broker by one, or let `out` of the function. */
export type Fate = 'kept' | 'back' | 'out';

/** The fate of an error at a place of a function. A `catch` that only throws again keeps nothing. */
export function fateIn(unit: Unit, position: number, units: Units): Fate {
  const around = units
    .bodiesOf(unit)
    .flatMap(allSteps)
    .filter((step) => step.kind === 'try')
    .filter(({ block }) => holds(block, position));
  const handlers = around.flatMap(({ handler }) => (handler === null ? [] : [handler]));
  if (handlers.some((handler) => !givesUp(handler))) return 'kept';
  return handlers.some(requeues) ? 'back' : 'out';
}

/** The fate of an error that a statement throws, in all the functions that run it. */
export function fateOf(statement: Statement, units: Units): Fate {
  const fates = units.around(statement).flatMap((unit) => {
    const places =
      unit === units.of(statement)
        ? [statement.at.start]
        : unit.calls.filter((call) => units.runs(call, statement)).map(({ span }) => span.start);
    return places.map((place) => fateIn(unit, place, units));
  });
  return (['kept', 'back'] as const).find((fate) => fates.includes(fate)) ?? 'out';
}

export function holds(steps: readonly Step[], position: number): boolean {
  return expressionsBelow(steps).some((e) => e.start <= position && e.end >= position);
}

/** Whether a `catch` does not look at the error, and throws it on or has the message delivered again. */
function givesUp(handler: readonly Step[]): boolean {
  const steps = allSteps(handler);
  let isAsked = steps.some(({ kind }) => kind === 'if' || kind === 'switch');
  visitSteps(handler, (e) => {
    isAsked ||= e.kind === 'choice';
  });
  return !isAsked && (handler.some(({ kind }) => kind === 'throw') || requeues(handler));
}

function requeues(handler: readonly Step[]): boolean {
  return expressionsBelow(handler).some((e) => e.kind === 'call' && isRequeue(e));
}

/** `nack(message)`, `nack(message, false, true)`, `reject(message)` of AMQP: the message comes again unless the last argument says no. */
function isRequeue({ callee, args }: CallFact): boolean {
  const name = callee.kind === 'member' ? callee.name : '';
  if (name !== 'nack' && name !== 'reject') return false;
  const asked = args[name === 'nack' ? 2 : 1];
  return args.length > 0 && !(asked?.kind === 'boolean' && !asked.value);
}
