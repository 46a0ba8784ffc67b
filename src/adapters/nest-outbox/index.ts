import type { StackAdapter } from '../adapter.js';

/**
 * @nestjs/outbox: `Outbox.add(tx, message)` inserts one message, or a list of them, in the transaction that it is given.
 * @see https://docs.nestjs.com/reliability/outbox
 */
const nestOutbox = {
  name: 'nest-outbox',
  enablers: ['@nestjs/outbox'],
  stores: [
    { on: '@nestjs/outbox:Outbox', call: 'add', transaction: 0, messages: { argument: 1, destination: 'topic' } },
  ],
} satisfies StackAdapter;

export default nestOutbox;
