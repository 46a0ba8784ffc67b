// Decides what a relay repeats after this command, and which gate that has to meet.
import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import type { Subscriber } from '../../core/finding.js';
import { shellWord } from '../../core/invocation.js';
import type { Reason } from '../../core/outcome.js';
import { readServiceRecovery } from '../../set-up/relay/service-recovery.js';
import { canChooseRepeats, readRepeat, type Repeat } from '../../set-up/relay/settings.js';
import { canRepeat, isRepeated, needsKnownSubscriber, type Copy } from '../../plan/copies.js';
import { hasConnector } from '../../plan/connector.js';
import { refuseDiscarded } from '../../plan/discards.js';
import { hasRelay } from '../../plan/facts.js';
import type { MissingId } from '../../plan/missing-ids.js';
import { findMissingInboxes, findUnknownSubscribers, repeatGate } from '../../plan/repeat-gate.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { RelayOptions } from '../options.js';

/** Who gets the events of a service. */
export interface Audience {
  readonly service: ServiceConfig;
  readonly copies: readonly Copy[];
  readonly subscribers: readonly Subscriber[];
  readonly missingIds: readonly MissingId[];
  /** What stands against a relay that repeats every event. */
  readonly gate: readonly Reason[];
}

export interface RepeatPlan {
  readonly repeat: Repeat;
  /** What `--force` overrides. */
  readonly gate: readonly Reason[];
  /** What it does not. */
  readonly obstacles: readonly Reason[];
  /** Says which events arrive twice from now on. */
  readonly summary: string;
  /** Whether to suggest `--repeat` for a separate relay. */
  readonly needsTrial: boolean;
  /** Whether the flags only change what an existing relay repeats. */
  readonly isAdjustment: boolean;
}

const OF_ANY_RELAY: readonly string[] = ['no-routes', 'unresolved-route'];
const NOTHING_TO_REPEAT: Reason = {
  code: 'no-stored-events',
  message:
    "No handler at dual-publish was found, so there is nothing to repeat. Name the event after '--repeat', or leave that out.",
};
const PROCESS_FLAGS = ['module', 'transport', 'leader', 'deploy', 'with'] as const;

export function planRepeat(workspace: Workspace, options: RelayOptions, audience: Audience): RepeatPlan {
  const { service, copies } = audience;
  const exists = hasRelay(workspace, service);
  const recovery = readServiceRecovery(workspace, service);
  const isStopping = options.repeat === false;
  const moves =
    options.inside === true ? recovery?.relay !== 'inside' : PROCESS_FLAGS.some((flag) => options[flag] !== undefined);
  const isAdjustment = exists && options.repeat !== undefined && !moves;
  const selected = selectCopies(audience, options.repeat);
  const asked = selected.filter(canRepeat);
  const leftOut = describeLeftOut(selected.filter((copy) => !canRepeat(copy)));
  const kept = isStopping && canChooseRepeats(workspace, service) ? [] : readRepeat(workspace, service, exists);
  if (kept === 'all') {
    const cause = explainRepeatingAll(service);
    return {
      repeat: 'all',
      gate: isStopping ? [] : [...findUnknownSubscribers(asked), ...audience.gate],
      obstacles: isStopping ? [cause] : refuseDiscarded(workspace, exists ? asked : copies),
      summary: `Every event at dual-publish arrives twice, so deploy the inbox of every subscriber first. ${cause.message}${leftOut}`,
      needsTrial: false,
      isAdjustment,
    };
  }
  const repeat = [...new Set([...kept, ...asked.map(({ entry }) => entry)])];
  const addsProcess = !isAdjustment && options.inside !== true;
  const unrecovered = addsProcess ? copies.filter(({ route }) => recovery?.unrecoveredTypes.includes(route.type)) : [];
  const gated = [...new Set([...asked, ...unrecovered.filter(canRepeat)])];
  const repeated = copies.filter((copy) => gated.includes(copy) || isRepeated(copy, { repeat, recovery }));
  return {
    repeat,
    gate: [
      ...audience.gate.filter(({ code }) => OF_ANY_RELAY.includes(code) && !isAdjustment),
      ...findUnknownSubscribers(gated.filter((copy) => asked.includes(copy) || needsKnownSubscriber(copy))),
      ...findMissingInboxes(gated, audience),
      ...suggestFewer(asked, audience),
      ...(options.repeat === true && selected.length === 0 ? [NOTHING_TO_REPEAT] : []),
    ],
    obstacles: refuseDiscarded(workspace, gated),
    summary: describeRepeated(repeated.filter((copy) => isPublished(copy) || asked.includes(copy))) + leftOut,
    needsTrial: repeat.length === 0 && (copies.length === 0 || copies.some(canRepeat)),
    isAdjustment,
  };
}

/** A connector sends every row. One that exists, or that is for a service of an earlier release, keeps the gate that it had. */
export function connectorGate(workspace: Workspace, { service, copies, gate }: Audience): readonly Reason[] {
  const addsCopies =
    !hasConnector(workspace, service) && readRepeat(workspace, service, hasRelay(workspace, service)) !== 'all';
  return [...(addsCopies ? findUnknownSubscribers(copies.filter(needsKnownSubscriber)) : []), ...gate];
}

function isPublished({ handlers }: Copy): boolean {
  return handlers.length > 0;
}

function selectCopies({ service, copies }: Audience, wanted: RelayOptions['repeat']): readonly Copy[] {
  if (wanted === undefined || wanted === false || copies.length === 0) return [];
  if (wanted === true) return copies.filter(isPublished);
  return wanted.flatMap((word) => {
    const exact = copies.filter(({ entry, name, route }) => [entry, name, route.type].includes(word));
    const loose = copies.filter(({ route }) =>
      [route.destination, ...(route.jobs ?? []), ...(route.classes ?? [])].includes(word),
    );
    const found = exact.length > 0 ? exact : loose;
    // The other jobs of a queue may be at outbox-only already.
    if (found.length > 0) return found.some(isPublished) ? found.filter(isPublished) : found;
    throw new UsageError(`'${service.name}' stores no event or job called '${word}'.`, {
      code: 'option-not-possible',
      hint: `'--repeat' takes ${listNames(copies)}. Any other event needs its handler at dual-publish first.`,
    });
  });
}

function suggestFewer(asked: readonly Copy[], audience: Audience): readonly Reason[] {
  const ready = asked.filter((copy) => repeatGate([copy], audience).length === 0);
  if (ready.length === 0 || ready.length === asked.length) return [];
  const names = ready.map(({ name }) => shellWord(name)).join(' ');
  return [{ code: 'gate-not-met', message: `To repeat only the events that are ready, use: --repeat ${names}` }];
}

function describeRepeated(copies: readonly Copy[]): string {
  if (copies.length === 0)
    return 'The relay does not repeat an event that its handler has published, so it needs no inbox.';
  return `The relay sends a second copy of ${listNames(copies)}, with the same event id. Deploy the subscribers' inboxes first.`;
}

function describeLeftOut(copies: readonly Copy[]): string {
  if (copies.length === 0) return '';
  const calls = copies.flatMap(({ route }) => route.captured?.destinations ?? []).map((name) => `'${name}'`);
  return ` Stored calls are left out (${calls.join(', ')}): no inbox can catch what a second run removes, replaces or writes. An unsent one is still delivered.`;
}

function explainRepeatingAll({ name }: ServiceConfig): Reason {
  return { code: 'no-recovery', message: `'${name}' has no recovery, so its relay has to repeat every event.` };
}

function listNames(copies: readonly Copy[]): string {
  return copies.map(({ name }) => `'${name}'`).join(', ');
}
