/**
 * The last step of a handler's rewrite. Returns the refusals and questions if there are any, and otherwise writes the
 * scopes, their imports and the route files. Also has the notes about an id in a message's body.
 *
 * A region has statements (`'list' in region`), or the body of an arrow function without braces.
 */
import type { Finding } from '../../../../core/finding.js';
import { note, type Note } from '../../../../core/note.js';
import type { CodemodResult, NewFile } from '../../../../core/outcome.js';
import type { MessageRecord, RewriteRecord, Sender } from '../../../../core/rewrite-record.js';
import { ts } from '../../../../core/typescript.js';
import { codeFile, findCodeFile } from '../../../../outbox-code/common/language.js';
import { readRecovery } from '../../../../outbox-code/node/recovery.js';
import { isRecovered } from '../../../../outbox-code/node/route-recovery.js';
import { chooseJoinExport } from '../../../../outbox-code/node/join.js';
import { hooksNotice } from '../../../../outbox-code/node/runtime-notes.js';
import { isJoined } from '../../../../workspace/joins.js';
import type { HandlerFindings } from '../../../engine/codemod.js';
import { describeRecord } from '../../../engine/record-notes.js';
import { listSharedEdits } from '../../../engine/shared-edits.js';
import type { Verdict } from '../../../engine/verdict.js';
import { lacksBus } from '../../reading/calls/repeated-calls.js';
import type { Code } from '../../reading/code/code.js';
import { describe, isQuery, type PublishStep, type TraceStep } from '../../reading/code/steps.js';
import { writeOffers, type Offer } from '../recovery/offer.js';
import { planRecovery } from '../recovery/plan-recovery.js';
import type { StatementRegion } from '../../reading/region/region.js';
import type { ExpressionRegion } from '../../reading/region/sync-region.js';
import { findBareBody, hasOnlyBody } from '../../rules/bare-body.js';
import { payloadNotes } from '../../rules/payload.js';
import { checkOutbox } from '../../rules/service-rules.js';
import { keepBluebird } from './bluebird-results.js';
import { canDecorate, decorate } from './decorate.js';
import type { ScopeEvent, ScopeState } from './scope-edits.js';
import { withTrailingReturn } from './trailing-return.js';
import { needsAsync, wrapRegion } from './wrap.js';

const DECORATORS = { dualPublish: 'DualPublish', withOutbox: 'WithOutbox' } as const;

export interface FinishedScope {
  readonly state: ScopeState;
  readonly region: StatementRegion | ExpressionRegion;
  readonly events: readonly ScopeEvent[];
  /** The callback that gets an error of the scope. */
  readonly onError: string | null;
  readonly callee: keyof typeof DECORATORS;
  /** Returns the arguments before the work, or those of the decorator. */
  readonly renderOptions: (isDecorator: boolean) => string;
}

/** A scope or an `outboxEvent`, whose own edits come after all others. */
export interface PlannedEdits extends Pick<FinishedScope, 'state' | 'events'> {
  readonly write: () => void;
}

export type FindSender = (publishes: readonly PublishStep[]) => Sender;

/** The part of a rewrite's record that is known before its routes are written. */
interface PlannedRecord extends Pick<RewriteRecord, 'form' | 'options' | 'protection'> {
  readonly recordMessages: (findSender: FindSender) => readonly MessageRecord[];
}

type Rewrite = Pick<ScopeState, 'code' | 'verdict' | 'edits'> & { readonly findings: HandlerFindings };

export function refuseRegion([{ handler }]: HandlerFindings, verdict: Verdict): void {
  verdict.refuse(
    'publish-not-found',
    `The write and the publish of '${handler.name}' (${handler.file}:${handler.line}) are not statements of one function body. Put them into one async function.`,
  );
}

/** Writes the scopes, unless a refusal or a question blocks them. */
export function finishScopes(rewrite: Rewrite, scopes: readonly FinishedScope[], record: PlannedRecord): CodemodResult {
  return finishRewrite(
    rewrite,
    scopes.map((scope) => planScopeEdits(rewrite, scope)),
    record,
  );
}

function planScopeEdits({ code, edits }: Rewrite, scope: FinishedScope): PlannedEdits {
  const { state, region, events, onError, callee, renderOptions } = scope;
  const isDecorated =
    state.kind === 'handler' && onError === null && 'list' in region && canDecorate(code, region, DECORATORS[callee]);
  edits.needFunction(region.fn, isDecorated ? DECORATORS[callee] : callee);
  const bluebird = keepBluebird(state, region);
  const write = (): void => {
    const options = renderOptions(isDecorated);
    const toCall = (work: string): string => {
      const call = `${callee}(${options}, ${work})`;
      const scope = onError === null ? call : `${call}.catch(${onError})`;
      return bluebird === null ? scope : `${bluebird}.resolve(${scope})`;
    };
    if (isDecorated) return decorate(edits.set, region.fn, `${DECORATORS[callee]}(${options})`);
    const wrapped = 'list' in region && onError === null ? withTrailingReturn(region) : region;
    if ('list' in region && needsAsync(region)) edits.allowAwait(region.fn);
    wrapRegion(edits.set, wrapped, toCall, edits.isDefault && !edits.isWrapped(region.fn, 'async'));
  };
  return { state, events, write };
}

/** Makes the planned edits of either form, and adds their routes, unless a refusal or a question blocks them. */
export function finishRewrite(
  { code, findings, verdict, edits }: Rewrite,
  scopes: readonly PlannedEdits[],
  { form, options, protection, recordMessages }: PlannedRecord,
): CodemodResult {
  const { context } = code;
  for (const { state, events } of scopes) {
    edits.loadForLibraries(state.steps);
    for (const event of events) edits.needRoute(state.region.fn, event);
  }
  if (verdict.reasons.length === 0) checkOutbox(context, verdict);
  const { reasons, questions, answered: answers } = verdict;
  if (reasons.length > 0) return { kind: 'blocked', reasons, questions, snippet: null };
  const hasRecovery = readRecovery(context.workspace, context.service) !== null;
  if (questions.length > 0) {
    const record = { form, messages: recordMessages(() => (hasRecovery ? 'recovery' : 'relay')) };
    return { kind: 'blocked', reasons, questions, snippet: null, protection, answers, record };
  }
  const routes = new Map(
    scopes.flatMap(({ events }) => events.flatMap(({ file }) => (file === null ? [] : [[file.file, file] as const]))),
  );
  const unrecovered = hasRecovery ? addToRecovery(scopes, routes) : [];
  if (findCodeFile(context.workspace, context.service, 'relay/publishers') !== null && routes.size > 0)
    verdict.notes.add(note('task', "Run 'outboxify relay --write' to add the new route to the relay's whitelist."));
  for (const { write } of scopes) write();
  if (form !== 'outbox-event')
    addJoin({ code, findings, verdict, edits }, scopes, { form, options, recordMessages, protection });
  const finished = edits.finish();
  const record: RewriteRecord = {
    form,
    options: [...new Set(options)],
    sharedEdits: listSharedEdits(finished, findings[0].handler.file, context),
    protection,
    messages: recordMessages((steps) =>
      hasRecovery && !steps.some((step) => unrecovered.includes(step)) ? 'recovery' : 'relay',
    ),
  };
  return {
    kind: 'edits',
    edits: finished,
    record,
    newFiles: [...routes.values(), ...edits.supportFiles()],
    followUps: [
      ...(form === 'one-transaction' ? [] : describeRecord(record)),
      ...verdict.notes,
      ...payloadNotes(code, findings),
    ],
    answers,
    protection,
  };
}

const ADDS_JOIN = note(
  'deploy',
  `This is the service's first scope, so its outbox now exports 'joinsPool', and 'registerDatabase' hooks private members of the ORM or driver. ${hooksNotice}`,
);

/** Hooks come only with a handler that they protect. A patch with a gap stores its rows without them. */
function addJoin({ code, verdict, edits }: Rewrite, scopes: readonly PlannedEdits[], planned: PlannedRecord): void {
  const { workspace, service } = code.context;
  const [first] = scopes;
  if (first === undefined || !code.isJoined || isJoined(workspace, service)) return;
  const isOnlyGap =
    planned.form === 'default-scope' &&
    planned.recordMessages(() => 'recovery').every(({ protection }) => protection === 'gap') &&
    planned.options.every((each) => each === 'withdraw' || each === 'sendFirst') &&
    scopes.every(
      ({ state }) => state.findings.every(({ kind }) => kind === 'lost-event') && !state.steps.some(isOfTransaction),
    );
  if (isOnlyGap) return;
  const { stem, names } = chooseJoinExport(workspace, service);
  edits.load(stem, names[0]);
  verdict.notes.add(ADDS_JOIN);
}

function isOfTransaction(step: TraceStep): boolean {
  return isQuery(step) && (step.action === 'transaction' || step.enlistment === 'session');
}

/**
 * Tells recovery how to get each route's client. Updates the new files in `routes`, and edits existing route files that
 * lack this. Returns the publishes whose route recovery cannot serve.
 */
function addToRecovery(scopes: readonly PlannedEdits[], routes: Map<string, NewFile>): readonly PublishStep[] {
  const unrecovered: PublishStep[] = [];
  const texts = new Map([...routes.values()].map(({ file, content }) => [file, content]));
  const offers: Offer[] = [];
  for (const { state, events } of scopes) {
    const { workspace, service } = state.code.context;
    for (const { route, steps } of events) {
      const file = codeFile(workspace, service, `routes/${route.stem}`);
      const before = texts.get(file) ?? workspace.read(file) ?? '';
      const content = planRecovery(state, { route, file: { file, content: before }, publishes: steps }, offers);
      texts.set(file, content);
      if (!isRecovered(content)) unrecovered.push(...steps);
      if (routes.has(file)) routes.set(file, { file, content });
      else if (content !== before) state.edits.set.replace(file, { start: 0, end: before.length }, content);
    }
  }
  writeOffers(offers);
  return unrecovered;
}

export const GAINS_ID = note(
  'body-id',
  "A message that is a JSON object gains the field 'eventId', unless it has one of your own. A subscriber that rejects unknown fields has to allow it.",
);

/** Returns what the owner has to know about messages whose id goes into their body. */
export function bodyIdNotes(code: Code, all: readonly Finding[]): readonly Note[] {
  // The runtime cannot reach the message of a package that it does not know.
  const findings = all.filter(({ publish }) => {
    const call = code.callAt(publish.span);
    return call === null || !ts.isCallExpression(call) || !lacksBus(code, call);
  });
  if (findings.length === 0) return [];
  const bare = findings
    .filter(({ publish }) => hasOnlyBody(publish))
    .flatMap(({ publish }) => findBareBody(code.project, publish) ?? []);
  return [
    GAINS_ID,
    ...bare.map((body) =>
      note(
        'task',
        `The message ${describe(body)} is not a JSON object, so it carries no event id, and a subscriber cannot recognise a resent copy. Send an object, unless every subscriber is idempotent.`,
      ),
    ),
  ];
}
