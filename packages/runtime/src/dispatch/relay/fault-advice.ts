// Adds advice to the relay's log lines for common configuration errors.

import { reasonOf } from '../../brokers/shared/publisher.js';
import type { LogFields } from '../../telemetry/relay-log.js';

/** Advice for errors that need an operator, matched by the database's or Node's error code, or by the AMQP client's message. */
const remedies: readonly (readonly [signs: RegExp, remedy: string])[] = [
  [
    /^(?:42P01|ER_NO_SUCH_TABLE)$/,
    "run the migrations of the service on this database; 'outboxify migration outbox --write' writes the one that makes the table",
  ],
  [
    /^(?:28P01|28000|ER_ACCESS_DENIED_ERROR)$/,
    'correct user and password in the database URL, or wherever the service configures them',
  ],
  [
    /^(?:3D000|ER_BAD_DB_ERROR|ER_DBACCESS_DENIED_ERROR)$/,
    'correct the name of the database in the database URL, or wherever the service configures it, or create the database',
  ],
  [
    /^Handshake terminated by server: 403/,
    'correct user and password in AMQP_URL, or wherever the service configures them',
  ],
  [
    /^Expected ConnectionOpenOk/,
    'RabbitMQ has no such virtual host, or not for this user: correct the path of AMQP_URL, or wherever the service configures it, or create the virtual host',
  ],
  [
    /^Invalid URL$|ENOTFOUND/,
    "look at the address and its host; in a password, '/' is written as %2F, '#' as %23, '?' as %3F and '@' as %40",
  ],
];

/** Returns the log fields for an error: the reason, and the remedy if one is known. */
export function explain(error: unknown): LogFields {
  const [code, reason] = [codeOf(error), reasonOf(error)];
  const [, remedy] = remedies.find(([signs]) => signs.test(code) || signs.test(reason)) ?? [];
  return { reason, ...(remedy === undefined ? {} : { remedy }) };
}

/** Sequelize wraps the driver's error in `original`. */
function codeOf(error: unknown): string {
  if (typeof error !== 'object' || error === null) return '';
  const { code, original } = error as { readonly code?: unknown; readonly original?: unknown };
  return typeof code === 'string' ? code : codeOf(original);
}
