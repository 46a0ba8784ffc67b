// Turns a captured call into outbox rows.
import type { Bus, CapturedCall, CapturedMessage, ClientCall } from '../../brokers/shared/bus.js';
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import { toAggregateId } from '../../message/aggregate-id.js';
import { allows } from '../../message/delivery.js';
import type { CapturedRoute, Delivery } from '../../message/delivery.js';
import { integrationEvent } from '../../message/integration-event.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { readTraceFields } from '../../telemetry/propagation.js';
import type { TraceFields } from '../../telemetry/propagation.js';
import { completeLater } from '../state/incomplete-rows.js';
import type { LevelOptions, SendMode } from '../state/options.js';

export type Send = (args: readonly unknown[], onSent?: OnSent) => unknown;

/** `isBlock`: the send is the callback of `captureCall`, which waits for the client's result itself. */
export type Call = ClientCall & { readonly isBlock?: boolean };

export interface ReadRows extends Omit<CapturedCall, 'messages'> {
  readonly rows: readonly (OutboxRow & { readonly delivery: string })[];
  readonly mode: SendMode;
}

type SendOptions = Pick<LevelOptions, 'events' | 'send' | 'aggregate'>;

export function readRows(options: SendOptions, bus: Bus, call: ClientCall): ReadRows {
  const routes = options.events.filter(({ transport }) => transport === bus.transport);
  const [fallback] = routes;
  if (fallback === undefined)
    throw new Error(`A message for '${bus.transport}' has no route among the 'events' of withOutbox. Add one.`);
  const { messages, args, result } = bus.read(call, newId);
  const trace = readTraceFields();
  const rows = messages.map((message) => {
    const route = routeOf(routes, message.delivery) ?? fallback;
    const row = toRow(route, message, trace, options);
    const { serialize } = message;
    if (serialize !== undefined) completeLater(row, async () => toRow(route, await serialize(), trace, options));
    return row;
  });
  return { rows, args, result, mode: modeOf(options, rows[0]?.type ?? fallback.type) };
}

/** An older `integration-event` file leaves out the digits by which a copied id is recognised. */
export function newId(): string {
  const { eventId } = integrationEvent({});
  return `${eventId.slice(0, 19)}b0c5-e1${eventId.slice(26)}`;
}

/** A message that no route allows is stored anyway. The relay then marks it as failed, and it can be retried. */
export function routeOf(routes: readonly CapturedRoute[], { destination, name }: Delivery): CapturedRoute | undefined {
  const allowing = routes.filter((route) => allows(route, destination));
  const named = (wanted: string | undefined): CapturedRoute | undefined =>
    allowing.find(({ type }) => type === wanted) ?? allowing.find(({ type }) => isNamed(type, wanted));
  return named(name) ?? named(destination) ?? allowing[0];
}

/** A type has a suffix if its event's name has another route. */
export function isNamed(type: string, name: string | undefined): boolean {
  return type === name || type.replace(/\.[^.]*$/, '') === name;
}

export function modeOf({ send = 'awaited' }: SendOptions, type: string): SendMode {
  return typeof send === 'string' ? send : (send[type] ?? 'awaited');
}

function toRow(
  { type }: CapturedRoute,
  { id, payload, delivery }: CapturedMessage,
  trace: TraceFields | null,
  { aggregate }: SendOptions,
): OutboxRow & { readonly delivery: string } {
  const { key, destination } = delivery;
  // A broker orders the messages of one key within a topic or queue, whatever their types.
  const aggregateType = key ? toAggregateId(destination.replace(/^.*[/:]/, '') || type) : type;
  return {
    id,
    aggregateType: aggregate?.type ?? aggregateType,
    aggregateId: toAggregateId(aggregate?.id ?? (key || id)),
    type,
    payload,
    delivery: JSON.stringify(trace === null ? delivery : { ...delivery, trace }),
  };
}
