/**
 * Drafts the patch that an owner can make by hand. It is the explicit form without routes and captures, which completion
 * adds, and with the work between the write and the publish left in its place:
 *
 *   const event = outboxEvent([]);
 *   try {
 *     await transaction(db, async (tx) => { … await event.store(tx, () => publish(order)); });
 *     await cache.drop(key);
 *     await event.send();
 *   } finally {
 *     await event.discard();
 *   }
 */
import type { Edit } from '../../../../core/edit.js';
import type { Finding } from '../../../../core/finding.js';
import type { Span } from '../../../../core/place.js';
import type { FunctionNode } from '../../../../editing/ast.js';
import { freeName, takenNames } from '../../../../editing/scope.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { isJavaScript } from '../../../engine/languages.js';
import { findRefusal, refuse } from '../../../engine/refusal.js';
import { toChanges } from '../../../engine/verification.js';
import { planSends } from '../../sending/deferral.js';
import { describeLostNotice } from '../../sending/failure-notices.js';
import { findPublisher } from '../../sending/publishers.js';
import type { Send } from '../../sending/sends.js';
import { passesThrough } from '../../reading/calls/repeated-calls.js';
import { Code } from '../../reading/code/code.js';
import { fileOf, isInFailurePath, isUnder, rangeOf, type TraceStep } from '../../reading/code/steps.js';
import { cannotFollow } from '../../reading/trace/branches.js';
import { indexOf } from '../../reading/trace/step-index.js';
import { isSendOf, traceHandler } from '../dual-publish.js';
import { renderResultType, writeSite } from '../event.js';
import { placeSite, type Placement } from '../placement.js';
import { listSites, type FormState, type Site } from '../sites.js';
import { addDiscards } from './discard.js';

/** Returns edits that replace whole files. Throws the refusal that says why there is no such patch. */
export function draftPatch(findings: HandlerFindings, given: CodemodContext, fn: FunctionNode): readonly Edit[] {
  // With this form, a test that compares arguments is no reason to refuse.
  const context: CodemodContext = { ...given, form: 'explicit' };
  const storedCalls = findings.flatMap((finding) => findOuterPublisher(new Code(context, true), finding) ?? []);
  const state = { ...traceHandler(new Code({ ...context, storedCalls }, true), fn, findings), isByHand: true } as const;
  const sends = planSends(state, false, false).filter(
    (send) => findings.some((finding) => isSendOf(finding, send)) && !reportsFailure(state, send),
  );
  const sites = listSites(state, sends).map((site) => ({ ...site, ...placeSite(state, site) }));
  if (sites.length === 0) refuse('nothing-to-protect', 'No publish is seen to follow an awaited write of its ORM.');
  const taken = new Set(takenNames(fn));
  const withWork: string[] = [];
  for (const site of sites) {
    const name = freeName(['event', 'storedEvent'], taken);
    taken.add(name);
    state.edits.need(site.start, 'outboxEvent', 'outbox-event');
    const options = site.around === null ? '' : ', { inTransaction: true }';
    writeSite(state, site, name, `outboxEvent${renderTypeArgument(state, site)}([]${options})`);
    if (site.around === null && hasWorkBeforeSend(state, site)) withWork.push(name);
  }
  const [reason] = state.verdict.reasons;
  if (reason !== undefined) refuse('name-taken', reason.message);
  const own = state.edits.finish().filter(({ file }) => !state.code.isGenerated(file));
  return toChanges(context.workspace, own).map(({ file, before, after }) => ({
    file,
    start: 0,
    end: before?.length ?? 0,
    text:
      file === fileOf(fn) ? addDiscards(file, after ?? '', withWork, state.edits.set.open(file).style) : (after ?? ''),
  }));
}

/** The draft moves the handler's own call, whatever that does inside. Completion decides whether it is a stored call. */
function findOuterPublisher(code: Code, { publish, writes }: Finding): Span | undefined {
  const calls = publish.path.flatMap(({ span }) => code.callAt(span) ?? []);
  const call = calls.find(
    (each) => !writes.every((write) => passesThrough(write, each)) && findPublisher(code, each) !== null,
  );
  return call && rangeOf(call);
}

/** True for a publish before a rollback, or in a `catch` or a `finally` that has made no write. It stays as it is. */
function reportsFailure({ code, steps }: FormState, send: Send): boolean {
  const { step } = send;
  if (describeLostNotice({ code, steps }, send) !== null) return true;
  return isInFailurePath(step) && !indexOf(steps).writes.before(step).some(isInFailurePath);
}

function renderTypeArgument(state: FormState, { publications, start }: Placement): string {
  const read = publications.find(({ isRead }) => isRead);
  if (read === undefined || isJavaScript(fileOf(start))) return '';
  return findRefusal(() => renderResultType(state, read)) === null ? `<${renderResultType(state, read)}>` : '<any>';
}

function hasWorkBeforeSend({ steps }: FormState, { writes, sends, frame, publications }: Site & Placement): boolean {
  const { positionOf } = indexOf(steps);
  const [{ step: send }] = sends;
  const isMoved = (step: TraceStep): boolean =>
    publications.some(({ statement }) => isUnder(step, { frame, node: statement }));
  const isWork = (step: TraceStep): boolean =>
    step.kind === 'query' ? step.action === 'read' || step.action === 'write' : step.kind !== 'await';
  return steps
    .slice(Math.max(...writes.map(positionOf)) + 1, positionOf(send))
    .some((step) => isWork(step) && !isMoved(step) && !isInFailurePath(step) && !cannotFollow(step, send));
}
