// Lets recovery resend stored messages through the service's Kafka producer.

import { toFault } from '../classify-error.js';
import { watchKafkaRecord } from '../direct-publish.js';
import { BrokerFault } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import type { Resender } from '../shared/resender.js';
import { optionsOf } from '../shared/stored-message.js';
import { kafkaServerOf } from './client-server.js';
import { refusalIn } from './errors.js';
import { kafkaLimits, toCapturedKafkaMessage } from './stored-message.js';
import type { KafkaMessage } from './stored-message.js';

interface Producer {
  send(record: object): Promise<unknown>;
}

interface Sending extends Outgoing {
  readonly message: KafkaMessage;
  readonly request?: object | undefined;
  readonly compression: unknown;
}

const gatherings = new WeakMap<Producer, Gathering<Sending>>();

/** Lets recovery resend through a producer of kafkajs or of Confluent's KafkaJS API. It sends in batches, which keeps the order. */
export const kafkaResender: Resender = {
  order: 'connection',
  serverOf: kafkaServerOf,
  async send(given, message) {
    const [producer, { delivery, payload }] = [given as Producer, message];
    const gathering = gatherings.get(producer) ?? createGathering(producer);
    gatherings.set(producer, gathering);
    await gathering.add({
      destination: delivery.destination,
      bytes: Buffer.byteLength(payload) + Buffer.byteLength(JSON.stringify([delivery.key, delivery.headers])),
      message: toCapturedKafkaMessage(message),
      compression: optionsOf(delivery)['compression'],
      request: optionsOf(delivery)['request'] as Sending['request'],
    });
  },
};

/**
 * Sends one request at a time. kafkajs fetches metadata for all in-flight topics together, so a missing one would fail
 * the others. An outage also fails the waiting requests, which would otherwise pile up during the client's retries.
 */
function createGathering(producer: Producer): Gathering<Sending> {
  let last: Promise<unknown> | null = null;
  const sendInTurn = async (items: readonly Sending[]): Promise<readonly Answer[]> => {
    const passOutage = (error: unknown): void => {
      if (error instanceof BrokerFault) throw error;
    };
    const turn = Promise.resolve(last)
      .catch(passOutage)
      .then(() => sendRequest(producer, items));
    last = turn;
    try {
      return await turn;
    } finally {
      if (last === turn) last = null;
    }
  };
  return new Gathering<Sending>({ limits: kafkaLimits, isOrdered: () => true, send: sendInTurn });
}

async function sendRequest(producer: Producer, items: readonly Sending[]): Promise<readonly Answer[]> {
  const topic = items[0]?.destination ?? '';
  // A request has one codec, and splitting it would change the order.
  const compression = items.find((item) => item.compression !== undefined)?.compression;
  const messages = items.map(({ message }) => message);
  const record = { ...items[0]?.request, topic, messages, ...(compression === undefined ? {} : { compression }) };
  const watched = watchKafkaRecord(record);
  let missing: ReadonlySet<unknown>;
  try {
    const answer = await producer.send(watched?.record ?? record);
    missing = new Set(watched?.findMissing(answer));
  } catch (error) {
    const fault = toFault(undefined, error, [topic]);
    if (refusalIn(error)?.isOfTopic === true) return items.map(() => fault);
    throw fault;
  }
  return answerEach(producer, items, missing);
}

/** kafkajs skips a message for a partition that the topic lacks, and its retry can drop one. It drops none that is sent alone. */
async function answerEach(
  producer: Producer,
  items: readonly Sending[],
  missing: ReadonlySet<unknown>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  const sendAlone = async (item: Sending): Promise<Answer> => {
    const { partition = 'for this message' } = item.message;
    if (items.length === 1) return new Error(`the topic '${item.destination}' has no partition ${partition}`);
    const outage = answers.find((answer) => answer instanceof BrokerFault);
    return (
      outage ??
      sendRequest(producer, [item]).then(
        ([answer = null]) => answer,
        (fault: Error) => fault,
      )
    );
  };
  for (const item of items) answers.push(missing.has(item.message) ? await sendAlone(item) : null);
  return answers;
}
