/**
 * Drafts a scope around a helper that does work which no scope can hold, and then makes the last write:
 *
 *     await reports.insert(visit);  // another database, or a transaction with options
 *     await db.insert(loan);
 *
 * That work commits by itself, as it did. A query on another database counts as an outside call.
 */
import type { Finding, Write } from '../../../core/finding.js';
import { isWithin, type Span } from '../../../core/place.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { findChain, isInvocation } from '../shared/code/chains.js';
import type { Code } from '../shared/code/code.js';
import { isQuery, isUnder, rangeOf, type TraceStep } from '../shared/code/steps.js';
import { isUndoneWith } from '../shared/rules/own-transactions.js';
import { isOtherStore, usesOtherPool } from '../shared/trace/separate-work.js';
import { draftScope, type Draft } from './draft.js';
import { precedes } from './order.js';

/** Returns a draft in place of `blocked` if all such work precedes the last write of each message. Otherwise null. */
export function draftAfterSeparateWork(
  code: Code,
  fn: FunctionNode,
  findings: HandlerFindings,
  blocked: Draft,
): Draft | null {
  const queries = blocked.state.steps.filter(isQuery);
  const elsewhere = queries.filter(({ node }) => {
    const chain = isInvocation(node) ? findChain(code, node) : null;
    return chain !== null && usesOtherPool(code, chain);
  });
  const isSeparate = ({ span, receiver }: Write): boolean =>
    elsewhere.some((step) => runs(step, span)) || isOtherStore(receiver?.module ?? '');
  const separateWrites = findings.flatMap(({ writes }) => writes.filter(isSeparate));
  const hasOptions = blocked.traced.reasons.some((reason) => reason.code === 'transaction-shape');
  if (elsewhere.length + separateWrites.length === 0 && !hasOptions) return null;
  const narrow = (finding: Finding): Finding => ({
    ...finding,
    writes: finding.writes.filter((write) => !isSeparate(write)),
  });
  const [first, ...rest] = findings;
  const draft = draftScope(code, fn, [narrow(first), ...rest.map(narrow)], { isSeparate: true });
  if (draft?.obstacle !== null || draft.isInOuterTransaction) return null;
  if (!draft.coverage.hasLastWrites || draft.coverage.protection === 'gap') return null;
  const spans = [...separateWrites.map(({ span }) => span), ...draft.separateWork.map(rangeOf)];
  return spans.every((span) => precedesLastWrites(draft, span)) ? draft : null;
}

function precedesLastWrites({ state, coverage }: Draft, span: Span): boolean {
  const found = state.steps.filter((step) => runs(step, span));
  const lastWrites = coverage.messages.flatMap((message) => message.lastWrites);
  const isOverAt = (step: TraceStep, write: TraceStep): boolean =>
    precedes(state.steps, step, write) && !isUnder(write, step) && !isUndoneWith(state, step, write);
  return (
    found.length > 0 &&
    lastWrites.length > 0 &&
    found.every((step) => lastWrites.every((write) => isOverAt(step, write)))
  );
}

function runs(step: TraceStep, span: Span): boolean {
  if (step.kind !== 'external' && step.kind !== 'query') return false;
  const nodes = step.kind === 'external' ? (step.parts ?? [step.node]) : [step.node];
  return nodes.some((node) => isWithin(span, rangeOf(node)));
}
