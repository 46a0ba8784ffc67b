/**
 * Warns if a message seems to hold a secret, judged by the names of its fields, such as `password` or `resetToken`,
 * or by a value that the service hashes before it stores it.
 * The outbox has a message in plain text until it is sent, and so has a backup from that time.
 */
import { note, type Note } from '../../core/note.js';

/** Matches the end of a name in snake case. A token for paging or for a lock is no secret. */
const SECRET =
  /(?:^|_)(?:pass(?:word|wd|phrase)|secret|credentials?|authorization|jwt|otp|(?<!(?:page|next|continuation|lock)_)token|(?:api|access|secret|private|signing|encryption)_?key|(?:reset(?:_password)?|verify|verification|magic|invite|invitation|activation)_(?:code|link|url))(?:_hash|_digest)?$/;

const KEPT_UNENCRYPTED =
  "The outbox keeps that unencrypted until it is sent, and so does a backup from that time. Send an id instead, or see 'Sensitive payloads' in outboxify's docs/operations.md.";

/** True for a name such as `id`, `userId` or `order_ids`. */
export function isIdName(name: string): boolean {
  return /(?:^id|Id|_id)s?$/.test(name);
}

export function isSecretName(name: string): boolean {
  const snakeCase = name
    .replace(/([a-z\d])-?([A-Z])/g, '$1_$2')
    .replaceAll('-', '_')
    .toLowerCase();
  return SECRET.test(snakeCase);
}

/**
 * Returns the warning, or null if no field is named like a secret. If the message holds a whole database row, `model`
 * is the name of its model.
 */
export function describeSecrets(message: string, fields: readonly string[], model?: string): Note | null {
  const names = [...new Set(fields)].filter(isSecretName);
  if (names.length === 0) return null;
  const whole = model === undefined ? '' : `a whole ${model}, and with it `;
  return note(
    'warning',
    `${message} appears to contain ${whole}a secret (${names.map((name) => `'${name}'`).join(', ')}). ${KEPT_UNENCRYPTED}`,
  );
}

/** Matches the name of a function that computes a digest, such as `hash`, `hashSync`, `sha256` or `password_hash`. */
export const HASH_FUNCTION = /hash(?!tag|map|set|id)|digest|hmac|^(?:sha\d+|md5|[bs]?crypt)|argon|pbkdf2/i;

/** Returns the warning for values of which the service stores a digest, and which it sends as they are. Null for none. */
export function describeHashedValues(message: string, values: readonly string[]): Note | null {
  const names = [...new Set(values)].filter((name) => !isSecretName(name) && !isIdName(name));
  if (names.length === 0) return null;
  return note(
    'warning',
    `${message} appears to contain ${names.map((name) => `'${name}'`).join(', ')}, of which your database keeps only a hash. ${KEPT_UNENCRYPTED}`,
  );
}

export function describeUnseenFields(values: string): Note {
  return note(
    'task',
    `The fields of ${values} cannot be seen by outboxify, so check them for secrets: they are stored in plain text.`,
  );
}
