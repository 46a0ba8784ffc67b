import { contentWithId, storeContent, toJson, valueWithId } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import {
  answerCallback,
  assertMethod,
  cannotStore,
  clientOf,
  describe,
  fieldsOf,
  headersWithId,
  toMessage,
} from '../shared/captured-message.js';
import type { Envelope } from '../shared/captured-message.js';
import { idForBody } from '../../message/event-id.js';
import { isObject } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { keptFields } from '../shared/kept-fields.js';

const maxAttributes = 100;
/** What a client has until it has found its project in the environment. */
const unknownProject = '{{projectId}}';

/** Captures `publishMessage`, `publish` and `publishJSON` of a Topic of Google Cloud Pub/Sub. */
export const pubSubBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'pubsub',
  clientFields: ['name'],
  read(call, newId) {
    assertMethod('pubSubBus', call, ['publishMessage', 'publish', 'publishJSON']);
    const topic = topicOf(clientOf('pubSubBus', call));
    const [first, second] = call.args;
    const bodyField = call.method === 'publish' ? 'data' : 'json';
    const given = call.method === 'publishMessage' ? fieldsOf(first) : { [bodyField]: first, attributes: second };
    const id = newId();
    const own = fieldsOf(given['attributes']);
    const room = maxAttributes - Object.keys(own).length + Number('eventId' in own);
    const { body, content } = readBody(given, room > 0 ? idForBody(id) : id, id);
    const attributes = room > 0 ? headersWithId(own, id, room > 1 ? (content ?? '') : undefined) : { ...own };
    const message = toMessage(id, storeContent(content), {
      ...topic,
      key: given['orderingKey'] || undefined,
      headers: attributes,
      options: keptFields(given, ['data', 'json', 'attributes', 'orderingKey']),
    });
    answerCallback(call.args, id);
    const args = call.method === 'publishMessage' ? [{ ...given, ...body, attributes }] : [body[bodyField], attributes];
    return { messages: [message], args, result: Promise.resolve(id) };
  },
};

function readBody(
  { json, data }: Fields,
  addedId: string | null,
  id: string,
): { body: Fields; content: Buffer | null } {
  if (isObject(json)) {
    const copy = valueWithId(json, addedId, id);
    return { body: { json: copy }, content: Buffer.from(toJson(copy) ?? '') };
  }
  if (json !== undefined && json !== null && !data) throw cannotStore(`its 'json' is ${describe(json)}, not an object`);
  if (!data) return { body: {}, content: null };
  if (!(data instanceof Uint8Array)) throw cannotStore(`its 'data' is ${describe(data)}, not a Buffer`);
  const content = contentWithId(data, addedId, id);
  return { body: { data: content }, content };
}

/** A topic in the client's own project goes by its short name, and any other by its full name. */
function topicOf({ name, pubsub }: Fields): Pick<Envelope, 'destination' | 'project'> {
  const [, project, topic] = /^projects\/([^/]+)\/topics\/(.+)$/.exec(String(name)) ?? [];
  const { projectId } = fieldsOf(pubsub);
  if (project === undefined || (project !== unknownProject && project !== projectId)) return { destination: name };
  return {
    destination: topic,
    project: typeof projectId === 'string' && projectId !== unknownProject ? projectId : undefined,
  };
}
