import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Row, TestDatabase } from '../drivers/server.js';
import type { Fault, Recorder } from './recorder.js';

/** One delivery, and what fails in it. `step` throws just before a write, `ack` when the message is acknowledged. */
export type Attempt = Fault | { readonly kind: 'step'; readonly id: string } | { readonly kind: 'ack' } | null;

/** How the subscriber answered one delivery. */
export interface Answer {
  /** For Kafka and BullMQ, a callback that resolves is an `ack`. */
  readonly calls: ('ack' | 'nack')[];
  /** Whether it was acknowledged before the inbox record of its round was committed. */
  isEarly: boolean;
  error: string | null;
}

/** What all deliveries of one message did. */
export interface Consumption {
  readonly answers: readonly Answer[];
  /** The steps that were about to write, and those whose rows are committed. A step that wrote twice is there twice. */
  readonly tried: readonly string[];
  readonly items: readonly string[];
  readonly sent: readonly string[];
  readonly lastSent: unknown;
  readonly stored: readonly string[];
  readonly external: readonly string[];
  readonly openTransactions: number;
}

export type Consume = (rounds: readonly (readonly Attempt[])[]) => Promise<Consumption>;

/** Stands in for the clients that deliver messages. */
export interface Queue {
  readonly clients: Record<string, unknown>;
  readonly Worker: unknown;
  lastWorker(): Callback;
  readonly rowId: (step: string) => string;
  /** Returns what delivers to the subscriber that was registered last. `around` runs each delivery. */
  lastSubscriber(around: (work: () => unknown) => Promise<unknown>): Consume;
}

type Callback = (message: object) => unknown;

export function createQueue(database: TestDatabase, recorder: Recorder, input: object): Queue {
  let subscriber: (eventId: string, answer: Answer) => unknown = () => undefined;
  let worker: Callback = () => undefined;
  let fault: Attempt = null;
  let tried: string[] = [];
  const answers = new WeakMap<object, Answer>();
  const settle = (answer: Answer | undefined, call: 'ack' | 'nack'): void => {
    if (answer === undefined) throw new Error('This is not the message that was delivered.');
    if (call === 'ack' && fault?.kind === 'ack') throw new Error('The acknowledgement failed.');
    answer.calls.push(call);
    if (call === 'ack')
      void recorder.track(database.rows('inbox').then((rows) => (answer.isEarly = rows.length === 0)));
  };
  const bytes = (eventId: string): Buffer => Buffer.from(JSON.stringify({ ...input, eventId }));
  const ackOnReturn = (callback: Callback, toMessage: (eventId: string) => object): void => {
    subscriber = async (eventId, answer) => {
      await callback(toMessage(eventId));
      settle(answer, 'ack');
    };
  };
  const channel = {
    ...(recorder.clients['channel'] as object),
    consume(_queue: string, callback: Callback): void {
      subscriber = (eventId, answer) => {
        const message = { content: bytes(eventId), fields: {}, properties: { headers: {} } };
        answers.set(message, answer);
        return callback(message);
      };
    },
    ack: (message: object) => settle(answers.get(message), 'ack'),
    nack: (message: object) => settle(answers.get(message), 'nack'),
  };
  const consumer = {
    subscribe: () => undefined,
    run: ({ eachMessage }: { eachMessage: Callback }) =>
      ackOnReturn(eachMessage, (eventId) => ({
        topic: 'orders',
        partition: 0,
        message: { value: bytes(eventId), headers: {} },
      })),
  };
  function Worker(queueName: string, callback: Callback): void {
    worker = callback;
    ackOnReturn(callback, (eventId) => ({ queueName, id: '1', timestamp: 1, opts: {}, data: { ...input, eventId } }));
  }
  const stepOf = ({ payload }: Row): string =>
    String(((typeof payload === 'string' ? JSON.parse(payload) : payload) as Row)['step']);

  return {
    clients: { ...recorder.clients, channel, consumer },
    Worker,
    lastWorker: () => worker,
    rowId(step) {
      tried.push(step);
      if (fault?.kind === 'step' && fault.id === step) throw new Error('The step failed.');
      return fault?.kind === 'write' && fault.id === step ? 'seed' : `${step}#${tried.length}`;
    },
    lastSubscriber(around) {
      const deliver = subscriber;
      const runRound = async (eventId: string, count: number): Promise<Answer[]> => {
        const round = Array.from({ length: count }, (): Answer => ({ calls: [], isEarly: false, error: null }));
        await Promise.all(
          round.map((answer) =>
            around(() => deliver(eventId, answer)).catch((error: unknown) => (answer.error = String(error))),
          ),
        );
        do await nextTurn();
        while (await recorder.settle());
        // A delivery that skips the work, as by an early return, needs no record.
        const hasRecord = round.some(({ isEarly }) => isEarly) && (await database.rows('inbox')).length > 0;
        return round.map((answer) => ({ ...answer, isEarly: answer.isEarly && hasRecord }));
      };
      return async (rounds) => {
        await database.reset();
        const [eventId, recording] = [randomUUID(), recorder.start(null)];
        const given: Answer[] = [];
        tried = [];
        for (const round of rounds) {
          fault = round[0] ?? null;
          recorder.setFault(fault?.kind === 'publish' || fault?.kind === 'external' ? fault : null);
          const run = (): Promise<Answer[]> => runRound(eventId, round.length);
          given.push(...(await (fault?.kind === 'outbox' ? (database.withoutOutbox?.(run) ?? run()) : run())));
        }
        const ids = (await database.rows('items')).map(({ id }) => String(id)).filter((id) => id !== 'seed');
        return {
          answers: given,
          tried,
          items: ids.map((id) => id.replace(/#.*/, '')).sort(),
          sent: recording.sent.map(({ body }) => String(body['step'])).sort(),
          lastSent: recording.sent.at(-1)?.body['step'],
          stored: (await database.rows('outbox')).map(stepOf).sort(),
          external: [...recording.external].sort(),
          openTransactions: await database.openTransactions(),
        };
      };
    },
  };
}
