// Handles pg-boss's throttled and dropped jobs when `CallPublisher` repeats a call.

import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { idForSlot, logDrop } from '../shared/deduplication-ids.js';
import type { Fields } from '../shared/stored-message.js';

interface PgBoss {
  getQueue?(name: unknown): Promise<unknown>;
}

/** Whether a call adds a job to pg-boss. The client is known by its methods, because a route has only the name of its variable. */
export function isPgBossSend(client: object, method: string): boolean {
  return method.startsWith('send') && 'sendThrottled' in client && 'sendDebounced' in client;
}

/** pg-boss takes one job of a key in each time slot. Returns the arguments with a key that also names the slot of a late job. */
export function withLateKey(
  method: string,
  args: readonly unknown[],
  message: CapturedOutboxMessage,
): readonly unknown[] {
  const [name, data, given, seconds, key] = args;
  const lateKey = (own: unknown, slotSeconds: unknown): unknown => {
    const text = typeof own === 'string' || typeof own === 'number' ? String(own) : '';
    const id = idForSlot(text, message, Number(slotSeconds) * 1_000);
    return id === text ? own : id;
  };
  if (method === 'sendThrottled' || method === 'sendDebounced')
    return [name, data, given, seconds, lateKey(key, seconds)];
  const withKey = (value: unknown): unknown => {
    const options = Object(value) as Fields;
    const { singletonKey, singletonSeconds, singletonMinutes, singletonHours } = options;
    const slot = Number(singletonHours) * 3_600 || Number(singletonMinutes) * 60 || Number(singletonSeconds);
    return slot > 0 ? { ...options, singletonKey: lateKey(singletonKey, slot) } : value;
  };
  if (typeof name === 'string') return args.map((each, at) => (at === 2 ? withKey(each) : each));
  const request = Object(name) as Fields;
  return [{ ...request, options: withKey(request['options']) }];
}

/** Explains a send that has resolved to null. Version 10 does that for a missing queue too. */
export async function checkUnstoredJob(
  boss: PgBoss,
  [first]: readonly unknown[],
  message: CapturedOutboxMessage,
): Promise<void> {
  const name = typeof first === 'string' ? first : (Object(first) as Fields)['name'];
  if (boss.getQueue !== undefined && !(await boss.getQueue(name)))
    throw new Error(
      `pg-boss has no queue '${String(name)}'. Create it, or check the database and schema of the route's client.`,
    );
  logDrop(message);
}
