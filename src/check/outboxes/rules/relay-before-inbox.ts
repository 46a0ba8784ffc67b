import type { Subscriber } from '../../../core/finding.js';
import { takesJobs } from '../../../core/jobs.js';
import type { OutboxModel, OutboxRule, Poll } from '../model.js';
import type { Unit } from '../units.js';

export const relayBeforeInbox: OutboxRule = {
  id: 'relay-before-inbox',
  title: 'A relay runs, and a subscriber has no inbox',
  severity: 'warning',
  find: (model) =>
    model.subscribers.flatMap((subscriber) => {
      const { name, file, line, bus, writes, inbox } = subscriber;
      const poll = writes && !inbox ? model.polls.find((each) => feeds(each, subscriber, model)) : undefined;
      if (poll === undefined || isGuarded(subscriber, model)) return [];
      return [
        {
          file,
          line,
          subject: 'inbox' as const,
          message: `The relay in ${poll.statement.file} publishes an event again after a crash, and '${name}' (${bus}) writes without asking whether it has seen it: it does its work twice.`,
          fix: 'Give the subscriber an inbox before the relay starts: `outboxify inbox <subscriber>`.',
        },
      ];
    }),
};

/** Buses on which both sides say the same name: elsewhere a queue is bound to what is published. */
const ONE_NAME = /kafka|bull|redis|nats|mqtt|nest-clientproxy|pg-boss|graphile/;

/** Whether what the relay publishes can reach the subscriber: over the same bus, and to the same destination where both are told. */
function feeds({ relay }: Poll, subscriber: Subscriber, { publishes, units }: OutboxModel): boolean {
  if (relay === null) return false;
  const { bus, destination } = subscriber;
  const within = units.within(relay);
  const own = publishes.filter(({ span }) =>
    within.some(({ file, fact }) => file === span.file && fact.start <= span.start && fact.end >= span.end),
  );
  return own.some(
    (publish) =>
      publish.bus === bus &&
      takesJobs(subscriber, publish) &&
      (!ONE_NAME.test(bus) ||
        publish.destination === null ||
        destination === null ||
        publish.destination === destination),
  );
}

/** Whether it asks an inbox, or does what can be done twice. */
function isGuarded({ span }: Subscriber, { tables, statements, units }: OutboxModel): boolean {
  const unit = units.at(span);
  if (unit === null) return false;
  const within = units.within(unit);
  const guards = statements.filter(({ table }) => tables.some(({ name, role }) => name === table && role === 'inbox'));
  return (
    guards.some((guard) => within.includes(units.of(guard) as Unit)) || within.some((each) => isRepeatable(each, units))
  );
}

/** Names and SQL that tell of a second delivery: `alreadyProcessed`, `SET … NX`, `ON CONFLICT`, `upsert`; or the state of a row is asked first. */
function isRepeatable(unit: Unit, units: OutboxModel['units']): boolean {
  let isSo = false;
  units.visit(unit, (e) => {
    if (e.kind === 'name' || e.kind === 'member')
      isSo ||= /idempoten|dedup|duplicate|already|upsert|setnx|first_?delivery|^NX$/i.test(e.name);
    else if (e.kind === 'string')
      isSo ||= /\bon\s+conflict\b|\bon\s+duplicate\s+key\b|\binsert\s+ignore\b|^nx$/i.test(e.value);
    else if (e.kind === 'other')
      isSo ||=
        /^[!=]==?$/.test(e.operator ?? '') &&
        e.parts.some(
          (part) =>
            part.kind === 'member' &&
            /^(?:status|state)$/i.test(part.name) &&
            !(part.object.kind === 'name' && /payload|event|message|msg|data|body|result/i.test(part.object.name)),
        );
    else if (e.kind === 'object')
      isSo ||= e.properties.some(({ name }) => /^(?:upsert|NX|ignoreDuplicates|skipDuplicates)$/.test(name ?? ''));
  });
  return isSo;
}
