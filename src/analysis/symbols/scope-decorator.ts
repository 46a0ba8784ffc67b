import type { DecoratorFact } from '../../ir/facts.js';

/** Whether a decorator has the form of the generated `@WithOutbox`, which changes neither arguments, result nor metadata. */
export function isScopeDecorator({ name, args: [options] }: DecoratorFact): boolean {
  return (
    name === 'WithOutbox' && options?.kind === 'object' && options.properties.some((each) => each.name === 'stage')
  );
}
