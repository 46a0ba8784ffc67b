import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';

/** Throws if `--with` names a part that the service's relay cannot have. */
export function assertParts(
  { name }: ServiceConfig,
  asked: readonly string[] | undefined,
  possible: readonly string[],
): void {
  const unknown = asked?.find((part) => !possible.includes(part));
  if (unknown === undefined) return;
  throw new UsageError(`The relay of '${name}' has no part '${unknown}'.`, {
    code: 'option-not-possible',
    hint: `'--with' takes ${possible.join(', ')}.`,
  });
}
