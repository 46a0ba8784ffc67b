/** Finds why a quiet scope cannot hold the writes of a span. It then begins later, and those writes commit as they did. */
import { Verdict } from '../../engine/verdict.js';
import { findEffectsOfHooks } from '../rules/hooks.js';
import { checkCollections } from '../rules/mongodb-rules.js';
import type { PlanState } from '../rules/plan-state.js';
import { checkSharedConnection } from '../rules/query-rules.js';
import { withPoolLibrary } from '../rules/service-rules.js';
import { indexOf } from '../trace/step-index.js';
import { describe, type Step } from '../trace/trace.js';
import type { Commits } from './commits.js';
import { mayPrecede } from './order.js';

/** Returns the first obstacle as a sentence, or null. `traced` has what the tracer could not follow, and `moved` what cannot move into a callback. */
export function findObstacle(
  state: PlanState,
  traced: Verdict,
  { stuck, writes }: Commits,
  moved: Verdict,
): string | null {
  const { externals, publishes, writes: all } = indexOf(state.steps);
  const verdict = new Verdict({});
  checkSharedConnection({ ...state, verdict });
  if (state.code.context.service.database === 'mongodb') checkCollections({ ...state, verdict });
  const [stated] = [traced, verdict].flatMap(({ reasons, questions }) => [
    ...reasons.map(({ message }) => message),
    ...questions.map(({ text }) => text),
  ]);
  const refusal = moved.reasons[0]?.message ?? stated;
  if (refusal !== undefined) return firstSentenceOf(refusal);
  // The code's own transaction is as open as it was.
  if (state.span.isInTransaction === true) return null;
  const leadsToSend = (step: Step): boolean => publishes.all.some((publish) => mayPrecede(state.steps, step, publish));
  const background = externals.all.find((step) => step.role === 'background' && leadsToSend(step));
  const loose = background ?? (writes.some(leadsToSend) ? undefined : all.all.find(leadsToSend));
  if (loose !== undefined) return `Nothing waits for ${describe(loose.node)}.`;
  const [hook] = findEffectsOfHooks(withPoolLibrary(state), writes);
  if (hook !== undefined) return `The write may run a hook, and others can observe ${describe(hook)}.`;
  const [barrier] = stuck;
  return barrier === undefined
    ? null
    : `No commit fits between the write and ${describe(barrier.node)}, which others can observe.`;
}

/** The rest of a refusal is advice that does not apply. */
function firstSentenceOf(text: string): string {
  return /^(?:'[^]*?' \([^()]+:\d+\)|[^])*?[.?](?= [A-Z]|$)/.exec(text)?.[0] ?? text;
}
