import type { ProjectFacts } from './facts.js';
import type { NextStep, StepId, Target } from './next.js';

const readsSubscribers: readonly StepId[] = ['plan', 'cut-over', 'relay', 'repeat', 'relay-stable', 'outbox-only'];

/** Repeats `--subscribers` in the commands of a step: without it, they would not see the same gates. */
export function withSubscriberArgs(step: NextStep, { subscriberArgs }: ProjectFacts): NextStep {
  if (!readsSubscribers.includes(step.id)) return step;
  const extend = (target: Target): Target => ({ ...target, args: [...target.args, ...subscriberArgs] });
  const [first, ...rest] = step.targets;
  return { ...step, targets: [extend(first), ...rest.map(extend)] };
}
