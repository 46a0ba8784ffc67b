import type { PublishMatcher } from '../../../adapters/adapter.js';
import type { Expression, FileFacts, FunctionFact } from '../../../ir/facts.js';
import { allSteps, visitExpression, visitSteps } from '../../../ir/visit.js';
import type { Call } from '../../interpreter/calls.js';

/** Whether a publish that returns no promise is waited for: by a later `await channel.waitForConfirms()`, or by an awaited promise around its callback. */
export function isConfirmed({ functions }: FileFacts, { confirmedBy }: PublishMatcher, call: Call): boolean {
  if (confirmedBy === undefined) return false; // the adapter names no method such as `waitForConfirms`
  const { start, end } = call.fact;
  const hasCallback = call.fact.args.at(-1)?.kind === 'function';
  const confirms = ({ body }: FunctionFact): boolean => {
    let isFound = false;
    visitSteps(body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'member' && e.callee.name === confirmedBy)
        isFound ||= e.awaited && e.start >= end;
    });
    const awaited = expressionsAwaited(body).filter((e) => hasCallback && e.start <= start && e.end >= end);
    for (const each of awaited)
      visitExpression(each, (e) => {
        isFound ||= e.kind === 'new' && e.start <= start && e.end >= end;
      });
    return isFound;
  };
  return functions.some((fact) => fact.start <= start && fact.end >= end && confirms(fact));
}

/** The operands of `await` and `return` in a function body. */
function expressionsAwaited(body: FunctionFact['body']): readonly Expression[] {
  const found = allSteps(body).flatMap((step) => (step.kind === 'return' ? (step.value ?? []) : []));
  visitSteps(body, (e) => {
    if (e.kind === 'await') found.push(e.of);
  });
  return found;
}
