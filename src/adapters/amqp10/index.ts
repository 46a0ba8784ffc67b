import type { ArgumentPath, StackAdapter } from '../adapter.js';

const ADDRESS: readonly ArgumentPath[] = [
  0,
  { argument: 0, property: 'target' },
  { argument: 0, property: 'target.address' },
];
const SENDERS = {
  'open_sender()': 'rhea:Sender',
  'createSender()': 'rhea:Sender',
  'createAwaitableSender()': 'rhea:Sender',
} as const;
const NAMED = { open_sender: ADDRESS, createSender: ADDRESS, createAwaitableSender: ADDRESS };

/**
 * AMQP 1.0 (ActiveMQ Artemis, Qpid, Azure) by rhea and rhea-promise. Facts from their typings: a sender is opened for one address; `connection.send` takes it from the message.
 * @see https://github.com/amqp/rhea#api
 */
const amqp10 = {
  name: 'amqp10',
  enablers: ['rhea', 'rhea-promise'],
  types: {
    'rhea:Container': {
      members: {
        'connect()': 'rhea:Connection',
        'create_connection()': 'rhea:Connection',
        'createConnection()': 'rhea:Connection',
      },
    },
    'rhea:Connection': {
      members: { ...SENDERS, 'open()': 'this', 'create_session()': 'rhea:Session', 'createSession()': 'rhea:Session' },
      targetAt: NAMED,
    },
    'rhea:Session': { members: SENDERS, targetAt: NAMED },
  },
  aliases: {
    'rhea-promise:Connection': 'rhea:Connection',
    'rhea-promise:Container': 'rhea:Container',
    'rhea-promise:Session': 'rhea:Session',
    'rhea-promise:Sender': 'rhea:Sender',
    'rhea-promise:AwaitableSender': 'rhea:Sender',
  },
  functions: {
    'rhea:connect': 'rhea:Connection',
    'rhea:create_connection': 'rhea:Connection',
    'rhea:create_container': 'rhea:Container',
  },
  effects: [
    {
      effect: 'publish',
      on: ['rhea:Sender'],
      call: ['send'],
      bus: 'amqp10',
      transport: 'broker',
      destination: [{ argument: 0, property: 'to' }],
      isForOne: 'first',
      message: 0,
    },
    {
      effect: 'publish',
      on: ['rhea:Connection'],
      call: ['send'],
      bus: 'amqp10',
      transport: 'broker',
      destination: [{ argument: 0, property: 'to' }],
      message: 0,
    },
  ],
} satisfies StackAdapter;

export default amqp10;
