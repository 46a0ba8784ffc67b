/** Works out what a quiet scope around one span would do, without editing anything. */
import { transactionsOf, type Finding, type Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isAsync, type FunctionNode } from '../../../editing/ast.js';
import { Verdict } from '../../engine/verdict.js';
import { ScopeEdits, type ScopeState } from '../captured/scope-edits.js';
import { checkMovable } from '../captured/wrap.js';
import type { Code } from '../trace/code.js';
import { anchorsOf, findSpan, findSpanInTransaction, openersOf, type StatementSpan } from '../trace/span.js';
import { findExpressionSpan, toSyncSpan, traceSpan, type ExpressionSpan } from '../trace/sync-span.js';
import { rangeOf, type ExternalStep } from '../trace/trace.js';
import { Tracer } from '../trace/tracer.js';
import { planCommits, type Commits } from './commits.js';
import { findMovableNotice } from './moves.js';
import { findObstacle } from './obstacles.js';
import { withSharedState } from './outside.js';
import { findCoverage, type Coverage } from './protection.js';
import { planSends } from './deferral.js';
import type { Send } from './sends.js';

export interface Draft {
  /** Its verdict and its edits are scratch copies. */
  readonly state: ScopeState;
  readonly span: StatementSpan | ExpressionSpan;
  /** What the tracer could not follow. */
  readonly traced: Verdict;
  readonly sends: readonly Send[];
  readonly commits: Commits;
  readonly coverage: Coverage;
  /** A transaction that the span does not open may be open at its publishes. */
  readonly isInOuterTransaction: boolean;
  /** A call that follows the commit, in its old order with the sends. */
  readonly notice: ExternalStep | null;
  /** Why the scope cannot hold these writes, or null. */
  readonly obstacle: string | null;
}

/** `findings` list only the writes that the scope is to hold. Returns null if they are not statements of one function. */
export function draftScope(code: Code, fn: FunctionNode, findings: readonly [Finding, ...Finding[]]): Draft | null {
  const span = spanOf(code, fn, findings);
  if (span === null) return null;
  const { answers } = code.context;
  const [traced, verdict, moved] = [new Verdict(answers), new Verdict(answers), new Verdict(answers)];
  const steps = traceSpan(() => new Tracer(code, findings, traced), span);
  const edits = new ScopeEdits(code, verdict, true);
  const base = {
    code,
    subject: findings[0].handler,
    findings,
    host: fn,
    kind: 'handler',
    span,
    verdict,
    edits,
  } as const;
  const state = { ...base, steps: withSharedState({ ...base, steps }) };
  const isOuter = (write: Write): boolean =>
    write.order !== 'committed' &&
    transactionsOf(write).some(
      (site) => site !== null && !span.statements.some((each) => isWithin(site.span, rangeOf(each))),
    );
  const isInOuterTransaction = findings.some(({ writes }) => writes.some(isOuter));
  const hasWrites = findings.some(({ writes }) => writes.length > 0);
  const together = planSends(state, isInOuterTransaction, true);
  // A call before which no commit fits would overtake a deferred send.
  const isOvertaken =
    together.some(({ isDeferred }) => isDeferred) && planCommits(state, together, false, true).stuck.length > 0;
  const sends = isOvertaken ? planSends(state, isInOuterTransaction, false) : together;
  if ('list' in span) checkMovable(span, moved);
  const planFor = (own: ScopeState, notice: ExternalStep | null): Draft => {
    const commits = planCommits(own, sends, hasWrites);
    const obstacle = hasWrites ? findObstacle(own, traced, commits, moved) : null;
    const coverage = findCoverage(own, sends, commits);
    return { state: own, span, traced, sends, commits, coverage, isInOuterTransaction, notice, obstacle };
  };
  const draft = planFor(state, null);
  const notice = findMovableNotice(state, sends, draft.coverage.gaps);
  return notice === null ? draft : planFor({ ...state, steps: state.steps.filter((step) => step !== notice) }, notice);
}

/** Inside a transaction of the code's own, the scope leaves that transaction as it is. It finds it by a write before the publish. */
function spanOf(code: Code, fn: FunctionNode, findings: readonly Finding[]): StatementSpan | ExpressionSpan | null {
  const isOpen = ({ order }: Write): boolean => order === 'pending' || order === 'after';
  const inner = findings.every(({ writes }) => writes.some(({ order }) => order === 'pending') && writes.every(isOpen))
    ? findSpanInTransaction(code, fn, findings)
    : null;
  const opensInside = findings.some(({ writes }) =>
    writes.some(
      ({ transaction }) =>
        transaction !== null && inner?.statements.some((each) => isWithin(transaction.span, rangeOf(each))),
    ),
  );
  if (inner !== null && !opensInside) return inner;
  const anchors = [...anchorsOf(fn, findings), ...openersOf(code, fn, findings)];
  return spanAround(code, fn, anchors);
}

/** A callback that is not async cannot wait for a scope, so the span takes in the call that runs it. */
function spanAround(code: Code, fn: FunctionNode, anchors: readonly ts.Node[]): StatementSpan | ExpressionSpan | null {
  const found = findSpan(code, fn, anchors);
  if (found === null) return findExpressionSpan(fn, anchors);
  const { parent } = found.fn;
  const isCallback = found.fn !== fn && !isAsync(found.fn) && ts.isCallExpression(parent) && !anchors.includes(parent);
  return isCallback && isAsync(fn) ? spanAround(code, fn, [...anchors, parent]) : toSyncSpan(code, found, anchors);
}
