/**
 * Completes the explicit form where somebody has written it by hand. The transaction stays as it is; this checks it, and
 * adds the imports, the captures, the options, the routes and their recovery.
 */
import { describeEventFault } from '../../../../core/event-faults.js';
import type { EventFault, Finding } from '../../../../core/finding.js';
import { note } from '../../../../core/note.js';
import type { CodemodResult, Protection } from '../../../../core/outcome.js';
import { isSameSpan } from '../../../../core/place.js';
import { weakestOf } from '../../../../core/protection.js';
import { recordMessage, type MessageRecord } from '../../../../core/rewrite-record.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, type FunctionNode } from '../../../../editing/ast.js';
import { quoted } from '../../../../editing/style.js';
import type { HandlerFindings } from '../../../engine/codemod.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import { findRefusal, refuse } from '../../../engine/refusal.js';
import { Verdict } from '../../../engine/verdict.js';
import { planSends } from '../../sending/deferral.js';
import { planFailedSends } from '../../sending/failed-sends.js';
import { writeStoredCall } from '../../sending/stored-call-edits.js';
import type { Code } from '../../reading/code/code.js';
import { isUnimportedTransaction, listStoredPublishers } from '../../reading/code/event-syntax.js';
import { Budget } from '../../reading/code/limits.js';
import { cite, describe, fileOf, isStoredCall, levelsOf, rangeOf } from '../../reading/code/steps.js';
import { useOf } from '../../reading/code/uses.js';
import { Tracer } from '../../reading/trace/tracer.js';
import { hasIdInBody } from '../../rules/id-place.js';
import { checkCapturable, checkFound, writeCaptures } from '../../writing/capture/publish-rules.js';
import { planEvents } from '../../writing/capture/routes.js';
import { bodyIdNotes, finishRewrite, type PlannedEdits } from '../../writing/edits/finish.js';
import { ScopeEdits } from '../../writing/edits/scope-edits.js';
import { checkPublisher } from '../publishers.js';
import type { FormState } from '../sites.js';
import { findPatchFaults } from './faults.js';
import { findNeedOfOutcome, listWork } from './send-faults.js';
import { listOptions, listWrittenEvents, type WrittenEvent } from './written-event.js';

type Shared = Omit<FormState, 'findings' | 'region' | 'steps' | 'unclear'>;

/** Completion mends these, or states a lower protection for them. */
const NO_OBSTACLES: readonly EventFault['cause'][] = [
  'no-route',
  'not-captured',
  'publisher-waits',
  'earlier-write',
  'handle-unknown',
];

/** Completion offers a stored call by itself only where it can lend the function to recovery. */
const STORE_CALL =
  "If it may run twice, late and outside the request, store its call: import 'capture' and 'storedCall' from the outbox, write capture(storedCall('announce'), this).announce(id), and offer that object with 'recoverWith'. It must be a property or a module's constant.";

/** Whether a handler has an `outboxEvent` that stores nothing yet. */
export function needsCompletion(findings: HandlerFindings): boolean {
  return findings.some(({ stage, event }) => stage === 'legacy' && event !== undefined);
}

export function completeHandPatch(code: Code, fn: FunctionNode, findings: HandlerFindings): CodemodResult {
  const verdict = new Verdict(code.context.answers);
  const edits = new ScopeEdits(code, verdict, true);
  const events = listWrittenEvents(code, fn, findings);
  for (const event of events) checkEvent(event, verdict);
  if (verdict.reasons.length > 0) return { kind: 'blocked', reasons: verdict.reasons, questions: [], snippet: null };
  const stored = findings.filter((each) => events.some((event) => event.findings.includes(each)));
  const left = findings.filter((each) => !stored.includes(each) && each.stage === 'legacy');
  if (stored.length === 0)
    refuse(
      'publish-not-found',
      `No publish of '${findings[0].handler.name}' is written as event.store(tx, () => publish(…)).`,
    );
  const shared = { code, subject: findings[0].handler, host: fn, kind: 'handler', verdict, edits } as const;
  const planned = events.map((event) => completeEvent(shared, event));
  const withIdInBody = stored.filter(({ publish }) => hasIdInBody(code.project, publish));
  for (const each of bodyIdNotes(code, withIdInBody)) verdict.notes.add(each);
  const steps = planned.flatMap((each) => each.events).flatMap((each) => each.steps);
  const result = finishRewrite({ code, findings, verdict, edits }, planned, {
    form: 'outbox-event',
    options: [],
    protection: weakestOf(findings.map(findProtection)) ?? 'gap',
    recordMessages: (findSender) =>
      findings.map((each) => (left.includes(each) ? recordUnstored(each) : record(code, each, findSender(steps)))),
  });
  if (result.kind !== 'edits' && result.kind !== 'blocked') return result;
  const protections = Object.fromEntries(findings.map((each) => [each.id, findProtection(each)]));
  return result.kind === 'edits'
    ? { ...result, protections, untouched: left.map(({ id }) => id) }
    : { ...result, protections };
}

function findProtection({ event, protection }: Finding): Protection {
  return event?.protection ?? protection ?? 'gap';
}

function record(code: Code, finding: Finding, sender: MessageRecord['sender']): MessageRecord {
  const { culprit } = finding.event ?? {};
  const call = culprit && code.callAt(culprit.span);
  const facts = call
    ? [{ text: `${describe(call)} ${describeEventFault(culprit.cause).what}`, place: cite(call) }]
    : [];
  const isLowered = culprit?.cause !== 'earlier-write';
  return {
    ...recordMessage(finding, findProtection(finding), sender),
    cause: { calls: [], facts: isLowered ? facts : [] },
  };
}

function recordUnstored(finding: Finding): MessageRecord {
  const { file, line } = finding.publish.path[0] ?? finding.publish;
  const facts = [{ text: `The publish at ${file}:${line} is in no 'store', so it stays as it is.` }];
  return { ...recordMessage(finding, 'gap', 'none'), cause: { calls: [], facts } };
}

function checkEvent(event: WrittenEvent, verdict: Verdict): void {
  const { eventFaults = [] } = event.code.context.analysis.result;
  for (const { cause, text, file, line, ...fault } of eventFaults) {
    if (NO_OBSTACLES.includes(cause) || !isSameSpan(fault.event, rangeOf(event.call))) continue;
    const { what, fix } = describeEventFault(cause);
    verdict.refuse('mixed-transactions', `'${text}' (${file}:${line}) ${what} ${fix}`);
  }
  // The scan reports only the missing route of such an event.
  for (const { cause, span } of event.findings.flatMap((each) => each.event?.culprit ?? [])) {
    const write = cause === 'write-without-handle' ? event.code.callAt(span) : null;
    const { what, fix } = describeEventFault(cause);
    if (write !== null) verdict.refuse('mixed-transactions', `${describe(write)} ${what} ${fix}`);
  }
  for (const { code, problem, fix } of findPatchFaults(event)) verdict.refuse(code, `${problem} ${fix}`.trim());
}

function completeEvent(shared: Shared, event: WrittenEvent): PlannedEdits {
  const { code, edits, host } = shared;
  const { call, findings } = event;
  const region = { fn: host, statements: [], isReturned: false };
  const need = findNeedOfOutcome(event);
  const decides = need === undefined && !listOptions(call).some((name) => /^(?:withdraw|inTransaction)$/.test(name));
  const isUnread = event.sends.every((send) => ts.isExpressionStatement(useOf(send).node.parent));
  const traced = listStoredPublishers(call).map((publisher) => {
    const { body = publisher } = publisher;
    const statements = ts.isBlock(body)
      ? body.statements
      : [ts.factory.createExpressionStatement(body as ts.Expression)];
    const frame = { parent: null, site: null, kind: 'root', fn: publisher, statements } as const;
    const tracer = new Tracer(code, findings, new Verdict(code.context.answers)).forOneWriteScope(new Budget());
    const state = { ...shared, findings, region, steps: tracer.trace(frame), unclear: tracer.unclear };
    // The publisher's result goes to `send`, and no further unless the handler reads that.
    const sends = planSends(state, false, false).map((send) =>
      isUnread && send.flow.reader?.frame === frame && useOf(send.flow.reader.node).kind === 'returned'
        ? { ...send, flow: { ...send.flow, reader: null } }
        : send,
    );
    const refusal = findRefusal(() => sends.forEach((send) => checkPublisher(state, { frame, node: body }, send)));
    if (refusal !== null) refuse(refusal.code as RefusalCode, `${refusal.message} ${STORE_CALL}`);
    return {
      steps: state.steps,
      sends,
      withdraws: decides && planFailedSends(state, sends).option === 'withdraw: true',
    };
  });
  const sends = traced.flatMap((each) => each.sends);
  const state = { ...shared, findings, region, steps: traced.flatMap(({ steps }) => steps) };
  checkFound(state);
  for (const { step, block } of sends) checkCapturable(state, step, block);
  writeCaptures(state, new Map(sends.map(({ step, block }) => [step, block])));
  for (const send of sends) if (isStoredCall(send.step)) writeStoredCall(state, send);
  const events = planEvents(state, new Map(sends.map(({ step }) => [step, 'awaited'] as const)));
  const names = events.map(({ route }) => route.name).join(', ');
  const [given] = call.arguments;
  if (given === undefined) refuse('no-codemod', `Give ${describe(call)} [] as its routes.`);
  addImports(shared, event);
  addNotes(shared, event, need);
  const { style } = edits.set.open(fileOf(call));
  const isLastWrite = findings.some((each) => each.event?.protection === 'last-write');
  const options = {
    ...(isLastWrite && { protection: quoted(style, 'last-write') }),
    ...((need !== undefined || traced.some(({ withdraws }) => withdraws)) && { withdraw: 'true' }),
  };
  const write = (): void => {
    edits.set.replace(fileOf(call), rangeOf(given), events.length === 1 ? names : `[${names}]`);
    addOptions(shared, call, options);
  };
  return { state, events, write };
}

function addImports({ edits, host }: Shared, { call, steps }: WrittenEvent): void {
  edits.need(call, 'outboxEvent', 'outbox-event');
  const calls = [...callsIn(host), ...steps.flatMap(levelsOf).map(({ node }) => node)];
  for (const each of calls.filter(isUnimportedTransaction)) edits.need(each, 'transaction', 'outbox-event');
}

function addNotes({ verdict }: Shared, event: WrittenEvent, need: ts.Node | undefined): void {
  const { stores, sends } = event;
  if (need !== undefined)
    verdict.notes.add(
      note(
        'outage',
        `The row of a failed send is deleted, and your code gets its error, as today: ${describe(need)} needs its outcome.`,
      ),
    );
  const work = stores.flatMap((store) => sends.flatMap((send) => listWork(event, store, send)));
  for (const { node } of work.slice(0, 3))
    verdict.notes.addAbout(describe(node), (calls) =>
      note(
        'protection',
        `After a crash, the event is sent without the work between its commit and 'send', such as ${calls}.`,
      ),
    );
}

function addOptions({ edits }: Shared, call: ts.CallExpression, options: Readonly<Record<string, string>>): void {
  const [routes = call, given] = call.arguments;
  const missing = Object.entries(options).filter(([name]) => !listOptions(call).includes(name));
  const text = missing.map(([name, value]) => `${name}: ${value}`).join(', ');
  if (text === '') return;
  if (given === undefined) return edits.set.insert(fileOf(call), routes.end, `, { ${text} }`);
  const last = ts.isObjectLiteralExpression(given) ? given.properties.at(-1) : undefined;
  if (last !== undefined) edits.set.insert(fileOf(call), last.end, `, ${text}`);
  else
    edits.set.replace(
      fileOf(call),
      rangeOf(given),
      ts.isObjectLiteralExpression(given) ? `{ ${text} }` : `{ ...${given.getText()}, ${text} }`,
    );
}
