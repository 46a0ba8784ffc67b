// Turns an error into a line that is safe to log, without credentials or quoted payloads.

const maxLength = 500;
const maxDepth = 6;

/** Knex puts the statement, with its values, before the driver's message. */
const statementOfKnex = /^\s*(?:select|insert|update|delete|with)\s[^]* - /i;
/** Drizzle's message is the statement with its values. The driver's error is the cause. */
const statementOfDrizzle = /^Failed query: /;

/** Where Redis, kafkajs, V8 and Node begin to quote the value that they refuse. */
const quotes: readonly RegExp[] = [
  /, with args beginning with:[^]*/,
  /(?<=^Invalid message without value for topic "[^"]*"): [^]*/,
  /(?<=^Invalid messages array) \[[^]*\](?= for topic)/,
  /(?<=^Converting circular structure to JSON)[^]*/,
  /(?<=^Unexpected token)[^]*(?= is not valid JSON$)/,
  /(?<=\. Received type \w+) \([^]*/,
];

/** Returns an error's message on one line. Its other fields may hold a payload or a password, so they are left out. */
export function describeError(error: unknown): string {
  const message = withoutQuotedValues(findMessage(error, 0).replace(statementOfKnex, ''));
  return withoutCredentials(message).replace(/\s+/g, ' ').trim().slice(0, maxLength);
}

export function withoutQuotedValues(message: string): string {
  return quotes.reduce((text, quote) => text.replace(quote, ''), message);
}

/** Removes user and password from each address in a text, also where the password is a parameter. Our own example stays. */
export function withoutCredentials(text: string): string {
  return text
    .replace(/:\/\/(?!user:password@host\b)\S*@/g, '://')
    .replace(/\b(password|pwd|SharedAccessKey)=[^\s&;]+/gi, '$1=***');
}

function findMessage(error: unknown, depth: number): string {
  if (typeof error !== 'object' || error === null) return String(error);
  const { message, code, name, cause, err, errors } = error as Readonly<Record<string, unknown>>;
  if (isText(message) && !statementOfDrizzle.test(message)) return message;
  // Nest's clients wrap the error in `err`, and a host with several addresses fails with one error for each.
  const inner: unknown = cause ?? err ?? (Array.isArray(errors) ? errors[0] : undefined);
  if (inner !== undefined && depth < maxDepth) return findMessage(inner, depth + 1);
  return [code, name].find(isText) ?? 'The error has no message.';
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
