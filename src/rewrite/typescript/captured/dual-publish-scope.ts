import { isForOutbox, type Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn } from '../../../editing/ast.js';
import { findCodeFile } from '../../../generate/code/language.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings } from '../../engine/codemod.js';
import { findBareBody, hasOnlyBody } from '../rules/bare-body.js';
import { guarded } from '../../engine/refusal.js';
import { leadsTo } from '../trace/background.js';
import { findTransactionCallers } from '../trace/callers.js';
import { checkCatches } from '../rules/catch-rules.js';
import { Code } from '../trace/code.js';
import { placeExternalCalls } from '../rules/external-places.js';
import { renderOptions, planTransaction, type TransactionNeeds } from './options.js';
import { capturePublishes } from './publish-rules.js';
import { planEvents, type ScopeEvent } from './routes.js';
import { ScopeEdits, type ScopeState } from './scope-edits.js';
import { checkOutbox, checkService } from '../rules/service-rules.js';
import { unseenFieldNotes } from '../rules/unseen-fields.js';
import { renderSnippet } from './snippet.js';
import { anchorsOf, covers, findSpan, findSpanInTransaction, openersOf, type StatementSpan } from '../trace/span.js';
import { findExpressionSpan, toSyncSpan, traceSpan } from '../trace/sync-span.js';
import { describe, fileOf } from '../trace/trace.js';
import { Tracer } from '../trace/tracer.js';
import { Verdict } from '../../engine/verdict.js';
import { checkMovable, wrapSpan } from './wrap.js';
import { withTrailingReturn } from './trailing-return.js';
import { canDecorate, decorate } from './decorate.js';
import { commitEachRound, divideAtLoops } from './round-scopes.js';
import { findUndeferrable, withBackgroundQueries } from '../rules/unawaited-work.js';

/** Puts a `withOutbox` scope around the writes and publishes, enlists the queries and captures the messages. */
export const dualPublishScope = {
  id: 'dual-publish-scope',
  title: 'Capture the messages at run time, in one transaction with the writes',
  plan: (findings, context) => guarded(() => plan(findings, context)),
} as const satisfies HandlerCodemod;

const ALL_OR_NOTHING =
  'The writes and their events now commit together. An error between the first write and the last publish rolls all of them back, and messages are sent only after the commit.';

const TOGETHER = 'The writes and their events now commit together, and messages are sent only after the commit.';

/**
 * A scope goes around the handler's own transaction, which becomes a savepoint. It goes inside one that cannot, such as that of
 * MongoDB, and inside one whose 'catch' has to go on getting the error of the real commit.
 */
function plan(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const code = new Code(context, true);
  const fn = code.functionAt(findings[0].handler.span);
  const inner = fn === null ? null : findSpanInTransaction(code, fn, findings);
  const around = planSpans(code, findings, null);
  if (inner === null || !(isRefused(around) || catchesOwnCommit(inner))) return around;
  const inside = planSpans(code, findings, inner);
  return isRefused(inside) && (!isRefused(around) || context.service.database !== 'mongodb') ? around : inside;
}

function isRefused(result: CodemodResult): boolean {
  return result.kind === 'blocked' && result.reasons.length > 0;
}

function catchesOwnCommit({ fn, statements: [node] }: StatementSpan): boolean {
  const { tryBlock, catchClause } = ts.findAncestor(node.parent, ts.isTryStatement) ?? {};
  if (catchClause === undefined || enclosingFunction(catchClause) !== fn) return false;
  return /\bcommit/i.test(tryBlock?.getText() ?? '') && findIn(catchClause, ts.isThrowStatement) === undefined;
}

/** `inner` is the span to take in place of those around the writes' transactions. */
function planSpans(code: Code, findings: HandlerFindings, inner: StatementSpan | null): CodemodResult {
  const { context } = code;
  const verdict = new Verdict(context.answers);
  const blocked = (): CodemodResult => {
    const { reasons, questions } = verdict;
    return {
      kind: 'blocked',
      reasons,
      questions,
      snippet: reasons.length > 0 ? renderSnippet(findings, context) : null,
    };
  };
  const edits = new ScopeEdits(code, verdict);
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const callers = code.isJoined ? [] : findTransactionCallers(code, findings);
  const hosts =
    callers.length > 0 || fn === null
      ? callers.map((caller) => ({ ...caller, own: findings }))
      : (inner === null ? divideAtLoops(code, fn, findings, verdict) : [findings]).map((own) => ({
          fn,
          anchors: [...anchorsOf(fn, own), ...openersOf(code, fn, own)],
          own,
        }));
  const scopes = hosts.flatMap(({ fn: host, anchors, own }) => {
    const found = inner ?? findSpan(code, host, anchors);
    const span = found === null ? findExpressionSpan(host, anchors) : toSyncSpan(code, found, anchors);
    if (span === null) return [];
    if ('list' in span) checkMovable(span, verdict);
    const kind = callers.length > 0 ? 'caller' : 'handler';
    const trace = (awaited: readonly ts.Node[]): ScopeState => {
      const steps = traceSpan(() => new Tracer(code, own, verdict).waitingFor(awaited), span);
      return { code, subject: handler, findings: own, host, kind, span, steps, verdict, edits };
    };
    const first = trace([]);
    const awaited = findUndeferrable(first);
    const state = awaited.length === 0 ? first : trace(awaited);
    const steps = withBackgroundQueries(state);
    const scope = planScope({ ...state, steps });
    const isDecorated = kind === 'handler' && scope.onError === null && 'list' in span && canDecorate(code, span);
    edits.needFunction(span.fn, isDecorated ? 'WithOutbox' : 'withOutbox');
    edits.loadForLibraries(span.fn, steps);
    for (const event of scope.events) edits.needRoute(span.fn, event);
    return { span, isDecorated, ...scope };
  });
  if (scopes.length === 0 || scopes.length < hosts.length)
    verdict.refuse(
      'publish-not-found',
      `The write and the publish of '${handler.name}' (${handler.file}:${handler.line}) are not statements of one function body. Put them into one async function.`,
    );
  if (
    scopes.some(({ span }, at) =>
      scopes
        .slice(0, at)
        .some(
          (other) =>
            other.span.statements.some((each) => covers(span, each)) ||
            span.statements.some((each) => covers(other.span, each)),
        ),
    )
  )
    verdict.refuse(
      'mixed-transactions',
      `The transactions in which '${handler.name}' is called overlap. Give each a function of its own.`,
    );
  const routes = new Map(
    scopes.flatMap(({ events }) => events.flatMap(({ file }) => (file === null ? [] : [[file.file, file] as const]))),
  );
  if (verdict.reasons.length === 0) checkOutbox(context, verdict);
  if (verdict.reasons.length > 0 || verdict.questions.length > 0) return blocked();
  const { workspace, service } = context;
  if (findCodeFile(workspace, service, 'relay/relay') !== null && routes.size > 0)
    verdict.notes.add("Run 'outboxify relay --write' to add the new route to the relay's whitelist.");
  for (const { span, events, needs, onError, isDecorated } of scopes) {
    const options = renderOptions(events, needs, edits.set.open(fileOf(span.fn)).style, isDecorated);
    if (isDecorated) decorate(edits.set, span.fn, options);
    else
      wrapSpan(
        edits.set,
        'list' in span && onError === null ? withTrailingReturn(span) : span,
        (work) => `withOutbox(${options}, ${work})${onError === null ? '' : `.catch(${onError})`}`,
      );
  }
  return {
    kind: 'edits',
    edits: edits.finish(),
    newFiles: [...routes.values(), ...edits.supportFiles()],
    followUps: [
      inner !== null || scopes.some(({ needs, commitsRounds }) => needs.keeps || commitsRounds)
        ? TOGETHER
        : ALL_OR_NOTHING,
      ...verdict.notes,
      ...unseenFieldNotes(code, findings),
      ...bareBodyNotes(code, findings),
    ],
    answers: verdict.answered,
  };
}

function bareBodyNotes({ project }: Code, findings: HandlerFindings): readonly string[] {
  return findings.flatMap(({ publish }) => {
    const body = hasOnlyBody(publish) ? findBareBody(project, publish) : null;
    return body === null
      ? []
      : `The message ${describe(body)} is not a JSON object, so it carries no event id, and no inbox can drop the relay's copy. Send an object before the relay runs: until then, its gate stays shut for each subscriber that is not marked as idempotent.`;
  });
}

interface PlannedScope {
  readonly events: readonly ScopeEvent[];
  readonly needs: TransactionNeeds;
  readonly commitsRounds: boolean;
  /** The callback that gets an error of the scope. */
  readonly onError: string | null;
}

/** A caller that passes its publish in as a callback would change its stage too, without gates of its own. */
function checkCallers({ code, subject, span, kind, verdict }: ScopeState): void {
  const isInside = ({ handler, publish, writes, stage }: Finding): boolean =>
    stage === 'legacy' &&
    (handler.file !== subject.file || handler.name !== subject.name) &&
    [publish, ...writes].every((effect) => span.statements.some((each) => leadsTo(each, effect)));
  const other =
    kind === 'handler' ? code.context.analysis.result.findings.filter(isForOutbox).find(isInside) : undefined;
  if (other !== undefined)
    verdict.refuse(
      'several-publishes',
      `The scope would also hold the write and the publish of '${other.handler.name}' (${other.handler.file}:${other.handler.line}). Rewrite that handler instead, or move its publish out of the callback.`,
    );
}

function planScope(state: ScopeState): PlannedScope {
  const { modes, deferred } = capturePublishes(state);
  placeExternalCalls(state, deferred);
  const needs = planTransaction(state);
  checkService(state);
  checkCallers(state);
  const events = planEvents(state, modes);
  return { events, needs, onError: checkCatches(state), commitsRounds: commitEachRound(state) };
}
