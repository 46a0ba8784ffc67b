// The protection and the faults of handlers in the explicit form.
import type { EventFault, Finding, StoringEvent } from '../../core/finding.js';
import type { Protection } from '../../core/outcome.js';
import { isWithin, type Span } from '../../core/place.js';
import { isWeaker } from '../../core/protection.js';
import type { WriteEffect } from '../domain/effects.js';
import type { Cover, Pair } from '../domain/occurrences.js';
import type { OutboxEvent } from '../models/libraries/outbox-events.js';
import type { ScopeCalls } from '../models/libraries/scope-calls.js';
import type { WalkFault } from '../paths/outbox-events.js';
import { spanKey } from '../symbols/keys.js';
import type { EntryWalk } from './findings.js';
import { hasStoredCall } from './publisher-writes.js';
import type { Source } from './witness.js';

/** What a write of each cover leaves of the protection, worst first. */
const LEAVES: readonly (readonly [Cover, Protection, EventFault['cause']])[] = [
  ['apart', 'gap', 'write-without-handle'],
  ['unknown', 'conditional', 'handle-unknown'],
  ['earlier', 'last-write', 'earlier-write'],
];

/** Returns the event that stores the message of these pairs, unless the handler only calls the function that has it. */
export function findStoringEvent(handler: Span, pairs: readonly Pair[], calls: ScopeCalls): StoringEvent | undefined {
  const [first] = pairs;
  if (first?.storedBy === undefined || pairs.some(({ storedBy }) => storedBy === undefined)) return undefined;
  const span = first.storedBy.event;
  const findWrite = (cover: Cover): WriteEffect | undefined =>
    pairs.findLast(({ storedBy }) => storedBy?.cover === cover)?.write.effect;
  // The ORM makes the write of a hook, so no helper below the hook's wrapper has a finding for it.
  const isOfHook = pairs.every(({ write }) => write.stack.length === 0 && !isWithin(write.effect.span, handler));
  if (!isWithin(span, handler) && !isOfHook && findWrite('shared') === undefined) return undefined;
  const event = { span, isLate: first.storedBy.isLate && !hasStoredCall(first.publish.stack, calls) };
  const isSentFirst = pairs.every(({ storedBy }) => storedBy?.cover === 'later');
  for (const [cover, protection, cause] of LEAVES) {
    const write = isSentFirst ? first.write.effect : findWrite(cover);
    if (write !== undefined) return { ...event, protection, culprit: { cause, span: write.span, line: write.line } };
  }
  return { ...event, protection: 'all-writes' };
}

/** Returns each fault once. `findings` are those before `applyScopes`. */
export function listEventFaults(
  events: ReadonlyMap<string, OutboxEvent>,
  found: { readonly entries: readonly EntryWalk[]; readonly findings: readonly Finding[] },
  { textOf }: Source,
  isCaptured: (finding: Finding) => boolean,
): readonly EventFault[] {
  const unsent = [...events.values()]
    .filter(({ isStored, isSent }) => isStored && !isSent)
    .map(({ span, line }): WalkFault => ({ cause: 'send-missing', span, line, event: span }));
  const unopened = [...events.values()].flatMap(({ unopened: call, span }): WalkFault[] =>
    call === undefined ? [] : [{ cause: 'no-database', ...call, event: span }],
  );
  const ofFindings = found.findings.flatMap((finding): WalkFault[] => {
    const { event, publish } = finding;
    const call = event && events.get(spanKey(event.span));
    if (event === undefined || call === undefined) return [];
    if (call.events.length === 0) return [{ cause: 'no-route', span: call.span, line: call.line, event: call.span }];
    const atPublish = { span: publish.span, line: publish.line, event: call.span };
    if (!isCaptured(finding)) return [{ cause: 'not-captured', ...atPublish }];
    if (event.isLate) return [{ cause: 'publisher-waits', ...atPublish }];
    const isUntrue = isWeaker(event.protection, call.protection ?? 'all-writes');
    return isUntrue && event.culprit !== undefined ? [{ ...event.culprit, event: call.span }] : [];
  });
  const all = [...found.entries.flatMap(({ walk }) => walk.eventFaults), ...ofFindings, ...unsent, ...unopened];
  // Of two faults at one place, the later one counts.
  const worstLast = all.toSorted((a, b) => Number(a.cause !== 'earlier-write') - Number(b.cause !== 'earlier-write'));
  const byPlace = new Map(worstLast.map((fault) => [spanKey(fault.span), fault]));
  return [...byPlace.values()].map(({ cause, span, line, event }) => ({
    cause,
    span,
    file: span.file,
    line,
    text: textOf(span),
    event,
    handler: events.get(spanKey(event))?.handler ?? '',
  }));
}
