/**
 * Entry point of the explicit form, in which the event moves up to the write:
 *
 *   const placed = outboxEvent(orderPlacedRoute);
 *   const order = await transaction(db, async (tx) => {
 *     const order = await insertOrder(input, tx);
 *     await placed.store(tx, () => publish(order));
 *     return order;
 *   });
 *   await placed.send();
 *
 * It is planned from the same steps as a scope of one write, and shares its captures, routes, stored calls and recovery. The
 * first rule that does not hold throws its refusal.
 */
import { transactionsOf, type Finding } from '../../../core/finding.js';
import type { CodemodResult, Protection } from '../../../core/outcome.js';
import { isSameSpan, isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import { recordMessage, type MessageRecord } from '../../../core/rewrite-record.js';
import { ts } from '../../../core/typescript.js';
import { isInside, type FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { planSends } from '../sending/deferral.js';
import { checkFailureNotices } from '../sending/failure-notices.js';
import { precedes } from '../rules/order.js';
import { followsOneWrite } from '../sending/one-write.js';
import type { Send } from '../sending/sends.js';
import { passesThrough } from '../reading/calls/repeated-calls.js';
import type { Code } from '../reading/code/code.js';
import { Budget } from '../reading/code/limits.js';
import { cite, isQuery, isStoredCall, levelsOf, rangeOf, type Level, type TraceStep } from '../reading/code/steps.js';
import { anchorsOf, openersOf } from '../reading/region/region.js';
import { rootFrame } from '../reading/region/sync-region.js';
import { framesOf, indexOf } from '../reading/trace/step-index.js';
import { Tracer } from '../reading/trace/tracer.js';
import { hasIdInBody, needsIdInBody } from '../rules/id-place.js';
import { checkCollections, checkReplicaSet } from '../rules/mongodb-rules.js';
import { checkDatabase } from '../rules/service-rules.js';
import { checkFound } from '../writing/capture/publish-rules.js';
import { checkCallers } from '../writing/capture/enclosed-handlers.js';
import { bodyIdNotes, finishRewrite, type FindSender } from '../writing/edits/finish.js';
import { ScopeEdits } from '../writing/edits/scope-edits.js';
import { planEvent } from './event.js';
import { placeSite, type Placement } from './placement.js';
import { listSites, type FormState, type Site } from './sites.js';

/** A site with the transaction that stores its messages. */
export interface PlacedSite extends Site, Placement {
  readonly protection: Protection;
}

/** `onPlaced` is told the kind of transaction of the first site. */
export function planOutboxEvents(
  code: Code,
  fn: FunctionNode,
  findings: HandlerFindings,
  onPlaced: (kind: Placement['kind']) => void,
): CodemodResult {
  const state = traceHandler(code, fn, findings);
  const { verdict } = state;
  checkFound(state);
  const [missing] = verdict.reasons;
  if (missing !== undefined) return { kind: 'skip', reason: missing };
  const sends = planSends(state, false, false);
  const isReported = (send: Send): boolean => findings.some((finding) => isSendOf(finding, send));
  checkFailureNotices(state, sends.filter(isReported));
  const announcing = sends.filter((send) => isReported(send) || !followsCallersWrite(state, sends, send));
  const sites = listSites(state, sends.filter(isReported)).map((site): PlacedSite => {
    const isWhole = site.sends.every((send) => followsOneWrite(state, announcing, send)) && coversWrites(state, site);
    return { ...site, ...placeSite(state, site), protection: isWhole ? 'all-writes' : 'last-write' };
  });
  const siteOf = (finding: Finding): PlacedSite => {
    const site = sites.find((each) => each.sends.some((send) => isSendOf(finding, send)));
    const { file, line } = finding.publish;
    if (site !== undefined) return site;
    const write = finding.writes.findLast(({ order }) => order !== 'after');
    if (write === undefined) refuse('nothing-to-protect', `The publish (${file}:${line}) comes before every write.`);
    return refuse(
      'write-in-closure',
      `The write (${write.file}:${write.line}) is not seen in an awaited statement before the publish (${file}:${line}).`,
    );
  };
  const protections = Object.fromEntries(findings.map((finding) => [finding.id, siteOf(finding).protection]));
  onPlaced(siteOf(findings[0]).kind);
  checkService(state, sites);
  const taken = new Set<string>();
  const events = sites.map((site) => planEvent(state, site, taken));
  const withIdInBody = findings.filter(
    ({ publish }) => needsIdInBody(code, findings) || hasIdInBody(code.project, publish),
  );
  for (const note of bodyIdNotes(code, withIdInBody)) verdict.notes.add(note);
  const result = finishRewrite({ ...state, findings }, events, {
    form: 'outbox-event',
    options: events.flatMap(({ options }) => options),
    protection: weakestOf(sites.map(({ protection }) => protection)) ?? 'all-writes',
    recordMessages: (findSender) => findings.map((finding) => record(finding, siteOf(finding), findSender)),
  });
  return result.kind === 'edits' || result.kind === 'blocked' ? { ...result, protections } : result;
}

/** Traces the handler's statements from its first write to its last publish or commit. */
export function traceHandler(code: Code, fn: FunctionNode, findings: HandlerFindings): FormState {
  const [{ handler }] = findings;
  const anchors = [...anchorsOf(fn, findings), ...openersOf(code, fn, findings)];
  const all = fn.body !== undefined && ts.isBlock(fn.body) ? fn.body.statements : [];
  const hasAnchor = (statement: ts.Node): boolean => anchors.some((anchor) => isInside(anchor, statement));
  const commitsLater = findings.some(({ writes }) => writes.some(({ order }) => order !== 'committed'));
  const statements = all.slice(all.findIndex(hasAnchor), commitsLater ? all.length : all.findLastIndex(hasAnchor) + 1);
  if (!all.some(hasAnchor))
    refuse('publish-not-found', `The write and the publish of '${handler.name}' are not statements of its body.`);
  const [traced, verdict] = [new Verdict(code.context.answers), new Verdict(code.context.answers)];
  const tracer = new Tracer(code, findings, traced).forOneWriteScope(new Budget()).followingSessions();
  const steps = tracer.trace(rootFrame(fn, statements));
  const hidden = traced.reasons.find((reason) => traced.hidesWork(reason));
  if (hidden !== undefined) refuse('write-in-closure', hidden.message);
  const opened = [...framesOf(steps)].map((frame) => rangeOf(frame.fn.body ?? frame.fn));
  const isOuter = ({ mayBeUncommitted, writes }: Finding): boolean =>
    mayBeUncommitted === true ||
    writes.flatMap(transactionsOf).some((site) => site !== null && !opened.some((span) => isWithin(site.span, span)));
  if (findings.some(isOuter))
    refuse(
      'transaction-handed-in',
      `'${handler.name}' may run in a transaction of its caller, whose commit 'send' cannot follow.`,
    );
  const region = { fn, statements, isReturned: false };
  const edits = new ScopeEdits(code, verdict, true);
  return {
    code,
    subject: handler,
    findings,
    host: fn,
    kind: 'handler',
    region,
    steps,
    verdict,
    edits,
    unclear: tracer.unclear,
  };
}

export function isSendOf({ publish }: Finding, { step }: Send): boolean {
  const isSameCall =
    isSameSpan(publish.span, rangeOf(step.call)) || (isStoredCall(step) && passesThrough(publish, step.call));
  const [entry = publish] = publish.path;
  return (
    isSameCall &&
    [step.call, ...levelsOf(step).map(({ node }) => node)].some((node) => isWithin(entry.span, rangeOf(node)))
  );
}

/** True if a helper publishes after a write of the handler that has no message yet. The helper's event does not commit with that. */
function followsCallersWrite({ steps }: FormState, sends: readonly Send[], { step }: Send): boolean {
  const callOf = (level: Level): ts.Node | undefined => levelsOf(level).at(-1)?.node;
  const writes = indexOf(steps).writes.all.filter((write) => precedes(steps, write, step));
  const hasMessage = (write: TraceStep): boolean =>
    sends.some(
      (send) =>
        precedes(steps, write, send.step) && (callOf(send.step) === callOf(write) || precedes(steps, send.step, step)),
    );
  return writes.some((write) => callOf(write) === callOf(step)) && !writes.every(hasMessage);
}

/** False if a write of the site's findings has committed before its transaction, or is not a query of the trace. */
function coversWrites({ findings, steps }: FormState, { sends, around }: Site): boolean {
  const queries = steps.filter(isQuery).map(({ node }) => rangeOf(node));
  return findings
    .filter((finding) => sends.some((send) => isSendOf(finding, send)))
    .flatMap(({ writes }) => writes)
    .every(
      ({ span, order }) => queries.some((query) => isWithin(span, query)) && (around === null || order !== 'committed'),
    );
}

/** Checks that the writes which share a transaction with a message go to the database of the outbox. */
function checkService(state: FormState, sites: readonly PlacedSite[]): void {
  const shared = sites.flatMap(({ writes, sends, opener }) => [...writes, opener, ...sends.map(({ step }) => step)]);
  const held = { ...state, steps: state.steps.filter((step) => shared.some((each) => each === step)) };
  checkDatabase(held, { isDefault: sites.every(({ opener }) => opener === null) });
  checkCallers(state);
  if (state.code.context.service.database !== 'mongodb' || sites.every(({ kind }) => kind !== 'new')) return;
  checkCollections(held);
  checkReplicaSet(held);
}

function record(finding: Finding, { protection, sends, writes }: PlacedSite, findSender: FindSender): MessageRecord {
  const steps = sends.filter((send) => isSendOf(finding, send)).map(({ step }) => step);
  const cited = writes.map((write) => ({
    ...cite((levelsOf(write).at(-1) ?? write).node),
    name: cite(write.node).name,
  }));
  return { ...recordMessage(finding, protection, findSender(steps)), writes: cited };
}
