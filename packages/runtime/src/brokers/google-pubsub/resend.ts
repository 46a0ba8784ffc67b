import type { Resender } from '../shared/resender.js';
import { bytesOf, headersOf } from '../shared/stored-message.js';

interface Topic {
  readonly name: string;
  publishMessage(message: object): Promise<unknown>;
  resumePublishing(orderingKey: string): void;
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
    const [topic, { key }] = [given as Topic, message.delivery];
    const ordering = key === undefined ? {} : { orderingKey: key };
    try {
      await topic.publishMessage({ data: bytesOf(message), attributes: headersOf(message.delivery), ...ordering });
    } catch (error) {
      // After a failure the client refuses the key, also for the service's own sends.
      if (key !== undefined) topic.resumePublishing(key);
      throw error;
    }
  },
};
