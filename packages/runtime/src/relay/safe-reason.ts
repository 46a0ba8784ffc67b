import { reasonOf } from './publisher.js';

/** Where Redis, kafkajs, V8 and Node begin to quote the value that they refuse. */
const quotes: readonly RegExp[] = [
  /, with args beginning with:[^]*/,
  /(?<=^Invalid message without value for topic "[^"]*"): [^]*/,
  /(?<=^Invalid messages array) \[[^]*\](?= for topic)/,
  /(?<=^Converting circular structure to JSON)[^]*/,
  /(?<=^Unexpected token)[^]*(?= is not valid JSON$)/,
  /(?<=\. Received type \w+) \([^]*/,
];

/** Like `reasonOf`, without a quoted payload or the password of a URL. Use it for a client's error that is stored or logged. */
export function safeReasonOf(error: unknown): string {
  const reason = quotes.reduce((text, quote) => text.replace(quote, ''), reasonOf(error));
  return reason.replace(/(:\/\/[^\s:/@]*:)\S*@/g, '$1***@');
}
