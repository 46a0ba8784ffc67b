import type { StackAdapter } from '../adapter.js';

/**
 * ZeroMQ 6: sockets that send and hear no answer. `Request`, `Reply`, `Dealer` and `Router` talk with one another.
 * @see https://zeromq.github.io/zeromq.js/
 */
const zeromq = {
  name: 'zeromq',
  enablers: ['zeromq'],
  effects: [
    {
      effect: 'publish',
      on: ['zeromq:Publisher', 'zeromq:XPublisher'],
      call: ['send'],
      bus: 'zeromq',
      transport: 'broker',
      notKeptBy: 'a PUB socket of ZeroMQ',
      destination: [],
      message: 0,
    },
    {
      effect: 'publish',
      on: ['zeromq:Push'],
      call: ['send'],
      bus: 'zeromq',
      transport: 'broker',
      destination: [],
      message: 0,
    },
  ],
  subscribers: [{ by: 'loop', on: ['zeromq:Subscriber', 'zeromq:XSubscriber', 'zeromq:Pull'], bus: 'zeromq' }],
} satisfies StackAdapter;

export default zeromq;
