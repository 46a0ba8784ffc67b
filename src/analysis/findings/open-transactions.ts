import type { FunctionRef } from '../../core/finding.js';
import { isWithin } from '../../core/place.js';
import type { FunctionFact } from '../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, type Node, type Transaction } from '../domain/effects.js';
import type { InterpreterState } from '../interpreter/state.js';
import { spanOf } from '../symbols/keys.js';

interface Ran {
  readonly file: string;
  readonly fact: FunctionFact;
  readonly nodes: readonly Node[];
}

const NONE: ReadonlySet<Transaction> = new Set();

/**
 * For what an entry does, the transactions that others have begun: that the function which makes their handle opens, where the entry isn't that function. Whoever comes by such a handle and has not opened it is inside: the handle was hung
 * on the request, or on what goes with it. A connection that is made once and used for everything is no such handle.
 */
export function begunElsewhere(
  state: InterpreterState,
  functions: readonly Ran[],
): (entry: FunctionRef) => ReadonlySet<Transaction> {
  const isSought = [...state.transactions.values()].some(
    ({ site }) => site.style === 'query-runner' && site.span.end > 0,
  );
  if (!isSought) return () => NONE;
  const known = new Map<readonly Node[], ReadonlySet<Transaction>>();
  const begun = new Set<Transaction>();
  for (const { file, fact, nodes } of functions) {
    if (fact.name === 'constructor' || !hasKind(kindsIn(nodes), 'transaction')) continue;
    for (const transaction of openedIn(nodes, known))
      if (isWithin(transaction.site.span, spanOf(file, fact))) begun.add(transaction);
  }
  if (begun.size === 0) return () => NONE;
  return ({ span }) =>
    [...begun].some((transaction) => isWithin(transaction.site.span, span))
      ? new Set([...begun].filter((transaction) => !isWithin(transaction.site.span, span)))
      : begun;
}

function openedIn(
  nodes: readonly Node[],
  known: Map<readonly Node[], ReadonlySet<Transaction>>,
): ReadonlySet<Transaction> {
  if (!hasKind(kindsIn(nodes), 'transaction')) return NONE;
  const before = known.get(nodes);
  if (before !== undefined) return before;
  const opened = new Set<Transaction>();
  known.set(nodes, opened);
  for (const node of nodes) {
    if (node.kind === 'open') opened.add(node.transaction);
    for (const inner of childrenOf(node)) for (const transaction of openedIn(inner, known)) opened.add(transaction);
  }
  return opened;
}
