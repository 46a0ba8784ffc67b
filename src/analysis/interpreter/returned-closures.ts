import { oncePerObject } from '../../core/memo.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { allSteps } from '../../ir/visit.js';

/** Returns the ids of the closures that a function returns, which run later: `return { place, cancel }`, `return async (id) => …`. */
export const returnedClosures = oncePerObject(closuresIn);

function closuresIn({ body }: FunctionFact): ReadonlySet<number> {
  const steps = allSteps(body);
  const found = new Set<number>();
  const names = new Set<string>();
  const add = (e: Expression): void => {
    if (e.kind === 'function') found.add(e.id);
    else if (e.kind === 'object') for (const { value } of e.properties) add(value);
    else if (e.kind === 'array') e.items.forEach(add);
    else if (e.kind === 'cast' || e.kind === 'spread') add(e.of);
    else if (e.kind === 'call' && e.callee.kind === 'member' && e.callee.name === 'freeze') e.args.forEach(add);
    else if (e.kind === 'name' && !names.has(e.name)) {
      names.add(e.name);
      for (const step of steps)
        if (
          step.kind === 'declare' &&
          step.value !== null &&
          step.binding.kind === 'name' &&
          step.binding.name === e.name
        )
          add(step.value);
    }
  };
  for (const step of steps) if (step.kind === 'return' && step.value !== null) add(step.value);
  return found;
}
