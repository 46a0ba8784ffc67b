// JetStream answers "no responders" both if no stream has a subject, which rejects the message, and if the stream has
// no leader, which is an outage. This file asks the server which it is.

import { hasMethod, propertyOf } from '../../common/reflection.js';

interface Connection {
  request(subject: string, data: Buffer): Promise<{ readonly data: Uint8Array }>;
}

/** For the package `nats`, and for those of `@nats-io`, which may wrap the error. */
export function isNoResponders(error: unknown): boolean {
  if (propertyOf(error, 'code') === '503') return propertyOf(error, 'api_error') === undefined;
  return [error, propertyOf(error, 'cause')].some(
    (each) => hasMethod(each, 'isNoResponders') && (each as { isNoResponders(): boolean }).isNoResponders(),
  );
}

/** Returns an error that counts as an outage if the subject's stream is down, and otherwise the given one. Never rejects. */
export async function explainNoResponders(connection: unknown, subject: unknown, error: unknown): Promise<unknown> {
  if (!isNoResponders(error) || !hasMethod(connection, 'request')) return error;
  if (!(await mayHaveStream(connection as Connection, subject))) return error;
  return Object.assign(new Error(`the stream of '${String(subject)}' does not answer`), { code: 'STREAM_UNAVAILABLE' });
}

async function mayHaveStream(connection: Connection, subject: unknown): Promise<boolean> {
  try {
    const { data } = await connection.request('$JS.API.STREAM.NAMES', Buffer.from(JSON.stringify({ subject })));
    const { total, error } = JSON.parse(Buffer.from(data).toString()) as Readonly<Record<string, unknown>>;
    // 10008: the cluster itself has no leader.
    return Number(total) > 0 || propertyOf(error, 'err_code') === 10008;
  } catch (error) {
    // Nobody answers during an election either. A server without JetStream, or a missing permission, says so at once.
    return !isNoResponders(error) && !/permission/i.test(String(error));
  }
}
