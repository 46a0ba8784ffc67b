import type { Verdict } from './verdict.js';

const SECRET =
  /(?:^|_)(?:pass(?:word|wd|phrase)(?:_hash)?|secret|credentials?|authorization|jwt|otp|(?<!(?:page|next|continuation|lock)_)token|(?:api|access|secret|private|signing|encryption)_?key|(?:reset|verification|magic|invite|activation)_(?:code|link|url))$/;

const REMEDY =
  "To encrypt the payload, or to clear it once sent, see 'Sensitive payloads' in outboxify's docs/operations.md.";

/** A broker forgets a message soon. The outbox keeps it, where other people and the backups can read it. */
export function noteSecretFields(verdict: Verdict, message: string, fields: readonly string[]): void {
  verdict.notes.add(() => describeSecrets(message, fields));
}

export function describeSecrets(message: string, fields: readonly string[]): string | null {
  const names = fields.filter((name) =>
    SECRET.test(
      name
        .replace(/([a-z\d])-?([A-Z])/g, '$1_$2')
        .replaceAll('-', '_')
        .toLowerCase(),
    ),
  );
  if (names.length === 0) return null;
  return `${message} appears to hold a secret (${names.map((name) => `'${name}'`).join(', ')}). It is now stored unencrypted in the outbox table, and so in backups and replicas, until its row is purged. Send an id instead, or restrict who can read that table. ${REMEDY}`;
}

export function describeUnseenFields(message: string): string {
  return `The source does not show all fields of ${message}. They are now stored in plain text in the outbox table, even those that the service encrypts in its own tables. ${REMEDY}`;
}
