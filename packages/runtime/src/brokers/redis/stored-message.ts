// Builds the XADD or PUBLISH command for an outbox row, for the relay and for recovery.

import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { bytesOf, optionsOf } from '../shared/stored-message.js';

export type RedisArgument = string | Buffer;

/** What is stored of a captured XADD. The field without a value holds the body. */
interface StoredEntry {
  readonly modifiers?: readonly RedisArgument[];
  readonly entryId?: RedisArgument;
  readonly fields?: readonly (readonly [RedisArgument, RedisArgument | null])[];
}

/** The command that appends a message to its stream; the id of the event is a field of its own. */
export function appendCommand(route: Extract<Route, { transport: 'redis-stream' }>, message: OutboxMessage): string[] {
  const limit = route.maxLength === undefined ? [] : ['MAXLEN', '~', String(route.maxLength)];
  return ['XADD', route.stream, ...limit, '*', route.field, message.payload, 'eventId', message.id];
}

export function isRedisRoute({ transport }: CapturedRoute): boolean {
  return transport === 'redis-stream' || transport === 'redis-pubsub';
}

/** The command that a captured message was read from: PUBLISH or XADD. */
export function capturedCommand({ transport }: CapturedRoute, message: CapturedOutboxMessage): RedisArgument[] {
  const { destination, prefix = '' } = message.delivery;
  if (transport === 'redis-pubsub') return ['PUBLISH', destination, bytesOf(message)];
  const { modifiers = [], entryId = '*', fields = [] } = optionsOf(message.delivery) as StoredEntry;
  return [
    'XADD',
    prefix + destination,
    ...modifiers,
    entryId,
    ...fields.flatMap(([name, value]) => [name, value ?? bytesOf(message)]),
  ];
}
