/** Refuses the messages that neither form can store without changing what becomes of them. */
import type { Finding } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findRefusal, refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { describe } from '../reading/code/steps.js';
import { findGivenHandle } from '../reading/values/handles.js';
import { endsOf, keyOf, propertiesOf } from '../reading/values/origins.js';
import { hasIdInBody, needsIdInBody } from './id-place.js';
import { ID } from './locked-values.js';
import { checkBodyReaders, checkSweep } from './neighbours.js';
import { mayRepeat } from './repeat-option.js';

export function checkMessages(code: Code, findings: readonly Finding[]): void {
  checkPoolQueue(code);
  for (const finding of findings) {
    checkGivenHandle(code, finding);
    checkEarlierWrite(finding);
    checkListEntry(code, finding);
    checkSchedule(code, finding);
    checkReplacement(code, finding);
    checkSweep(code, finding);
    if (hasIdInBody(code.project, finding.publish) || needsIdInBody(code, findings)) checkBodyReaders(code, finding);
  }
}

/** The same for a patch that is there, as a sentence. It has changed the order of the writes, so that is left out. */
export function describeUnfitMessages(code: Code, findings: readonly Finding[]): string | null {
  const refusal = findRefusal(() => {
    checkPoolQueue(code);
    for (const finding of findings) {
      checkListEntry(code, finding);
      checkSchedule(code, finding);
      checkReplacement(code, finding);
    }
  });
  return refusal?.message ?? null;
}

/** Marks and polls take connections of the service's pool, so a request could find none. */
function checkPoolQueue(code: Code): void {
  const [option] = listPoolsWithoutQueue(code, null);
  if (option !== undefined)
    refuse(
      'query-unsupported',
      `${describe(option)} would fail requests while the outbox uses a connection. Let the pool wait.`,
    );
  const [unfit] = listPostgresJsOptions(code, null);
  if (unfit !== undefined)
    refuse(
      'query-unsupported',
      `With ${describe(unfit)}, Postgres.js 3 cannot keep a connection for the outbox. Remove that option, or use version 4.`,
    );
}

const listPoolsWithoutQueue = oncePerService((code, _: null) =>
  findInSources(code, /\bwaitForConnections\b/, ts.isPropertyAssignment).filter((each) =>
    /^waitForConnections\s*:\s*false$/.test(each.getText()),
  ),
);

const listPostgresJsOptions = oncePerService((code, _: null) => {
  const isOld = /^\D*[0-3]\b/.test(code.project.dependency(code.context.service.root, 'postgres') ?? '');
  const options = isOld ? findInSources(code, /\b(?:fetch_types|max_pipeline)\b/, ts.isPropertyAssignment) : [];
  return options.filter((each) => /^(?:fetch_types\s*:\s*false|max_pipeline\s*:\s*\d\d?)$/.test(each.getText()));
});

/** A send follows the commit, when the handle can run no query any more. */
function checkGivenHandle(code: Code, { publish }: Finding): void {
  const call = publish.transport === 'in-process' ? null : code.callAt(publish.span);
  const path = publish.path.flatMap(({ span }) => code.callAt(span) ?? []);
  const handle = call === null ? undefined : findGivenHandle(code, call, path);
  if (call !== null && handle !== undefined)
    refuse(
      'publish-options',
      `${describe(call)} is given '${handle.getText()}', so it cannot run after that transaction has ended. If it writes its job in the transaction, it needs no outbox.`,
    );
}

/** A message that opens a transaction may announce a write next to it that commits by itself, which a rollback does not undo. */
function checkEarlierWrite({ publish, writes }: Finding): void {
  const earlier = writes.filter(({ order }) => order !== 'after');
  if (earlier.some(({ order }) => order !== 'committed')) return;
  const isAround = writes.some(
    ({ order, transaction }) =>
      order === 'after' &&
      transaction !== null &&
      [publish, ...publish.path].some(({ span }) =>
        transaction.style === 'query-runner'
          ? span.file === transaction.span.file && span.start > transaction.span.end
          : isWithin(span, transaction.span),
      ),
  );
  if (!isAround) return;
  const [last, next] = [earlier.at(-1), writes.find(({ order }) => order === 'after')];
  if (last !== undefined)
    refuse(
      'mixed-transactions',
      `The publish (${publish.file}:${publish.line}) follows a write that has committed (${last.file}:${last.line}), but its row would be rolled back with a later transaction. Publish directly after the write that it announces.`,
    );
  if (next?.transaction === null)
    refuse(
      'mixed-transactions',
      `The write after the publish (${next.file}:${next.line}) is not seen to use the transaction, so a rollback would leave it without its event. Pass it the transaction, or publish directly after it.`,
    );
}

/** A repeatable job is a lasting state, and no inbox can skip a late copy of it. */
function checkSchedule(code: Code, { publish }: Finding): void {
  const [removal] = /^bull/.test(publish.bus) ? listScheduleRemovals(code, null) : [];
  if (removal !== undefined && mayRepeat(code, publish))
    refuse(
      'publish-options',
      `Recovery could add this repeatable job after ${describe(removal)} has removed it. Restore the schedules from your own rows at start-up instead.`,
    );
}

const listScheduleRemovals = oncePerService((code, _: null) =>
  findInSources(code, /\bremove(?:Repeatable|JobScheduler)/, ts.isCallExpression).filter((call) =>
    /^remove(?:Repeatable|JobScheduler)/.test(methodOf(call)),
  ),
);

/** BullMQ keeps the data that arrives last, which may be a recovered job's. */
function checkReplacement(code: Code, { publish }: Finding): void {
  const call = publish.bus === 'bullmq' ? code.callAt(publish.span) : null;
  const [, data, options] = call !== null && ts.isCallExpression(call) ? call.arguments : [];
  if (data === undefined || options === undefined) return;
  const replaces = ['deduplication', 'debounce']
    .flatMap((name) => propertiesOf(code, options, name))
    .flatMap((settings) => ['replace', 'keepLastIfActive'].flatMap((name) => propertiesOf(code, settings, name)))
    .some((value) => value.getText() !== 'false');
  const hasOnlyIds = (end: ts.Node): boolean =>
    ts.isObjectLiteralExpression(end) && end.properties.every((each) => ID.test(keyOf(each) ?? ''));
  if (replaces && !endsOf(code, data).every(hasOnlyIds))
    refuse(
      'publish-options',
      `A recovered copy of ${describe(call ?? data)} could replace a newer job. Give it only ids, and let the worker read the rest.`,
    );
}

/** The entry of a Redis list gains an `eventId`, so a text that is built again no longer matches it. */
function checkListEntry(code: Code, { publish }: Finding): void {
  const call = publish.bus === 'redis' ? code.callAt(publish.span) : null;
  if (call === null || !ts.isCallExpression(call) || !/^[lr]push/i.test(methodOf(call))) return;
  const lookUp = listLookUps(code, null).find((each) => !namesOtherList(code, call, each));
  if (lookUp !== undefined)
    refuse(
      'publish-result-used',
      `${describe(lookUp)} finds an entry by its text, which an added 'eventId' would change. Look it up by a field of the parsed entry.`,
    );
}

const listLookUps = oncePerService((code, _: null) => {
  const isBuilt = (value: ts.Expression): boolean =>
    endsOf(code, value).some((end) => end.getText().startsWith('JSON.stringify('));
  return findInSources(code, /\.l(?:rem|pos|insert)\(/i, ts.isCallExpression).filter(
    (call) => /^l(?:rem|pos|insert)$/i.test(methodOf(call)) && call.arguments.slice(1).some(isBuilt),
  );
});

function namesOtherList(code: Code, ...calls: readonly [ts.CallExpression, ts.CallExpression]): boolean {
  const [one, other] = calls.map(({ arguments: [key] }) => (key === undefined ? undefined : endsOf(code, key)[0]));
  if (one === undefined || other === undefined) return false;
  return ts.isStringLiteralLike(one) && ts.isStringLiteralLike(other) && one.text !== other.text;
}
