import { findImpliedStage } from '../../core/scope-names.js';
import type { DecoratorFact } from '../../ir/facts.js';

/** Whether a decorator has the form of the generated `@DualPublish` or `@WithOutbox`, which changes neither arguments, result nor metadata. */
export function isScopeDecorator({ name, args: [options] }: DecoratorFact): boolean {
  if (findImpliedStage(name) !== null) return options?.kind === 'function';
  return (
    name === 'WithOutbox' && options?.kind === 'object' && options.properties.some((each) => each.name === 'stage')
  );
}
