import type { Node } from '../../domain/effects.js';
import { alternatives, type Value } from '../../domain/values.js';

type Scope = Extract<Node, { kind: 'scope' }>;

/** Non-default propagation modes, by their Spring names (`NOT_SUPPORTED`, `NotSupported`), lowercased and without `_`. */
const propagations: Readonly<Record<string, 'joins' | 'none' | 'own'>> = {
  supports: 'joins',
  notsupported: 'none',
  never: 'none',
  requiresnew: 'own',
};

/** Applies `@Transactional({ propagation })` to a transaction node: returns the node, its bare body, or its body outside any transaction. */
export function withPropagation(scope: Scope, args: readonly Value[]): readonly Node[] {
  const candidates = args
    .flatMap(alternatives)
    .flatMap((value) => (value.kind === 'object' ? alternatives(value.fields.get('propagation') ?? value) : [value]));
  const names = candidates.map((value) =>
    value.kind === 'string' ? value.value : value.kind === 'symbol' ? value.name : '',
  );
  const propagation = names
    .map(
      (name) =>
        propagations[
          name
            .slice(name.lastIndexOf('.') + 1)
            .replaceAll('_', '')
            .toLowerCase()
        ],
    )
    .find((found) => found !== undefined);
  switch (propagation) {
    case 'joins':
      return scope.body;
    case 'none':
      return [{ kind: 'outside', body: scope.body }];
    case 'own':
      return [{ ...scope, isOwn: true }];
    case undefined:
      return [scope];
  }
}
