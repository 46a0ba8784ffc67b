import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts, FunctionFact } from '../../ir/facts.js';
import { allSteps, boundNames, visitSteps } from '../../ir/visit.js';

/** Returns the variables that closures assign: `let found; walk((name) => { found = name; })`. Only the closure's caller knows whether and when it runs. */
export const setByClosures = oncePerObject(
  (facts: FileFacts): ReadonlySet<string> =>
    new Set(facts.functions.flatMap((fact) => (fact.parent === null ? [] : setOutside(fact)))),
);

/** Returns the variables that a function assigns but does not declare. */
function setOutside({ parameters, body }: FunctionFact): readonly string[] {
  const set: string[] = [];
  visitSteps(body, (e) => {
    if (e.kind === 'assign') set.push(...namesIn(e.target));
  });
  if (set.length === 0) return set;
  const own = new Set(
    [
      ...parameters.map(({ binding }) => binding),
      ...allSteps(body).flatMap((step) => (step.kind === 'declare' ? step.binding : [])),
    ].flatMap(boundNames),
  );
  return set.filter((name) => !own.has(name));
}

function namesIn(target: Expression): readonly string[] {
  if (target.kind === 'name') return [target.name];
  return target.kind === 'array'
    ? target.items.flatMap(namesIn)
    : target.kind === 'object'
      ? target.properties.flatMap(({ value }) => namesIn(value))
      : [];
}
