import { test } from 'vitest';
import { expectThreeVerdicts } from './shop.js';

test.for([
  { orm: 'typeorm', driver: 'pg', broker: "Nest's RabbitMQ", ids: 'integers' },
  { orm: 'typeorm', driver: 'mysql2', broker: "Nest's Kafka", ids: 'UUIDs' },
  { orm: 'sequelize', driver: 'mysql2', broker: 'KafkaJS', ids: 'integers' },
  { orm: 'prisma', driver: 'pg', broker: 'BullMQ', ids: 'UUIDs' },
  { orm: 'prisma', driver: 'mariadb', broker: 'BullMQ', ids: 'integers' },
  { orm: 'mongodb', driver: 'mongodb', broker: 'amqplib with confirms', ids: 'ObjectIds' },
  { orm: 'mongoose', driver: 'mongodb', broker: 'Bull', ids: 'ObjectIds' },
])(
  '$orm on $driver with $broker and $ids: the original loses its message, and both outboxes recover it',
  (stack, { skip }) => expectThreeVerdicts(stack, skip),
);
