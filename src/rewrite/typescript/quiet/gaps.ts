/**
 * Explains the gaps of a scope, for the question that `rewrite` asks about them. A gap is a step between the last write
 * and its publish at which the write has committed already, so that a crash loses the event:
 *
 *   await orders.insert(order);
 *   await payments.charge(order);  // the gap
 *   await queue.add('placed', { id });
 *
 * If a gap only calls unknown libraries, those functions are listed, because the user may declare that they only read.
 */
import { ts } from '../../../core/typescript.js';
import { libraryReadId, type LibraryCall } from '../../engine/questions/protection.js';
import { findChain, isInvocation } from '../shared/trace/queries.js';
import { describe, isQuery, levelsOf, type Level } from '../shared/trace/trace.js';
import { findLibraryCall } from './declared-reads.js';
import type { Draft } from './draft.js';
import { mayTimeOut } from './outside.js';

export interface Gap {
  readonly node: ts.Node;
  /** A sentence that says why a read, a transaction or a send is a gap. Null for an ordinary outside call. */
  readonly cause: string | null;
  /** Empty unless all of its outside calls go to libraries that outboxify does not know. */
  readonly libraryCalls: readonly LibraryCall[];
}

export function explainGaps(draft: Draft, gaps: readonly Level[]): readonly Gap[] {
  return gaps.map((gap) => ({
    node: gap.node,
    cause: explainCause(draft, gap),
    libraryCalls: findUnknownLibraryCalls(draft, gap),
  }));
}

/** Returns the functions that would close all gaps if they only read. Empty if anything else is in the way too. */
export function listLibraryCalls(gaps: readonly Gap[]): readonly LibraryCall[] {
  if (gaps.some(({ libraryCalls }) => libraryCalls.length === 0)) return [];
  const calls = gaps.flatMap(({ libraryCalls }) => libraryCalls);
  return [...new Map(calls.map((call) => [libraryReadId(call), call])).values()];
}

function findUnknownLibraryCalls({ state: { code, steps } }: Draft, gap: Level): readonly LibraryCall[] {
  const step = steps.find((each) => each === gap);
  if (step?.kind !== 'external' || step.role !== 'other') return [];
  const calls = (step.parts ?? [step.node]).map((part) =>
    ts.isCallExpression(part) ? findLibraryCall(code, part) : null,
  );
  if (!calls.every((call) => call !== null)) return [];
  return calls;
}

function explainCause({ sends, state: { code, steps } }: Draft, gap: Level): string | null {
  if (steps.some((step) => step === gap && isQuery(step) && step.action === 'transaction'))
    return `The write has to commit before ${describe(gap.node)}, which begins a transaction of its own.`;
  if (isInvocation(gap.node) && findChain(code, gap.node) !== null && mayTimeOut(code, gap))
    return `The write has to commit before ${describe(gap.node)}, because the client may time that read out, by its own option or the pool's.`;
  const send = sends.find(({ step }) => levelsOf(step).some(({ node }) => node === gap.node));
  if (send === undefined || send.lostWork !== null) return null;
  if (send.isPhantom || send.isInTransaction) {
    const why = send.isPhantom
      ? "the code goes on with the broker's answer or error"
      : 'it precedes every query of the scope';
    return `${describe(gap.node)} has to be sent inside your transaction, as today: ${why}.`;
  }
  return `${describe(gap.node)} has to be sent before the next message is stored, because the code can tell its result or its error.`;
}
