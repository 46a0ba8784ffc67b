import { platformOf } from '../../adapters/orms.js';
import { distinctRoutes } from '../../plan/missing-routes.js';
import { bearsCopies, usesInbox, type Subscriber } from '../../core/finding.js';
import { CRASH_LEAVES } from '../../core/protection.js';
import type { Figures } from '../../ops/figures.js';
import {
  connectorProblem,
  cutOverOf,
  hasOnlyConnector,
  needsCutOver,
  type ProjectFacts,
  type ServiceFacts,
} from '../../plan/facts.js';
import { countHandedOver, unnotedAdvice } from '../../plan/cut-over.js';
import { isRepeated, listServiceCopies } from '../../plan/copies.js';
import { checkRepeated } from '../../plan/repeat-gate.js';
import { nextGates, uncountedNote } from '../../plan/gates.js';
import type { HandlerState } from '../../plan/handlers.js';
import { listLeftOut } from '../../plan/left-out.js';
import { countMails, MAIL_ADVICE } from '../../plan/mails.js';
import {
  describeContradiction,
  describeMeasured,
  findActualProtection,
  measureProtection,
} from '../../plan/measured.js';
import { describeMissingId } from '../../plan/missing-ids.js';
import { noStep, nextLine, nextSteps, describeRest, unmetAfterRecording, type Progress } from '../../plan/next.js';
import { proofSentence } from '../../plan/proof-text.js';
import { findShownProof, isDisproved, type ProofState } from '../../plan/proofs.js';
import { findRecoveryProblem, isAtRest, isProtected, isSecondHalfOptional } from '../../plan/recovery.js';
import { toJsonSubscriber } from '../../report/json.js';
import { partialCommitSentence } from '../../report/partial-commits.js';
import { stageLabel } from '../../report/rules.js';
import { pad, printable, type TextStyle } from '../../report/text.js';
import { version } from '../../workspace/package.js';
import { commandLine } from '../../wizard/question.js';
import { countText, durationText } from '../ops/lag.js';
import { adviseNext } from '../embedding.js';

/** The status for people. */
export function statusText(progress: Progress, style: TextStyle): string {
  const { facts } = progress;
  const services = facts.services.filter((service) => service.handlers.length > 0 || service.subscribers.length > 0);
  const unknown = facts.figures.get('');
  const hasProblem = services.some(({ config }) => findRecoveryProblem(facts, config.name) !== null);
  return [
    ...services.flatMap((service) => [style.bold(printable(service.config.name)), ...serviceLines(service, facts), '']),
    ...(unknown === undefined ? [] : [style.bold('database'), ...figureLines(unknown), '']),
    ...externalLines(facts, style),
    ...handlerLines(facts, style),
    ...measuredLines(facts, style),
    ...mailLines(facts, style),
    ...subscriberCounts(facts),
    [counts(facts.handlers), ...countMails(facts.mails)].join(' '),
    ...unmetAfterRecording(progress).map((reason) => `Waiting: ${printable(reason)}`),
    ...(isSecondHalfOptional(facts) && !hasProblem ? [describeRest(facts)] : []),
    ...adviseNext(nextLine(progress) ?? lastLine(facts)),
  ].join('\n');
}

function lastLine({ handlers, mails }: ProjectFacts): string {
  if (handlers.some(({ stage }) => stage !== 'outbox-only')) return noStep;
  return mails.length === 0 ? 'Nothing is left to do here.' : 'Only the changes by hand are left.';
}

function mailLines({ mails }: ProjectFacts, style: TextStyle): readonly string[] {
  if (mails.length === 0) return [];
  const lines = mails.map(
    (mail) => `  ${pad('by hand', 13)} ${printable(`${mail.handler}  ${mail.message}  ${mail.file}:${mail.line}`)}`,
  );
  return [style.bold('notifications'), ...lines, `  ${MAIL_ADVICE}`, ''];
}

function serviceLines(service: ServiceFacts, facts: ProjectFacts): readonly string[] {
  const { name } = service.config;
  const figures = facts.figures.get(name);
  const cutOver = cutOverOf(facts, name);
  const handedOver = countHandedOver(facts, name);
  const advice = unnotedAdvice(facts, name);
  const problem = findRecoveryProblem(facts, name);
  const idless = facts.missingIds.filter(
    ({ subscriber }) => usesInbox(subscriber) && service.subscribers.includes(subscriber),
  );
  const blind = new Set(idless.map(({ subscriber }) => subscriber));
  const needsNoRelay =
    !service.hasRelay &&
    service.recovery?.unrecoveredTypes.length === 0 &&
    cutOver === null &&
    !needsCutOver(service) &&
    advice === null;
  const hasInbox = service.inbox.hasCode || service.inbox.migration !== null || service.subscribers.some(usesInbox);
  // Whether it will need a cut-over shows only after its set-up.
  const isUntouched = !service.outbox.hasCode && service.handlers.every(({ stage }) => stage === 'legacy');
  return [
    ...(service.handlers.length === 0
      ? []
      : [
          line('outbox', table(service.outbox)),
          ...recoveryLines(service),
          ...(service.connectorTypes === undefined
            ? []
            : [line('connector', connectorText(connectorProblem(facts, name)))]),
        ]),
    ...(service.handlers.length === 0 || hasOnlyConnector(service) || isUntouched || needsNoRelay
      ? []
      : [
          line('relay', relayText(service)),
          ...repeatLines(service, facts),
          line(
            'cut-over',
            cutOver === null
              ? needsCutOver(service)
                ? 'not done'
                : 'not needed'
              : `${String(cutOver.details['instant'] ?? cutOver.recordedAt)}, by ${printable(cutOver.by)}${handedOver === 0 ? '' : `; it left ${handedOver} unconfirmed ${handedOver === 1 ? 'event' : 'events'} to the relay`}`,
          ),
          ...(advice === null ? [] : [line('warning', advice)]),
        ]),
    ...[...distinctRoutes(service.missingRoutes), ...service.unconfirmedRoutes].map(({ message }) =>
      line('warning', printable(message)),
    ),
    ...listContradictions(service.handlers, facts).map((text) => line('warning', printable(text))),
    ...protectionLines(service.handlers, facts).map((text) => line('stated', printable(text))),
    ...(service.handlers.some(({ protection }) => protection !== undefined)
      ? [line('', "'outboxify check' tests whether that is still true")]
      : []),
    ...service.handlers
      .filter(({ partialCommits }) => partialCommits.length > 0)
      .map((handler) => line('note', printable(partialCommitSentence(handler, handler.partialCommits)))),
    ...(service.subscribers.length === 0
      ? []
      : [
          ...(!hasInbox && !service.hasRelay
            ? []
            : [
                line(
                  'inbox',
                  `${table(service.inbox)}; ${service.subscribers.filter(usesInbox).length} of ${service.subscribers.length} subscribers use it${blind.size === 0 ? '' : `, but ${blind.size} ${blind.size === 1 ? 'gets' : 'get'} messages without an id`}`,
                ),
              ]),
          ...service.subscribers.flatMap(coverageLines),
          ...idless.map((each) => line('warning', printable(describeMissingId(each)))),
        ]),
    ...(figures === undefined ? [] : figureLines(figures, service.recovery !== null)),
    ...(problem === null ? [] : [line('warning', problem)]),
  ];
}

function recoveryLines(service: ServiceFacts): readonly string[] {
  const { recovery } = service;
  if (recovery === null || (service.hasRelay && recovery.relay !== 'inside')) return [];
  const unoffered = recovery.unoffered.map(({ type, client, takesNewest }) =>
    line(
      'recovery',
      `has no client for '${printable(type)}'${takesNewest === true ? ' after a restart, until its next publish' : ''}: where the service makes it, add recoverWith('${client}', (send) => send(client))`,
    ),
  );
  if (unoffered.length > 0 || service.hasRelay) return unoffered;
  const left = recovery.unrecoveredTypes.map((type) => `'${printable(type)}'`).join(', ');
  const except = left === '' ? '' : `, except ${left}, which only a relay can send`;
  return [line('recovery', `the service sends the events that it has stored but not sent${except}`)];
}

function relayText({ config, hasRelay, recovery }: ServiceFacts): string {
  if (recovery?.relay === 'inside') return 'inside the service';
  if (hasRelay) return platformOf(config) === 'symfony' ? 'in the bundle' : `${config.outbox}/relay`;
  return recovery?.unrecoveredTypes.length === 0 ? 'none (optional)' : 'no code yet';
}

function repeatLines(service: ServiceFacts, facts: ProjectFacts): readonly string[] {
  if (!service.hasRelay) return [];
  if (service.repeat === 'all') {
    const canStop = service.recovery !== null && service.connectorTypes === undefined;
    return [
      line('repeats', `every event at dual-publish${canStop ? "; 'outboxify relay --no-repeat' stops that" : ''}`),
    ];
  }
  const names = listServiceCopies(service, facts)
    .filter((copy) => isRepeated(copy, service))
    .map(({ name }) => printable(name));
  return [
    line('repeats', names.length === 0 ? 'nothing' : names.join(', ')),
    ...checkRepeated(service, facts).map(({ message }) => line('warning', printable(message))),
  ];
}

function coverageLines({ name, file, line: at, unread, inboxJobs }: Subscriber): readonly string[] {
  const who = `'${name}' (${file}:${at})`;
  if (unread !== undefined) return [line('warning', printable(`${who} cannot be read: ${unread}`))];
  return inboxJobs === undefined
    ? []
    : [line('note', printable(`${who} has an inbox only for ${inboxJobs.join(', ')}`))];
}

/** The subscribers of other repositories that can receive an event of this one, by scan file. */
function externalLines({ externalSubscribers, handlers }: ProjectFacts, style: TextStyle): readonly string[] {
  const affected = new Set(handlers.flatMap(({ subscribers }) => subscribers));
  return [...Map.groupBy(externalSubscribers, ({ scanFile = '' }) => scanFile)].flatMap(([file, all]) => {
    const own = all.filter((subscriber) => affected.has(subscriber));
    const note = uncountedNote(own);
    return [
      style.bold(`${printable(file)} (another repository)`),
      ...own.map((subscriber) =>
        line(
          bearsCopies(subscriber) ? 'ready' : 'no inbox',
          printable(`${subscriber.name}, ${subscriber.destination ?? 'event unknown'}`),
        ),
      ),
      ...(own.length === 0 ? ["  None of its subscribers receives an event of this project's handlers."] : []),
      ...(note === null ? [] : [line('note', printable(note))]),
      '',
    ];
  });
}

function connectorText(problem: string | null | undefined): string {
  if (problem === undefined) return "not checked in the last week: run 'outboxify status --record'";
  return problem === null ? 'was up to date when last checked; its rows stay pending' : printable(problem);
}

function table({ migration, hasCode }: ServiceFacts['outbox']): string {
  if (migration === null) return hasCode ? 'the code exists, but no migration' : 'no table yet';
  return hasCode ? printable(migration) : `${printable(migration)}, but no code`;
}

function figureLines({ outbox, inbox }: Figures, hasRecovery = false): readonly string[] {
  const waiting =
    outbox === null || outbox.oldestPendingSeconds === null
      ? ''
      : `, the oldest for ${durationText(outbox.oldestPendingSeconds)}`;
  return [
    line(
      'rows',
      outbox === null
        ? 'no outbox table in the database'
        : `${outbox.pending.count} pending${waiting}, ${outbox.failed.count} failed, ${outbox.sent.count} sent${outbox.cutOver.count === 0 ? '' : ` (${outbox.cutOver.count} by the cut-over)`}`,
    ),
    ...(outbox === null || outbox.missed.count === 0
      ? []
      : [
          line(
            'missed',
            `${countText(outbox.missed)} ${outbox.missed.count === 1 ? 'event' : 'events'} that the handler did not send; ${hasRecovery ? 'they wait for recovery, or their send is under way' : 'the relay delivers them after the cut-over'}`,
          ),
        ]),
    ...(outbox === null || (!hasRecovery && outbox.recovered.count === 0)
      ? []
      : [line('recovered', `${countText(outbox.recovered)} of the sent rows`)]),
    ...(outbox === null || outbox.failed.count === 0
      ? []
      : [line('', "'outboxify ops failed' shows the errors; 'outboxify explain failed-rows' says what to do")]),
    ...(inbox?.consumers ?? []).map(({ consumer, messages, duplicates }) =>
      line(
        'consumer',
        `${printable(consumer)}: ${messages} ${messages === 1 ? 'message' : 'messages'}, ${duplicates} ${duplicates === 1 ? 'duplicate' : 'duplicates'} dropped`,
      ),
    ),
  ];
}

function line(label: string, value: string): string {
  return `  ${label.padEnd(11)}${value}`;
}

function handlerLines(facts: ProjectFacts, style: TextStyle): readonly string[] {
  const { handlers } = facts;
  if (handlers.length === 0) return [];
  const width = Math.max(...handlers.map(({ label }) => label.length));
  const lines = handlers.map((handler) => {
    const open = nextGates(handler, facts).filter(({ reasons }) => reasons.length > 0);
    const waiting = open.length === 0 ? '' : style.dim(`  waiting for: ${open.map(({ title }) => title).join(', ')}`);
    const protection =
      findRecoveryProblem(facts, handler.service) === null
        ? style.dim(`  protected by recovery${describeException(findActualProtection(handler, facts))}`)
        : '';
    const proof = findShownProof(facts, handler);
    const [left] = listLeftOut([handler]);
    const usual = left ? style.dim(`  ${printable(left.reason)}`) : isAtRest(handler, facts) ? protection : waiting;
    const gate = isDisproved(proof) ? style.red('  not protected, as a kill has shown') : usual;
    const below = proof === undefined ? '' : `\n${' '.repeat(18)}proof: ${proofSentence(proof, printable)}`;
    return `  ${pad(stageLabel(handler.stage), 13)} ${pad(printable(handler.label), width)}  ${printable(listMessages(handler))}${gate}${below}`;
  });
  return [style.bold('handlers'), ...lines, ''];
}

function describeException(protection: HandlerState['protection']): string {
  if (protection === 'conditional') return ', except in a run that commits early';
  return protection === 'gap' ? ', except in its gap' : '';
}

function measuredLines(facts: ProjectFacts, style: TextStyle): readonly string[] {
  const { byHandler, unassigned } = measureProtection(facts);
  const isExpected = ({ service, file, protection }: HandlerState): boolean =>
    protection !== undefined &&
    !file.endsWith('.php') &&
    (facts.figures.get(service) ?? facts.figures.get(''))?.outbox != null;
  const missing = facts.handlers.filter((handler) => isExpected(handler) && !byHandler.has(handler));
  const lines = [
    ...[...byHandler]
      .sort(([, one], [, other]) => one.share - other.share)
      .map(([{ label }, measured]) => `${label}: ${describeMeasured(measured)}`),
    ...unassigned.map((each) => `the scope at ${each.scope || 'an unknown place'}: ${describeMeasured(each)}`),
    ...(missing.length === 0 ? [] : [`not measured: ${missing.map(({ label }) => label).join(', ')}`]),
  ];
  return lines.length === 0
    ? []
    : [style.bold('measured in the database'), ...lines.map((each) => `  ${printable(each)}`), ''];
}

/** Counts all subscribers that `scan` lists. The line of a service has only those in its folder. */
function subscriberCounts({ subscribers, services }: ProjectFacts): readonly string[] {
  const total = subscribers.length;
  if (total === 0) return [];
  const withInbox = subscribers.filter(({ inbox }) => inbox).length;
  const ready = subscribers.filter(bearsCopies).length;
  const outside = total - services.flatMap((service) => service.subscribers).length;
  const note = outside === 0 ? '' : ` ${outside} ${outside === 1 ? 'is' : 'are'} outside the configured services.`;
  return [
    `${total} ${total === 1 ? 'subscriber' : 'subscribers'}: ${withInbox} with an inbox (which skips duplicates), ${ready - withInbox} marked as idempotent, ${total - ready} with neither.${note}`,
  ];
}

function counts(handlers: readonly HandlerState[]): string {
  const at = (stage: HandlerState['stage']): number => handlers.filter((handler) => handler.stage === stage).length;
  return `${at('legacy')} not rewritten, ${at('dual-publish')} dual-publish, ${at('outbox-only')} outbox-only.`;
}

/** The status as JSON: services, handlers with the gates before their next stage, and the commands that can be run now. */
export function toJsonStatus(progress: Progress): object {
  const { facts } = progress;
  const { byHandler, unassigned } = measureProtection(facts);
  return {
    schemaVersion: 1,
    tool: { name: 'outboxify', version: version() },
    services: facts.services.map(
      ({ config, outbox, inbox, hasRelay, repeat, recovery, connectorTypes, unconfirmedRoutes, missingRoutes }) => ({
        name: config.name,
        root: config.root,
        outbox,
        inbox,
        relay: hasRelay,
        ...(hasRelay ? { repeat } : {}),
        recovery,
        ...(connectorTypes === undefined
          ? {}
          : { connector: { types: connectorTypes, delivers: connectorProblem(facts, config.name) === null } }),
        ...(unconfirmedRoutes.length === 0 ? {} : { unconfirmedRoutes }),
        ...(missingRoutes.length === 0
          ? {}
          : { missingRoutes: distinctRoutes(missingRoutes).map(({ type, file, line }) => ({ type, file, line })) }),
        cutOver: cutOverOf(facts, config.name)?.details['instant'] ?? null,
        handedOver: countHandedOver(facts, config.name),
        figures: facts.figures.get(config.name) ?? null,
      }),
    ),
    ...(facts.figures.has('') ? { database: facts.figures.get('') } : {}),
    ...(facts.externalSubscribers.length === 0
      ? {}
      : {
          externalSubscribers: facts.externalSubscribers.map((each) => ({
            scanFile: each.scanFile,
            ...toJsonSubscriber(each),
          })),
        }),
    ...(facts.missingIds.length === 0
      ? {}
      : {
          missingIds: facts.missingIds.map(({ subscriber, destination, file, line, cause }) => ({
            subscriber: subscriber.name,
            destination,
            file,
            line,
            cause,
          })),
        }),
    ...(facts.mails.length === 0 ? {} : { mails: facts.mails }),
    ...(unassigned.length === 0 ? {} : { unassignedScopes: unassigned }),
    handlers: facts.handlers.map((handler) => ({
      file: handler.file,
      line: handler.line,
      name: handler.name,
      entry: handler.entry,
      service: handler.service,
      stage: handler.stage,
      kind: handler.kind,
      events: handler.events,
      protection: handler.protection,
      measured: byHandler.get(handler),
      ...(findActualProtection(handler, facts) === handler.protection ? {} : { contradicted: true }),
      ...(isProtected(handler, facts) ? { recovered: true } : {}),
      ...(handler.partialCommits.length === 0 ? {} : { partialCommits: handler.partialCommits }),
      proof: toJsonProof(findShownProof(facts, handler)),
      gates: nextGates(handler, facts).map(({ id, reasons }) => ({ id, met: reasons.length === 0, reasons })),
    })),
    next: nextSteps(progress).map(({ id, title, targets }) => ({
      step: id,
      title,
      commands: targets.map(commandLine),
      ...(targets[0].isOptional === true ? { optional: true } : {}),
    })),
  };
}

function toJsonProof(proof: ProofState | undefined): object | undefined {
  if (proof === undefined) return undefined;
  const { verdict, isOutdated, summary, observed, command, recordedAt, kill } = proof;
  return { verdict, outdated: isOutdated, summary, observed, command, recordedAt, kill };
}

function listContradictions(handlers: readonly HandlerState[], facts: ProjectFacts): readonly string[] {
  return [...measureProtection(facts).byHandler]
    .filter(([handler]) => handlers.includes(handler))
    .flatMap(([handler, measured]) => describeContradiction(handler, measured) ?? []);
}

/** Returns the protections that the scopes state, and no measurement contradicts. */
function protectionLines(handlers: readonly HandlerState[], facts: ProjectFacts): readonly string[] {
  return Object.entries(CRASH_LEAVES).flatMap(([name, meaning]) => {
    const own = handlers.filter((each) => each.protection === name && findActualProtection(each, facts) === name);
    const named =
      name === 'all-writes' ? `${own.length} of ${handlers.length} handlers` : own.map(({ label }) => label).join(', ');
    return own.length === 0 ? [] : `${name}: ${named} (${meaning})`;
  });
}

/** One publish with several possible job names sends only one of them. */
function listMessages({ namedEvents, findings }: HandlerState): string {
  const labels = namedEvents.map(({ label }) => label).join(', ');
  return findings.some(({ publish }) => (publish.jobs?.length ?? 0) > 1) ? `some of: ${labels}` : labels;
}
