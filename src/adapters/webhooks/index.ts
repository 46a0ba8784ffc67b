import type { StackAdapter } from '../adapter.js';

const EMIT = 'cloudevents:EmitterFunction';

/**
 * Messages over HTTP that others have asked for: Svix, and CloudEvents, as Knative takes them. Facts from their typings; what `emitterFor(httpTransport(url))` gives sends an event.
 * @see https://docs.svix.com/quickstart
 */
const webhooks = {
  name: 'webhooks',
  enablers: ['svix', 'cloudevents'],
  types: { 'svix:Svix': { members: { message: 'svix:Message' } } },
  functions: { 'cloudevents:emitterFor': EMIT },
  effects: [
    {
      effect: 'publish',
      on: ['svix:Message'],
      call: ['create'],
      bus: 'svix',
      transport: 'broker',
      destination: [{ argument: 1, property: 'eventType' }],
      message: { argument: 1, property: 'payload' },
    },
    {
      effect: 'publish',
      on: [EMIT],
      call: [''],
      commands: ['cloudevents:CloudEvent'],
      bus: 'cloudevents',
      transport: 'broker',
      destination: [{ argument: 0, property: 'type' }],
      message: { argument: 0, property: 'data' },
    },
  ],
} satisfies StackAdapter;

export default webhooks;
