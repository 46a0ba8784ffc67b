// Lets recovery resend a stored message through the service's SQS, SNS or EventBridge client.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { findFailedEntries } from '../shared/failed-entries.js';
import type { Resender } from '../shared/resender.js';
import { bytesOf, delayOf, optionsOf, without } from '../shared/stored-message.js';
import type { Fields } from '../shared/stored-message.js';
import { toCapturedAwsEntry } from './batch-entry.js';
import { awsServerOf, learnServer } from './client-server.js';

/** The class of a command in version 3 of the SDK. Version 2 has none. */
type Command = new (input: never) => unknown;

/** A Producer of sqs-producer. An SqsService has one for each queue. */
interface Producer {
  readonly queueUrl: string;
  send(message: object): Promise<unknown>;
}

const maxDelaySeconds = 900;

/** Temporary errors: throttling, or credentials that the SDK renews. A wrong key is not temporary. */
const passingCodes = /Throttl|TooManyRequests|LimitExceeded|OverLimit|SlowDown|Expired/;

/**
 * Lets recovery resend through an SQS client, a Producer of sqs-producer, or the SqsService of `@ssut/nestjs-sqs`. For
 * a client of version 3 of the SDK, pass `SendMessageCommand`.
 */
export function sqsResender(command?: Command): Resender {
  return {
    isOutage,
    order: 'key',
    serverOf: (client) => awsServerOf(propertyOf(listProducers(client)?.[0], 'sqs') ?? client),
    fits(client, message) {
      if (listProducers(client) !== null) return isInRegion(propertyOf(findProducer(client, message), 'sqs'), message);
      // Clients of both versions may have one name. Only version 3 has `send`, which needs the command.
      if (command === undefined && hasMethod(client, 'send')) return false;
      return isInRegion(client, message);
    },
    send(client, message) {
      const delay = delayOf(message.delivery);
      const entry: Fields = {
        ...entryOf(message),
        QueueUrl: message.delivery.destination,
        MessageBody: bytesOf(message).toString(),
        ...(delay === null ? {} : { DelaySeconds: Math.min(Math.ceil(delay / 1_000), maxDelaySeconds) }),
      };
      // A service with producers need not depend on the SDK, so there may be no command.
      return (
        findProducer(client, message)?.send({
          ...optionsOf(message.delivery),
          id: message.id,
          body: entry['MessageBody'],
          groupId: entry['MessageGroupId'],
          deduplicationId: entry['MessageDeduplicationId'],
          delaySeconds: entry['DelaySeconds'],
          messageAttributes: entry['MessageAttributes'],
        }) ?? request(client, command ?? 'sendMessage', entry)
      );
    },
  };
}

/** Lets recovery resend through an SNS client. With version 3 of the SDK, pass `PublishCommand`. */
export function snsResender(command?: Command): Resender {
  return {
    isOutage,
    order: 'key',
    serverOf: awsServerOf,
    fits: isInRegion,
    send(client, message) {
      const { target = 'TopicArn' } = optionsOf(message.delivery) as { readonly target?: string };
      return request(client, command ?? 'publish', {
        ...entryOf(message),
        [target]: message.delivery.destination,
        Message: bytesOf(message).toString(),
      });
    },
  };
}

/** Lets recovery resend through an EventBridge client. With version 3 of the SDK, pass `PutEventsCommand`. */
export function eventBridgeResender(command?: Command): Resender {
  return {
    isOutage,
    order: 'key',
    serverOf: awsServerOf,
    fits: isInRegion,
    async send(client, message) {
      const { destination, name } = message.delivery;
      const entry = {
        Time: new Date(message.occurredAt ?? Date.now()),
        ...optionsOf(message.delivery),
        EventBusName: destination,
        DetailType: name,
        Detail: bytesOf(message).toString(),
      };
      const answer = await request(client, command ?? 'putEvents', { Entries: [entry] });
      const [error] = findFailedEntries(answer, undefined)?.entryErrors ?? [];
      if (error !== undefined) throw error;
    },
  };
}

/** AWS answers throttling and expired credentials with the status 400. Version 2 has the name of the error in `code`. */
function isOutage(error: unknown): boolean {
  return ['name', 'code'].some((field) => passingCodes.test(String(propertyOf(error, field))));
}

/** Version 3 tells its region through a function. */
async function isInRegion(client: unknown, { delivery }: CapturedOutboxMessage): Promise<boolean> {
  await learnServer(client);
  const region = propertyOf(propertyOf(client, 'config'), 'region');
  const own = typeof region === 'function' ? await (region as () => unknown)() : region;
  return client !== undefined && (delivery.region === undefined || own === delivery.region);
}

function findProducer(client: unknown, { delivery }: CapturedOutboxMessage): Producer | undefined {
  return listProducers(client)?.find(({ queueUrl }) => queueUrl === delivery.destination);
}

/** Returns null for a client of the SDK. */
function listProducers(client: unknown): readonly Producer[] | null {
  const producers = propertyOf(client, 'producers');
  if (producers instanceof Map) return Array.from((producers as Map<string, Producer>).values());
  return typeof propertyOf(client, 'queueUrl') === 'string' ? [client as Producer] : null;
}

function entryOf(message: CapturedOutboxMessage): Fields {
  return without(toCapturedAwsEntry(message), 'Id');
}

function request(client: unknown, command: Command | string, input: object): Promise<unknown> {
  const call = (method: string, given: unknown): unknown =>
    Reflect.apply(propertyOf(client, method) as () => unknown, client, [given]);
  return typeof command === 'string'
    ? (call(command, input) as { promise(): Promise<unknown> }).promise()
    : (call('send', new command(input as never)) as Promise<unknown>);
}
