/** Reads the calls of `store` and `storeForRelay` that stand in the code. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { argumentsOf, nameOf, type Located } from '../source/nodes.js';
import { findOutboxCalls } from './regions.js';

export function findStores({ file, node }: Located): readonly PhpNode[] {
  return findOutboxCalls({ file, node }, /^store(?:ForRelay)?$/).filter((each) =>
    /outbox\w*$/i.test(sourceOf(file, fieldOf(each, 'object'))),
  );
}

/** Whether the code drops the envelope of a store, so that only the instance leads to its row. */
export function dropsEnvelope({ parent }: PhpNode): boolean {
  return parent?.type === 'expression_statement';
}

/** Whether a store expects a dispatch, and then decides what a failed send leads to. */
export function expectsDispatch({ file, node }: Located): boolean {
  return (
    nameOf(file, node) === 'storeForRelay' ||
    argumentsOf(node).some((each) => /^alsoSends\s*:\s*true$/.test(sourceOf(file, each)))
  );
}
