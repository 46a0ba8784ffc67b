import { randomUUID } from 'node:crypto';
import type { Row, TestDatabase } from '../drivers/server.js';

/** A write fails by a duplicate key, the outbox by a constraint. The other two are calls that throw. */
export type Fault =
  { readonly kind: 'write' | 'publish' | 'external'; readonly id: string } | { readonly kind: 'outbox' };

export interface Message {
  readonly id: string | null;
  /** Exchange and routing key, or topic and key. */
  readonly address: string;
  /** Without `eventId` and `occurredAt`, which a rewrite adds. `step` names the publish, `about` the write before it. */
  readonly body: Row;
}

export interface Recording {
  readonly sent: Message[];
  readonly external: string[];
  /** The external calls about a row that was not committed yet. */
  readonly premature: string[];
  /** The ids of messages that had no committed row when they were sent. */
  readonly unseen: string[];
  /** The step of each job, by the id that the queue gave it. */
  readonly jobs: Map<string, string>;
}

/** Stands in for the brokers and for `fetch`. */
export interface Recorder {
  readonly clients: Record<string, unknown>;
  readonly Queue: unknown;
  /** A `body` is the id of the row that the call is about. */
  fetch(url: string, request?: { readonly body?: string }): Promise<unknown>;
  start(fault: Fault | null): Recording;
  /** Changes the fault, and goes on with the same recording. */
  setFault(fault: Fault | null): void;
  track<T>(work: Promise<T>): Promise<T>;
  /** Waits for tracked work, and returns whether there was any. */
  settle(): Promise<boolean>;
}

export function createRecorder(database: TestDatabase): Recorder {
  let recording: Recording = { sent: [], external: [], premature: [], unseen: [], jobs: new Map() };
  let fault: Fault | null = null;
  const pending: Promise<unknown>[] = [];
  const track = <T>(work: Promise<T>): Promise<T> => {
    pending.push(work.catch(() => undefined));
    return work;
  };
  const failAt = (kind: Fault['kind'], id: unknown): void => {
    if (fault?.kind === kind && 'id' in fault && fault.id === id) throw new Error(`The ${kind} failed.`);
  };
  const record = (address: string, text: unknown): Promise<unknown> => {
    const { eventId, occurredAt: _, ...body } = JSON.parse(String(text)) as Row;
    const id = typeof eventId === 'string' ? eventId : null;
    const { sent, unseen } = recording;
    sent.push({ id, address, body });
    failAt('publish', body['step']);
    if (id === null) return Promise.resolve();
    return track(database.rows('outbox').then((rows) => JSON.stringify(rows).includes(id) || unseen.push(id)));
  };
  const createClient = (isOpen: boolean): object => {
    const setOpen = (value: boolean) => async (): Promise<void> => void (isOpen = value);
    const assertOpen = (): void => {
      if (!isOpen) throw new Error('The client is not connected.');
    };
    return {
      connect: setOpen(true),
      disconnect: setOpen(false),
      close: setOpen(false),
      publish(exchange: string, key: string, content: Buffer): boolean {
        assertOpen();
        void record(`${exchange} ${key}`, content);
        return true;
      },
      async send({ topic, messages }: { topic: string; messages: readonly Row[] }): Promise<unknown[]> {
        assertOpen();
        for (const { key, value } of messages) await record(`${topic} ${String(key)}`, value);
        return [];
      },
    };
  };
  return {
    clients: {
      channel: createClient(true),
      producer: createClient(true),
      connection: { createChannel: async () => createClient(true) },
      kafka: { producer: () => createClient(false) },
    },
    Queue: class {
      constructor(readonly name: string) {}
      async add(name: string, data: Row, { jobId = randomUUID() } = {}): Promise<object> {
        recording.jobs.set(jobId, String(data['step']));
        await record(`${this.name} ${name}`, JSON.stringify(data));
        return { id: jobId, name, data };
      }
    },
    async fetch(url, { body } = {}) {
      const id = url.slice(url.lastIndexOf('/') + 1);
      recording.external.push(id);
      failAt('external', id);
      const { premature } = recording;
      if (body !== undefined)
        await track(
          database.rows('items').then((rows) => rows.some((row) => row['id'] === body) || premature.push(id)),
        );
      return { ok: true, text: async () => '3' };
    },
    start(next) {
      fault = next;
      return (recording = { sent: [], external: [], premature: [], unseen: [], jobs: new Map() });
    },
    setFault: (next) => void (fault = next),
    track,
    settle: async () => (await Promise.all(pending.splice(0))).length > 0,
  };
}
