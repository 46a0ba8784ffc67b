// Makes the RabbitMQ, MQTT or Kafka driver inside a Nest client wait for the broker's confirmation. `NestPublisher`
// calls it.

import { ClientKafka, ClientMqtt, ClientRMQ } from '@nestjs/microservices';
import type { ClientProxy } from '@nestjs/microservices';
import { BrokerFault, DestinationFull, reasonOf } from '../shared/publisher.js';
import { intercept, MessageRejected } from './pending-emit.js';
import type { ConfirmedCall } from './pending-emit.js';

/** The parts of the drivers that are used here. Their own types are not imported, because a service may not have them installed. */
interface ChannelWrapper {
  addSetup(
    setup: (channel: { on(event: 'return', listener: (message: ReturnedMessage) => void): unknown }) => Promise<void>,
  ): Promise<void>;
}

interface HasHeaders {
  readonly headers?: Readonly<Record<string, unknown>>;
}

interface ReturnedMessage {
  readonly fields: { readonly exchange: string; readonly routingKey: string };
  readonly properties: HasHeaders;
}

const prepared = new WeakMap<object, Promise<void>>();

/**
 * Makes the driver of a connected client confirm the relay's messages. Returns false if the transport cannot.
 * It works below the client because Nest passes options only through its own serializers, and drops some answers.
 */
export async function enableConfirms(client: ClientProxy): Promise<boolean> {
  if (client instanceof ClientRMQ) await prepareOnce(client['channel'], prepareChannel);
  else if (client instanceof ClientMqtt)
    await prepareOnce(client['mqttClient'], (driver) => intercept(driver, 'publish', publishToMqtt));
  else if (client instanceof ClientKafka)
    await prepareOnce(client['producer'], (driver) => intercept(driver, 'send', sendToKafka));
  else return false;
  return true;
}

function prepareOnce(driver: unknown, prepare: (driver: object) => Promise<void> | void): Promise<void> {
  if (typeof driver !== 'object' || driver === null) throw new BrokerFault('the Nest client is not connected');
  const preparing = prepared.get(driver) ?? Promise.resolve(prepare(driver));
  prepared.set(driver, preparing);
  return preparing;
}

/** RabbitMQ also confirms a message that no queue takes. If the message is mandatory, it returns it before the confirmation. */
function prepareChannel(wrapper: object): Promise<void> {
  const inFlight = new Map<string, Set<{ returned?: ReturnedMessage }>>();
  const publish =
    (optionsAt: number): ConfirmedCall =>
    async (call, args, { id, headers, isMandatory }) => {
      const given = args[optionsAt] as HasHeaders | undefined;
      const options = {
        messageId: id,
        ...given,
        persistent: true,
        mandatory: isMandatory,
        headers: { ...headers, ...given?.headers, eventId: headers['eventId'] },
      };
      const attempt: { returned?: ReturnedMessage } = {};
      const eventId = String(headers['eventId']);
      const attempts = inFlight.get(eventId) ?? new Set();
      inFlight.set(eventId, attempts.add(attempt));
      try {
        await call(...args.slice(0, optionsAt), options);
      } catch (error) {
        throw /nacked/.test(reasonOf(error))
          ? new DestinationFull('RabbitMQ did not accept the message: a queue is full or unavailable')
          : error;
      } finally {
        attempts.delete(attempt);
        if (attempts.size === 0) inFlight.delete(eventId);
      }
      if (attempt.returned !== undefined) throw unroutable(attempt.returned);
    };
  intercept(wrapper, 'publish', publish(3));
  intercept(wrapper, 'sendToQueue', publish(2));
  // A setup function runs again on the new channel after each reconnect.
  return (wrapper as ChannelWrapper).addSetup((channel) => {
    channel.on('return', (message) => {
      for (const attempt of inFlight.get(String(message.properties.headers?.['eventId'])) ?? [])
        attempt.returned = message;
    });
    return Promise.resolve();
  });
}

function unroutable({ fields }: ReturnedMessage): MessageRejected {
  return new MessageRejected(
    `no queue takes it (exchange '${fields.exchange}', routing key '${fields.routingKey}'): bind one, or set 'options: { mandatory: false }' in its route to drop it`,
  );
}

/** At QoS 0, the default, the broker sends no acknowledgement. */
const publishToMqtt: ConfirmedCall = (call, [topic, payload, options]) => {
  const given = options as { readonly qos?: number } | undefined;
  return new Promise<void>((resolve, reject) => {
    call(topic, payload, { ...given, qos: Math.max(given?.qos ?? 0, 1) }, (error?: Error | null) => {
      if (error) reject(error);
      else resolve();
    });
  });
};

/**
 * kafkajs resolves without an answer if `acks` is 0, and without sending if the topic lacks the partition. After a leader
 * change it can skip part of a request that spans several partitions, so each message gets a request of its own.
 */
const sendToKafka: ConfirmedCall = async (call, [record], { headers }) => {
  const { messages, ...rest } = record as { readonly topic: string; readonly messages: readonly HasHeaders[] };
  if (messages.length === 0) throw new MessageRejected('the Nest client made no Kafka message of it');
  const answers: { readonly errorCode: number }[] = [];
  for (const message of messages) {
    const answer = (await call({
      ...rest,
      acks: -1,
      messages: [{ ...message, headers: { ...headers, ...message.headers, eventId: headers['eventId'] } }],
    })) as typeof answers;
    if (!answer.some(({ errorCode }) => errorCode === 0))
      throw new MessageRejected(`Kafka did not acknowledge it: the topic '${rest.topic}' may not have its partition`);
    answers.push(...answer);
  }
  return answers;
};
