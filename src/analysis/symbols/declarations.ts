import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts, Step, TypeFact } from '../../ir/facts.js';
import { stepsBelow } from '../../ir/visit.js';

/** What a variable is declared as. */
export interface Declaration {
  readonly type: TypeFact | null;
  readonly value: Expression | null;
}

/** What is declared at the top of a module on a condition: `if (isLive) { module.exports = { … }; }`. */
const stepsInBlocks = oncePerObject((facts: FileFacts): readonly Step[] => {
  const below = (step: Step): readonly Step[] =>
    step.kind === 'if' || step.kind === 'try' || step.kind === 'block'
      ? stepsBelow(step).flatMap((each) => [each, ...below(each)])
      : [];
  return facts.top.flatMap(below).filter(({ kind }) => kind === 'declare');
});

/** The declaration of a variable at the top of a module, also by a pattern, `const { Kafka } = Util`; of `exports.a` also as a property of `module.exports = { a: … }`. What is declared on no condition comes first. */
export function declarationOf(facts: FileFacts, name: string): Declaration | null {
  for (const steps of [facts.top, stepsInBlocks(facts)])
    for (const step of steps) {
      const found = declaredBy(step, name);
      if (found !== null) return found;
    }
  const dot = name.indexOf('.');
  return dot < 0 ? null : propertyOf(declarationOf(facts, name.slice(0, dot)), name.slice(dot + 1));
}

/** All that is declared under a name, where that depends on a condition. */
export function declarationsOf(facts: FileFacts, name: string): readonly Declaration[] {
  return [...facts.top, ...stepsInBlocks(facts)].flatMap((step) => declaredBy(step, name) ?? []);
}

function declaredBy(step: Step, name: string): Declaration | null {
  if (step.kind !== 'declare') return null;
  if (step.binding.kind === 'name') return step.binding.name === name ? step : null;
  const key =
    step.binding.kind === 'object'
      ? step.binding.properties.find(({ binding }) => binding.kind === 'name' && binding.name === name)?.key
      : null;
  return key == null || step.value === null
    ? null
    : {
        type: null,
        value: { kind: 'member', object: step.value, name: key, start: step.value.start, end: step.value.end },
      };
}

function propertyOf(whole: Declaration | null, name: string): Declaration | null {
  const property =
    whole?.value?.kind === 'object' ? whole.value.properties.find((candidate) => candidate.name === name) : undefined;
  return property === undefined ? null : { type: null, value: property.value };
}

/** The modules that a file imports or exports from, as it writes them, each once. */
export const specifiersOf = oncePerObject(({ imports, exports }: FileFacts): readonly string[] =>
  [...new Set([...imports, ...exports].map(({ module }) => module))].filter((module) => module !== null),
);
