/**
 * Recognizes the messages for a `doctrine://` transport on the connection of the writes. Sending one is an insert into
 * the same database, so it needs only a transaction, and no outbox. This file also has the notes that say so.
 */
import { isOnMessenger, type Finding } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import { isSameSpan } from '../../../core/place.js';
import { sourceOf } from '../../../frontends/php/syntax.js';
import type { MessengerTransport } from '../../../ir/symfony-settings.js';
import { spanOf } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { reachesBus } from '../reading/trace/external-calls.js';
import { messageClass } from '../reading/trace/message-class.js';
import { transportsOf } from '../reading/trace/routing.js';
import { levelsOf, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from './plan-state.js';

export const ONE_TRANSACTION =
  'The messages go into a table of the same database, so the handler needs no outbox and no further stage. They now commit together with the writes, and an error before the last of them rolls all back.';

const KEEP_DSN =
  "Check that production does not replace the transport's 'doctrine://' DSN. If it does, set that DSN in '.env.prod', undo this and run it again.";

export const OWN_DATABASE = `Before this goes live, run 'bin/console messenger:setup-transports': a transport cannot create its table inside a transaction. ${KEEP_DSN}`;

export const OWN_DATABASE_NEEDS_NO_RELAY = `A message for 'doctrine://' needs no relay and no further stage. ${KEEP_DSN}`;

export const INSERT_MAY_FAIL_ALONE = note(
  'limit',
  "If the insert into the 'doctrine://' transport fails, the write stays without its message, and your code gets the error, as today. With '--form explicit', that error rolls the write back.",
);

export const QUEUED_EARLIER =
  "Despite its 'DispatchAfterCurrentBusStamp', a worker can take the message as soon as that write has committed. If the handler then fails, the message is deleted, unless a worker has handled it.";

/** Whether a finding's message goes to such a transport, and its handler has not been rewritten yet. */
export function needsOnlyTransaction({ publish, stage }: Finding): boolean {
  return publish.transport === 'same-database' && isOnMessenger(publish) && stage === 'legacy';
}

/** Whether Messenger may hold a dispatch of the region back until the current message is handled. */
export function hasDeferredDispatch({ steps }: ScopePlan): boolean {
  return steps
    .filter(({ kind }) => kind === 'publish')
    .flatMap(levelsOf)
    .some(({ file, frame }) => sourceOf(file, frame.fn).includes('DispatchAfterCurrentBusStamp'));
}

/**
 * Whether such messages go straight to their transport, without being stored. In a scope that also stores others, one
 * with a `DispatchAfterCurrentBusStamp` is stored too: only `transactional()` passes it on.
 */
export function sendsInTransaction(plan: ScopePlan): boolean {
  return !plan.isSubscriber && (plan.findings.every(needsOnlyTransaction) || !hasDeferredDispatch(plan));
}

export function isInOwnDatabase({ settings }: PhpCode, { kind, connection }: MessengerTransport): boolean {
  return kind === 'doctrine' && connection === settings.connections[0];
}

/** Whether a publish is an insert in the open transaction. */
export function isToOwnDatabase(plan: ScopePlan, step: TraceStep): boolean {
  const { code, findings } = plan;
  if (!findings.some(needsOnlyTransaction) || !sendsInTransaction(plan)) return false;
  const { messenger } = code.settings;
  const isOwn = (each: MessengerTransport): boolean => each.kind === 'sync' || isInOwnDatabase(code, each);
  // The findings whose publish is this step. The scan knows their transport; for other steps the routing decides.
  const paired = findings.filter(({ publish }) =>
    [publish.path[0] ?? publish, publish].every(({ span }) =>
      levelsOf(step).some((each) => isSameSpan(spanOf(each), span)),
    ),
  );
  if (paired.length > 0) return paired.every(needsOnlyTransaction);
  if (!reachesBus(code, step)) return false;
  const type = messageClass(code, step, 0);
  const routed = type === null ? [] : transportsOf(code, type);
  if (routed.length > 0) return routed.every(isOwn);
  return [...messenger.transports.values()].every(isOwn);
}
