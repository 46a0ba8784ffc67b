import type { ResolvedCall } from '../../core/finding.js';
import type { Statement } from './statement.js';
import type { Unit, Units } from './units.js';

/** Names under which people hand on what is in a row. Only asked in functions that read an outbox. */
const HANDS_ON = /^(?:publish|emit|produce|dispatch|deliver|broadcast|enqueue|forward|relay|notify|send)(?![a-z])/;

/** The calls of a function that give events away. Those of known buses; where there is none, what is named like it: a client of the project's own. */
export function publishesIn({ calls }: Unit, except: (call: ResolvedCall) => boolean): readonly ResolvedCall[] {
  const others = calls.filter((call) => !except(call));
  const known = others.filter(({ effects }) => effects.publish);
  return known.length > 0 ? known : others.filter((call) => HANDS_ON.test(calledName(call)) && !isOfProcess(call));
}

/** The last name of what is called. */
export function calledName({ callee }: ResolvedCall): string {
  if (callee.kind === 'project') return callee.functions[0]?.name.split('.').at(-1) ?? '';
  return (callee.kind === 'external' ? callee.member : callee.text.split('.').at(-1)) ?? '';
}

/** Answers of HTTP, events of the process, metrics and logs. */
function isOfProcess({ callee }: ResolvedCall): boolean {
  const text =
    callee.kind === 'external' ? `${callee.module}.${callee.type ?? ''}` : callee.kind === 'unknown' ? callee.text : '';
  return (
    (callee.kind === 'unknown' && callee.isOfLanguage === true) ||
    /\b(?:res|response|reply|process|log(?:ger)?|metrics?|span|socket)\b/i.test(text) ||
    /^(?:express|fastify|node:events|events)\b/.test(text)
  );
}

/** The nearest function that runs the statement and gives away what it reads. */
export function relayOf(statement: Statement, units: Units): Unit | null {
  return (
    units
      .around(statement)
      .slice(0, 12)
      .find(
        (unit) =>
          publishesIn(unit, (call) => units.runs(call, statement) && !isContinuation(call, unit, statement)).length > 0,
      ) ?? null
  );
}

/** `findPending().then(publishAll)`: the read is in what the call continues, and that publishes nothing. */
function isContinuation(call: ResolvedCall, { calls }: Unit, { at }: Statement): boolean {
  return (
    call.effects.publish &&
    calls.some(
      ({ span, effects }) =>
        !effects.publish &&
        span !== call.span &&
        span.start === call.span.start &&
        span.end < call.span.end &&
        span.start <= at.start &&
        span.end >= at.start,
    )
  );
}
