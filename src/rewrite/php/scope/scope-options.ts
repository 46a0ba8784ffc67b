/** Reads the options of a scope of one write that stands in the code. */
import type { Protection } from '../../../core/outcome.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { argumentsOf, nameOf, type Located } from '../reading/source/nodes.js';

export interface WrittenOptions {
  readonly stated: Protection;
  readonly isTogether: boolean;
  readonly isInTransaction: boolean;
  readonly holds: boolean;
  /** Whether some message waits for its flush. */
  readonly waitsForFlush: boolean;
  /** The short names of the classes that wait, in lower case. Empty if all or none do. */
  readonly waitingClasses: readonly string[];
  /** Whether it takes over the flush that runs its hook. */
  readonly holdsLastFlush: boolean;
}

/** The parameters of the runtime's two methods, for arguments without a name. */
const PARAMETERS = {
  scope: ['protection', 'together', 'afterFlush', 'inTransaction', 'withdraw', 'hold', 'flush'],
  quiet: ['together', 'afterFlush', 'inTransaction', 'withdraw', 'hold', 'protection', 'recover'],
} as const;

/** Takes the whole call, such as `$this->outbox->scope(…)->dualPublish(…)`. */
export function readScopeOptions({ file, node }: Located): WrittenOptions {
  const opener = fieldOf(node, 'object') ?? node;
  const method = nameOf(file, opener) === 'quiet' ? 'quiet' : 'scope';
  const readValue = (value: PhpNode | undefined): string =>
    value?.type.endsWith('string') === true ? sourceOf(file, value).slice(1, -1) : sourceOf(file, value).toLowerCase();
  const given = new Map(
    argumentsOf(opener).map((argument, index) => {
      const name = fieldOf(argument, 'name');
      return [
        name === undefined ? PARAMETERS[method][index] : sourceOf(file, name),
        readValue(argument.children.at(-1)),
      ];
    }),
  );
  const protection = given.get('protection');
  return {
    stated: protection === 'gap' || protection === 'last-write' ? protection : 'all-writes',
    isTogether: given.get('together') === 'true',
    isInTransaction: given.get('inTransaction') === 'true',
    holds: given.get('hold') !== 'false',
    waitsForFlush: ![undefined, 'false', '[]'].includes(given.get('afterFlush')),
    waitingClasses: given.get('afterFlush')?.match(/\w+(?=::class)/g) ?? [],
    holdsLastFlush: given.get('flush') === 'last',
  };
}
