import path from 'node:path';
import amqp from 'amqplib';
import { onTestFinished, test } from 'vitest';
import { installVendor } from '../symfony/vendor.js';
import { freePort } from '../services/relay/relay-kit.js';
import { freshDatabase, service } from '../services/service.js';
import { TutorialReader } from '../services/cli/tutorial-reader.js';

// The reader installs what the hotel's composer.json requires.
const [php, rabbitmq, database] = await Promise.all([service('symfony-5.4'), service('rabbitmq'), freshDatabase()]);

test.skipIf(!php.available || !rabbitmq.available || !database.available)(
  'the tutorial for Symfony prints what its page shows',
  { timeout: 600_000 },
  async () => {
    const exchange = `tutorial_${database.name}`;
    onTestFinished(async () => {
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      await Promise.all([channel.deleteQueue(exchange), channel.deleteExchange(exchange)]);
      await connection.close();
    });
    const reader = new TutorialReader({
      DATABASE_URL: database.url,
      MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${exchange}`,
      HOTEL: `127.0.0.1:${await freePort()}`,
      OUTBOX_MONITORING_PORT: '0',
    });
    await reader.type(`PATH="$PATH:${path.dirname(php.url)}"`);
    // The test's own servers take the place of the containers and their addresses.
    await reader.follow('docs/tutorial-symfony.md', {
      docker: () => undefined,
      export: () => undefined,
      'composer install': () => installVendor(reader.cwd),
    });
  },
);
