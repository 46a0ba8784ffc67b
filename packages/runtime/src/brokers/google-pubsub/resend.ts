import type { Resender } from '../shared/resender.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';

interface Topic {
  readonly name: string;
  readonly pubsub?: { topic(name: string, settings: object): Topic };
  readonly publisher?: { readonly settings?: object };
  publishMessage(message: object): Promise<unknown>;
  resumePublishing(orderingKey: string): void;
}

const unbatched = new WeakMap<Topic, Topic>();

/** One message that breaks a schema fails its whole request, so none shares one with other rows or with a handler's message. */
function withoutBatching(topic: Topic): Topic {
  const settings = { ...topic.publisher?.settings, batching: { maxMessages: 1 } };
  const own = unbatched.get(topic) ?? topic.pubsub?.topic(topic.name, settings) ?? topic;
  unbatched.set(topic, own);
  return own;
}

/** Lets recovery resend through a Google Cloud Pub/Sub topic. */
export const pubSubResender: Resender = {
  order: 'key',
  fits(topic, { delivery: { destination, project } }) {
    const { name } = topic as Topic;
    if (destination.includes('/')) return name === destination;
    // A client learns its project at its first request.
    const [, own, , short] = name.split('/');
    return short === destination && (project === undefined || own === project || own === '{{projectId}}');
  },
  async send(given, message) {
    const [topic, { key }] = [withoutBatching(given as Topic), message.delivery];
    const ordering = key === undefined ? {} : { orderingKey: key };
    try {
      await topic.publishMessage({
        ...optionsOf(message.delivery),
        data: bytesOf(message),
        attributes: headersOf(message.delivery),
        ...ordering,
      });
    } catch (error) {
      // After a failure the client refuses the key.
      if (key !== undefined) topic.resumePublishing(key);
      throw error;
    } finally {
      // The service's own send may have failed for this key.
      if (key !== undefined) (given as Topic).resumePublishing(key);
    }
  },
};
