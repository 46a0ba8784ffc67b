import { test } from 'vitest';
import { expectThreeVerdicts } from './shop.js';

test.for([
  { orm: 'pg', broker: 'BullMQ', ids: 'UUIDs' },
  { orm: 'mysql2', broker: 'amqplib', ids: 'integers' },
  { orm: 'knex', broker: 'Bull', ids: 'integers' },
  { orm: 'objection', broker: 'BullMQ', ids: 'integers' },
  { orm: 'kysely', broker: 'amqplib with confirms', ids: 'UUIDs' },
  { orm: 'drizzle', broker: 'BullMQ', ids: 'integers' },
  { orm: 'mikro-orm', broker: 'Bull', ids: 'integers' },
])('$orm with $broker and $ids: the original loses its message, and both outboxes recover it', (stack, { skip }) =>
  expectThreeVerdicts(stack, skip),
);
