import type { Bus } from '../capture.js';
import { hasRoomForIds, inRegionOf, readSqsEntry } from './aws.js';
import { toJson } from './body.js';
import { assertMethod, cannotStore, clientOf, fieldsOf } from './message.js';
import { snapshot } from './snapshot.js';
import type { Fields } from './snapshot.js';

/** `SqsService.send` of @ssut/nestjs-sqs. The destination is the URL of the named producer's queue. */
export const nestSqsBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'sqs',
  clientFields: ['producers'],
  read(call, newId) {
    assertMethod('nestSqsBus', call, ['send']);
    const [name, payload] = call.args;
    const { queueUrl, sqs } = producerOf(clientOf('nestSqsBus', call), name);
    const entries = [payload].flat().map(fieldsOf).map(toEntry);
    const fits = hasRoomForIds(entries, 'MessageBody');
    const read = entries.map((entry) => {
      const id = newId();
      return readSqsEntry(entry, queueUrl, { id, addedId: fits ? id : null });
    });
    const sent = read.map((each) => fromEntry(each.sent));
    return {
      messages: read.map(({ message }) => inRegionOf(sqs, message)),
      args: [name, Array.isArray(payload) ? sent : sent[0]],
      result: Promise.resolve(read.map((each) => ({ Id: each.sent['Id'], MessageId: each.message.id }))),
    };
  },
};

function producerOf({ producers }: Fields, name: unknown): { readonly queueUrl: string; readonly sqs: unknown } {
  const { queueUrl, sqs } = fieldsOf(producers instanceof Map ? producers.get(name) : undefined);
  if (typeof queueUrl !== 'string') throw cannotStore(`SqsService has no producer '${String(name)}' with a queue URL`);
  return { queueUrl, sqs };
}

/** The fields of the package's messages, and their names in SQS. */
const names = [
  ['id', 'Id'],
  ['body', 'MessageBody'],
  ['groupId', 'MessageGroupId'],
  ['deduplicationId', 'MessageDeduplicationId'],
  ['delaySeconds', 'DelaySeconds'],
  ['messageAttributes', 'MessageAttributes'],
] as const;

function toEntry({ body, ...rest }: Fields): Fields {
  const message: Fields = { ...snapshot(rest), body: typeof body === 'string' ? body : toJson(body) };
  if (!message['body']) throw cannotStore('it has no body');
  // The package leaves out a field that is empty or 0.
  return Object.fromEntries(names.filter(([own]) => message[own]).map(([own, sqs]) => [sqs, message[own]]));
}

function fromEntry(entry: Fields): Fields {
  return Object.fromEntries(names.filter(([, sqs]) => sqs in entry).map(([own, sqs]) => [own, entry[sqs]]));
}
