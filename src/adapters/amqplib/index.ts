import type { ExternalName, StackAdapter } from '../adapter.js';

const CHANNELS: readonly ExternalName[] = ['amqplib:Channel', 'amqplib:ConfirmChannel'];

/** A connection has no such calls: what is declared as one and has them is a channel. */
const PUBLISHERS: readonly ExternalName[] = [...CHANNELS, 'amqplib:Connection'];

const OPENS = ['createChannel', 'createConfirmChannel'];

/**
 * amqplib, promise and callback API, and amqplib-as-promised, whose channels have the same calls. `consume` hands each message to its callback.
 * @see https://amqp-node.github.io/amqplib/channel_api.html
 */
const amqplib = {
  name: 'amqplib',
  enablers: ['amqplib', 'amqplib-as-promised'],
  types: {
    'amqplib:ChannelModel': {
      members: {
        'createChannel()': 'amqplib:Channel',
        'createConfirmChannel()': 'amqplib:ConfirmChannel',
        connection: 'amqplib:ChannelModel',
      },
      callbacks: OPENS,
    },
    'amqplib:Connection': {
      members: { 'createChannel()': 'amqplib:Channel', 'createConfirmChannel()': 'amqplib:ConfirmChannel' },
      callbacks: OPENS,
    },
  },
  aliases: {
    'amqplib-as-promised:Connection': 'amqplib:ChannelModel',
    'amqplib-as-promised:Channel': 'amqplib:Channel',
    'amqplib-as-promised:ConfirmChannel': 'amqplib:ConfirmChannel',
  },
  functions: { 'amqplib:connect': 'amqplib:ChannelModel' },
  effects: [
    {
      effect: 'publish',
      on: PUBLISHERS,
      call: ['publish'],
      bus: 'amqplib',
      transport: 'broker',
      destination: [1, 0],
      replyTo: 'replyTo',
      asks: { argument: 3, property: 'replyTo' },
      received: 'content',
      confirmedBy: 'waitForConfirms',
      message: 2,
      route: { transport: 'amqp', exchange: 0, routingKey: 1 },
    },
    {
      effect: 'publish',
      on: PUBLISHERS,
      call: ['sendToQueue'],
      bus: 'amqplib',
      transport: 'broker',
      destination: [0],
      replyTo: 'replyTo',
      asks: { argument: 2, property: 'replyTo' },
      received: 'content',
      confirmedBy: 'waitForConfirms',
      message: 1,
      route: { transport: 'amqp', queue: 0 },
    },
  ],
  subscribers: [{ by: 'call', on: CHANNELS, call: ['consume'], bus: 'amqplib', destination: [0], callback: [1] }],
} satisfies StackAdapter;

export default amqplib;
