import type { StackAdapter } from '../adapter.js';

/**
 * STOMP (ActiveMQ, RabbitMQ) by stompit and @stomp/stompjs. Facts from the API pages of stompit and the typings of stompjs.
 * @see http://gdaws.github.io/node-stomp/api/
 */
const stomp = {
  name: 'stomp',
  enablers: ['stompit', '@stomp/stompjs'],
  types: {
    'stompit:ConnectFailover': { members: { 'connect()': 'stompit:Client' }, callbacks: ['connect'] },
    'stompit:ChannelFactory': { members: { 'channel()': 'stompit:Client' }, callbacks: ['channel'] },
    'stompit:Client': { members: { 'begin()': 'stompit:Client' } },
  },
  aliases: {
    'stompit:Channel': 'stompit:Client',
    'stompit:ChannelPool': 'stompit:ChannelFactory',
    '@stomp/stompjs:CompatClient': '@stomp/stompjs:Client',
  },
  functions: {
    'stompit:connect': 'stompit:Client',
    '@stomp/stompjs:Stomp.client': '@stomp/stompjs:Client',
    '@stomp/stompjs:Stomp.over': '@stomp/stompjs:Client',
  },
  effects: [
    {
      effect: 'publish',
      on: ['stompit:Client'],
      call: ['send', 'sendString'],
      bus: 'stomp',
      transport: 'broker',
      destination: [{ argument: 0, property: 'destination' }],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['@stomp/stompjs:Client'],
      call: ['publish'],
      bus: 'stomp',
      transport: 'broker',
      destination: [{ argument: 0, property: 'destination' }],
      message: { argument: 0, property: 'body' },
    },
    {
      effect: 'publish',
      on: ['@stomp/stompjs:Client'],
      call: ['send'],
      bus: 'stomp',
      transport: 'broker',
      destination: [0],
      message: 2,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['stompit:Client'],
      call: ['subscribe'],
      bus: 'stomp',
      destination: [{ argument: 0, property: 'destination' }],
      callback: [1],
    },
    { by: 'call', on: ['@stomp/stompjs:Client'], call: ['subscribe'], bus: 'stomp', destination: [0], callback: [1] },
  ],
} satisfies StackAdapter;

export default stomp;
