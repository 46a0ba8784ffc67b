/**
 * Warns if a message seems to hold a secret, judged by the names of its fields, such as `password` or `resetToken`. A
 * broker forgets a message soon, but the outbox table and its backups keep it in plain text.
 */
import { note, type Note } from '../../core/note.js';

/** Matches the end of a name in snake case. A token for paging or for a lock is no secret. */
const SECRET =
  /(?:^|_)(?:pass(?:word|wd|phrase)|secret|credentials?|authorization|jwt|otp|(?<!(?:page|next|continuation|lock)_)token|(?:api|access|secret|private|signing|encryption)_?key|(?:reset(?:_password)?|verify|verification|magic|invite|invitation|activation)_(?:code|link|url))(?:_hash|_digest)?$/;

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
    `${message} appears to hold ${whole}a secret (${names.map((name) => `'${name}'`).join(', ')}). The outbox table and its backups keep that unencrypted. Send an id instead, or see 'Sensitive payloads' in outboxify's docs/operations.md.`,
  );
}

export function describeUnseenFields(values: string): string {
  return `The fields of ${values} cannot be seen. The outbox stores them in plain text.`;
}
