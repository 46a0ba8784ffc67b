import { randomUUID } from 'node:crypto';
import type { Row, TestDatabase } from '../drivers/server.js';
import { leaveProcess } from './network.js';
import type { Break } from './proxy.js';
import type { Slow } from './timeouts.js';

export type Fault =
  /** A write fails by a duplicate key. The other two are calls that throw. */
  | { readonly kind: 'write' | 'publish' | 'external'; readonly id: string }
  /** Its insert violates a constraint. */
  | { readonly kind: 'outbox' }
  /** A write fails at its commit. */
  | { readonly kind: 'deferred-constraint'; readonly id: string }
  /** A publisher's guard throws, first at this step. */
  | { readonly kind: 'disconnected'; readonly id: string }
  | ({ readonly kind: 'slow' } & Slow)
  | ({ readonly kind: 'broken' } & Break);

export interface Message {
  readonly id: string | null;
  /** Exchange and routing key, or topic and key. */
  readonly address: string;
  /** Without `eventId` and `occurredAt`, which a rewrite adds. `step` names the publish, `about` the write before it. */
  readonly body: Row;
}

/** A call or a send, which others can observe. */
export interface Observation {
  readonly kind: 'call' | 'send';
  readonly step: string;
  /** The address and the body, as they were given. */
  readonly content: string;
  /** The writes that the code had begun by then. */
  readonly begun: readonly string[];
  /** The rows that another connection saw. If the code does not wait for the call, later ones may be among them. */
  seen: readonly string[];
}

export interface Recording {
  readonly observed: Observation[];
  readonly begun: string[];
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
  /** Records that the write of a row begins, and returns its id. */
  begin(id: string): string;
  start(fault: Fault | null): Recording;
  /** Changes the fault, and goes on with the same recording. */
  setFault(fault: Fault | null): void;
  track<T>(work: Promise<T>): Promise<T>;
  /** Waits for tracked work, and returns whether there was any. */
  settle(): Promise<boolean>;
}

const newRecording = (): Recording => ({
  observed: [],
  begun: [],
  sent: [],
  external: [],
  premature: [],
  unseen: [],
  jobs: new Map(),
});

export function createRecorder(database: TestDatabase): Recorder {
  let recording = newRecording();
  let fault: Fault | null = null;
  const pending: Promise<unknown>[] = [];
  const track = <T>(work: Promise<T>): Promise<T> => {
    pending.push(work.catch(() => undefined));
    return work;
  };
  const failAt = (kind: Fault['kind'], id: unknown): void => {
    if (fault?.kind === kind && 'id' in fault && fault.id === id) throw new Error(`The ${kind} failed.`);
  };
  const observe = async (kind: Observation['kind'], step: string, content: string): Promise<readonly string[]> => {
    const observation: Observation = { kind, step, content, begun: [...recording.begun], seen: [] };
    const { observed } = recording;
    observed.push(observation);
    if (kind === 'call')
      await leaveProcess().catch((error: unknown) => {
        observed.splice(observed.indexOf(observation), 1);
        throw error;
      });
    return (observation.seen = (await database.rows('items')).map(({ id }) => String(id)));
  };
  /** `idBeside` is the id in a header, a property or a job's options. */
  const record = (address: string, text: unknown, idBeside: unknown): Promise<unknown> => {
    const { eventId = idBeside, occurredAt: _, ...body } = JSON.parse(String(text)) as Row;
    const id = typeof eventId === 'string' ? eventId : null;
    const { sent, unseen } = recording;
    sent.push({ id, address, body });
    const seen = track(observe('send', String(body['step']), `${address} ${String(text)}`));
    failAt('publish', body['step']);
    if (id === null) return seen;
    return track(
      Promise.all([seen, database.rows('outbox').then((rows) => JSON.stringify(rows).includes(id) || unseen.push(id))]),
    );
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
      publish(exchange: string, key: string, content: Buffer, options?: Row): boolean {
        assertOpen();
        void record(`${exchange} ${key}`, content, options?.['messageId']);
        return true;
      },
      async send({ topic, messages }: { topic: string; messages: readonly Row[] }): Promise<unknown[]> {
        assertOpen();
        for (const { key, value, headers } of messages)
          await record(`${topic} ${String(key)}`, value, headers?.['eventId']);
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
      async add(name: string, data: Row, { jobId = randomUUID(), eventId = null } = {}): Promise<object> {
        recording.jobs.set(jobId, String(data['step']));
        await record(`${this.name} ${name}`, JSON.stringify(data), eventId);
        return { id: jobId, name, data };
      }
    },
    async fetch(url, { body } = {}) {
      const id = url.slice(url.lastIndexOf('/') + 1);
      recording.external.push(id);
      const seen = track(observe('call', id, body ?? ''));
      const { premature } = recording;
      // The other side has got a call that it fails.
      await seen;
      failAt('external', id);
      if (body !== undefined && !(await seen).includes(body)) premature.push(id);
      return { ok: true, text: async () => '3' };
    },
    begin(id) {
      recording.begun.push(id);
      return id;
    },
    start(next) {
      fault = next;
      return (recording = newRecording());
    },
    setFault: (next) => void (fault = next),
    track,
    settle: async () => (await Promise.all(pending.splice(0))).length > 0,
  };
}
