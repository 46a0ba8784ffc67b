import type { NextStep, Target } from '../plan/next.js';
import type { ProjectView, Rewrite } from './session.js';

/** Moves rewrites from a view's steps to its refusals. A view only plans them, so their verification can still fail. */
export function withRefusals(view: ProjectView, refusals: readonly Rewrite[]): ProjectView {
  // Reading `view.refused` plans more rewrites.
  if (refusals.length === 0) return view;
  const refused = [...view.refused];
  const steps: NextStep[] = [];
  for (const step of view.steps) {
    const ready: Target[] = [];
    for (const target of step.targets) {
      const refusal = refusals.find((each) => each.step === step.id && each.target.args.join() === target.args.join());
      if (refusal === undefined) ready.push(target);
      else refused.push({ step: refusal.step, target });
    }
    const [first, ...others] = ready;
    if (first !== undefined) steps.push({ ...step, targets: [first, ...others] });
  }
  return { ...view, steps, refused };
}
