import { outsideClients, type OutsideEffect } from '../../adapters/outside-effects.js';
import type { ResolvedCall } from '../../core/finding.js';
import type { CallFact, Expression } from '../../ir/facts.js';
import type { InterpreterState } from '../interpreter/state.js';
import { listExpressionsIn } from './site.js';

/** How many calls of the project may lie before the client's. */
const MAX_DEPTH = 4;

/** Returns what a call does through known clients outside the process, itself or in the project's functions that it runs. */
export function listOutsideEffects(state: InterpreterState, call: CallFact): readonly OutsideEffect[] {
  const found: OutsideEffect[] = [];
  const seen = new Set<CallFact>();
  let level: readonly Expression[] = [call];
  for (let depth = 0; depth <= MAX_DEPTH; depth += 1) {
    const below: (readonly Expression[])[] = [];
    for (const fact of level) {
      if (fact.kind !== 'call' || seen.has(fact)) continue;
      seen.add(fact);
      const callee = state.calls.get(fact)?.callee;
      if (callee?.kind === 'project')
        below.push(...callee.functions.map(({ span }) => listExpressionsIn(state.program, span)));
      const effect = callee === undefined || callee.kind === 'project' ? null : findEffect(fact, callee);
      if (effect !== null) found.push(effect);
    }
    level = below.flat();
  }
  return found;
}

function findEffect(
  call: CallFact,
  callee: Exclude<ResolvedCall['callee'], { kind: 'project' }>,
): OutsideEffect | null {
  const name = call.callee.kind === 'member' || call.callee.kind === 'name' ? call.callee.name : '';
  const module = callee.kind === 'external' ? callee.module : (callee.package ?? (name === 'fetch' ? name : ''));
  const client = outsideClients.find(({ packages }) => packages.test(module));
  const [, effect = null] = client?.methods.find(([pattern]) => pattern.test(name)) ?? [];
  // Without a method of its own, `fetch(url)` or `axios(url)` is a GET.
  return effect === 'http' && call.callee.kind === 'name' && !namesMethod(call) ? 'http-get' : effect;
}

function namesMethod({ args }: CallFact): boolean {
  return args.some(
    (arg) =>
      arg.kind === 'object' &&
      arg.properties.some(
        ({ name, value }) => name === 'method' && value.kind === 'string' && value.value.toUpperCase() !== 'GET',
      ),
  );
}
