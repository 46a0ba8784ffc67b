/** What the owner is told about a stored payload. A broker forgets a message soon; the outbox and its backups keep it. */
import { note, type Note } from '../../core/note.js';

/** Matches the end of a name in snake case. A token for paging or for a lock is no secret. */
const SECRET =
  /(?:^|_)(?:pass(?:word|wd|phrase)|secret|credentials?|authorization|jwt|otp|(?<!(?:page|next|continuation|lock)_)token|(?:api|access|secret|private|signing|encryption)_?key|(?:reset(?:_password)?|verify|verification|magic|invite|invitation|activation)_(?:code|link|url))(?:_hash|_digest)?$/;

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

/** Returns null if no field is named like a secret. `model` is that of a row which the message holds whole. */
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
