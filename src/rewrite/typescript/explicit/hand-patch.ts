/**
 * Completes the explicit form where somebody has written it by hand. The transaction stays as it is; this adds the
 * imports, the captures, the routes and their recovery.
 */
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult, Protection } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import { recordMessage } from '../../../core/rewrite-record.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, type FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { planSends } from '../scope/deferral.js';
import { writeStoredCall } from '../scope/stored-call-edits.js';
import type { Code } from '../reading/code/code.js';
import { isEventCall, listStoredPublishers } from '../reading/code/event-syntax.js';
import { Budget } from '../reading/code/limits.js';
import { describe, fileOf, isStoredCall, rangeOf } from '../reading/code/steps.js';
import { Tracer } from '../reading/trace/tracer.js';
import { hasIdInBody } from '../rules/id-place.js';
import { checkCapturable, checkFound, writeCaptures } from '../writing/capture/publish-rules.js';
import { planEvents } from '../writing/capture/routes.js';
import { bodyIdNotes, finishRewrite, type PlannedEdits } from '../writing/edits/finish.js';
import { ScopeEdits } from '../writing/edits/scope-edits.js';
import { checkPublisher } from './publishers.js';
import type { FormState } from './sites.js';

/** Whether a handler has an `outboxEvent` that stores nothing yet. */
export function needsCompletion(findings: HandlerFindings): boolean {
  return findings.some(({ stage, event }) => stage === 'legacy' && event !== undefined);
}

export function completeHandPatch(code: Code, fn: FunctionNode, findings: HandlerFindings): CodemodResult {
  const verdict = new Verdict(code.context.answers);
  const edits = new ScopeEdits(code, verdict, true);
  const events = callsIn(fn).filter(isEventCall);
  const other = findings.find((finding) => !events.some((event) => isStoredBy(event, finding)));
  if (other !== undefined)
    refuse(
      'publish-not-found',
      `The publish at ${other.publish.file}:${other.publish.line} is not in a 'store' of this handler. Write it as event.store(tx, () => publish(…)).`,
    );
  const shared = { code, subject: findings[0].handler, host: fn, kind: 'handler', verdict, edits } as const;
  const planned = events.map((event) =>
    completeEvent(
      shared,
      event,
      findings.filter((each) => isStoredBy(event, each)),
    ),
  );
  const opening = callsIn(fn).find(({ expression }) => expression.getText() === 'transaction');
  if (opening !== undefined && findVariable(opening, 'transaction') === null)
    edits.need(opening, 'transaction', 'outbox-event');
  const withIdInBody = findings.filter(({ publish }) => hasIdInBody(code.project, publish));
  for (const note of bodyIdNotes(code, withIdInBody)) verdict.notes.add(note);
  const protectionOf = ({ event }: Finding): Protection => event?.protection ?? 'gap';
  const steps = planned.flatMap((each) => each.events).flatMap((each) => each.steps);
  const result = finishRewrite({ code, findings, verdict, edits }, planned, {
    form: 'outbox-event',
    options: [],
    protection: weakestOf(findings.map(protectionOf)) ?? 'gap',
    recordMessages: (findSender) => findings.map((each) => recordMessage(each, protectionOf(each), findSender(steps))),
  });
  if (result.kind !== 'edits' && result.kind !== 'blocked') return result;
  const protections = Object.fromEntries(findings.map((each) => [each.id, protectionOf(each)]));
  return result.kind === 'edits' ? { ...result, protections } : { ...result, protections, snippet: null };
}

function isStoredBy(event: ts.CallExpression, { publish }: Finding): boolean {
  const { span } = publish.path[0] ?? publish;
  return listStoredPublishers(event).some((publisher) => isWithin(span, rangeOf(publisher)));
}

function completeEvent(
  shared: Omit<FormState, 'findings' | 'region' | 'steps' | 'unclear'>,
  event: ts.CallExpression,
  findings: readonly Finding[],
): PlannedEdits {
  const { code, edits, host } = shared;
  const region = { fn: host, statements: [], isReturned: false };
  const traced = listStoredPublishers(event).map((publisher) => {
    const { body = publisher } = publisher;
    const statements = ts.isBlock(body)
      ? body.statements
      : [ts.factory.createExpressionStatement(body as ts.Expression)];
    const frame = { parent: null, site: null, kind: 'root', fn: publisher, statements } as const;
    const tracer = new Tracer(code, findings, new Verdict(code.context.answers)).forDefaultScope(new Budget());
    const state = { ...shared, findings, region, steps: tracer.trace(frame), unclear: tracer.unclear };
    const sends = planSends(state, false, false);
    for (const send of sends) checkPublisher(state, { frame, node: body }, send);
    return { steps: state.steps, sends };
  });
  const sends = traced.flatMap((each) => each.sends);
  const state = { ...shared, findings, region, steps: traced.flatMap(({ steps }) => steps) };
  checkFound(state);
  for (const { step, block } of sends) checkCapturable(state, step, block);
  writeCaptures(state, new Map(sends.map(({ step, block }) => [step, block])));
  for (const send of sends) if (isStoredCall(send.step)) writeStoredCall(state, send);
  const events = planEvents(state, new Map(sends.map(({ step }) => [step, 'awaited'] as const)));
  const names = events.map(({ route }) => route.name).join(', ');
  const [given] = event.arguments;
  if (given === undefined) refuse('no-codemod', `Give ${describe(event)} [] as its routes.`);
  edits.need(event, 'outboxEvent', 'outbox-event');
  const write = (): void =>
    edits.set.replace(fileOf(event), rangeOf(given), events.length === 1 ? names : `[${names}]`);
  return { state, events, write };
}
