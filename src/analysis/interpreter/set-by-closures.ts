import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts, FunctionFact } from '../../ir/facts.js';
import { allSteps, boundNames, visitSteps } from '../../ir/visit.js';

/** Returns the variables that closures assign: `let found; walk((name) => { found = name; })`. Only the closure's caller knows whether and when it runs. */
export const setByClosures = oncePerObject(
  (facts: FileFacts): ReadonlySet<string> =>
    new Set(facts.functions.flatMap((fact) => (fact.parent === null ? [] : assignedFreeVariables(fact)))),
);

/** Returns the variables that a function assigns but does not declare. */
function assignedFreeVariables({ parameters, body }: FunctionFact): readonly string[] {
  const assigned: string[] = [];
  visitSteps(body, (e) => {
    if (e.kind === 'assign') assigned.push(...namesIn(e.target));
  });
  if (assigned.length === 0) return assigned;
  const locals = new Set(
    [
      ...parameters.map(({ binding }) => binding),
      ...allSteps(body).flatMap((step) => (step.kind === 'declare' ? step.binding : [])),
    ].flatMap(boundNames),
  );
  return assigned.filter((name) => !locals.has(name));
}

function namesIn(target: Expression): readonly string[] {
  if (target.kind === 'name') return [target.name];
  return target.kind === 'array'
    ? target.items.flatMap(namesIn)
    : target.kind === 'object'
      ? target.properties.flatMap(({ value }) => namesIn(value))
      : [];
}
