/** Adds the implicit flushes of a unit-of-work ORM such as MikroORM, where `persist` only stages a change and a flush writes it. */
import type { Flush, TransactionMatcher } from '../../../adapters/adapter.js';
import type { Span } from '../../../core/place.js';
import {
  childrenOf,
  hasKind,
  kindsIn,
  type Node,
  type StagedEffect,
  type TransactionRef,
} from '../../domain/effects.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** Appends the implicit flush, after every return, to a transaction body that reads or stages entities but does not write. */
export function withFinalFlush(
  body: readonly Node[],
  usesEntities: boolean,
  matcher: TransactionMatcher,
  { span, line }: { readonly span: Span; readonly line: number },
): readonly Node[] {
  if (!('flushes' in matcher) || matcher.flushes === undefined || !usesEntities || hasKind(kindsIn(body), 'write'))
    return body;
  return [
    { kind: 'inline', body },
    {
      kind: 'write',
      span,
      line,
      awaited: true,
      ...matcher.flushes,
      target: null,
      receiver: null,
      transaction: { kind: 'ambient' },
      isHandedIn: false,
    },
  ];
}

/** Returns the implicit flush before a commit, if the function has read or staged entities but not written. */
export function flushedAtCommit(
  before: readonly Node[],
  { isTouched }: { readonly isTouched?: boolean },
  { flushes }: { readonly flushes?: Flush },
  at: { readonly span: Span; readonly line: number; readonly transaction: TransactionRef },
): readonly Node[] {
  if (flushes === undefined || isTouched !== true || hasKind(kindsIn(before), 'write')) return [];
  return [{ kind: 'write', ...at, awaited: true, ...flushes, target: null, receiver: null, isHandedIn: false }];
}

/** Appends a possible flush, by an interceptor or the project's bus, to an entry that stages and publishes but never writes. Skipped if the project never flushes. */
export function withPossibleFlush(state: InterpreterState, nodes: readonly Node[]): readonly Node[] {
  const kinds = kindsIn(nodes);
  if (!FLUSHES.some((name) => isCalledAnywhere(state, name))) return nodes;
  const staged =
    hasKind(kinds, 'staged') && hasKind(kinds, 'publish') && !hasKind(kinds, 'write') ? stagedIn(nodes) : null;
  if (staged === null) return nodes;
  return [
    { kind: 'inline', body: nodes },
    {
      ...staged,
      kind: 'write',
      awaited: true,
      operation: 'flush',
      target: null,
      receiver: null,
      transaction: { kind: 'none' },
      isHandedIn: false,
      isPerhaps: true,
    },
  ];
}

/** Calls that write what was staged. */
const FLUSHES = ['.flush', '.persistAndFlush', '.transactional', '.commit'];

function stagedIn(nodes: readonly Node[]): StagedEffect | null {
  for (const node of nodes) {
    if (node.kind === 'staged') return node;
    for (const inner of childrenOf(node)) {
      const found = hasKind(kindsIn(inner), 'staged') ? stagedIn(inner) : null;
      if (found !== null) return found;
    }
  }
  return null;
}
