// Sends the outbox's INSERT and the COMMIT in one round trip with pg.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import type { Batched } from '../../core/connection/pool.js';
import { asRuntimeValues } from './reset-errors.js';

/** The part of pg's protocol that pg-cursor uses, too. */
interface Protocol {
  readonly stream: { cork?(): void; uncork?(): void };
  /** Before pg 8.2, all messages are built in this one buffer, so none of them may wait in a corked stream. */
  readonly writer?: unknown;
  parse(query: { readonly text: string }): void;
  bind(config: { readonly values: readonly unknown[] }): void;
  execute(config: object): void;
  sync(): void;
}

/** The native client has no protocol, and one in pipeline mode takes only pg's own queries. */
export function takesBatches(client: object): boolean {
  return hasMethod(propertyOf(client, 'connection'), 'parse') && propertyOf(client, 'pipeline') !== true;
}

/** Sends statements without results in one round trip. After an error, the server skips the rest. Resolves to its last answer. */
export function sendBatch(client: { query(query: object): unknown }, statements: readonly Batched[]): Promise<string> {
  return new Promise((resolve, reject) => {
    let answer = '';
    const batch = {
      text: statements.map(({ text }) => text).join('; '),
      // pg and tracers replace this callback with one of their own.
      callback: (error: Error | null): void => (error === null ? resolve(answer) : reject(error)),
      submit(protocol: Protocol): void {
        const stream = protocol.writer === undefined ? protocol.stream : {};
        stream.cork?.();
        for (const { text, values } of statements) {
          protocol.parse({ text });
          protocol.bind({ values: asRuntimeValues(values) });
          protocol.execute({});
        }
        protocol.sync();
        stream.uncork?.();
      },
      handleCommandComplete: ({ text }: { readonly text: string }): void => void (answer = text),
      handleDataRow: ignore,
      handleError: (error: Error): void => batch.callback(error),
      handleReadyForQuery: (): void => batch.callback(null),
    };
    client.query(batch);
  });
}
