// The service of bench/held-output.mjs: `node service.cjs <the runtime's dist> <database> hooked|unhooked`. Both routes use one table.
const { randomUUID } = require('node:crypto');
const { createServer } = require('node:http');
const path = require('node:path');
const express = require('express');
const { Pool } = require('pg');

const load = (name) => require(path.join(process.argv[2], name));
load('index').configure({
  dataLayer: load('data-layers/pg').dataLayer,
  dialect: load('dialects/postgresql').dialect,
  outbox: 'outbox',
  inbox: 'inbox',
  schema: '',
  columns: { aggregateType: 'aggregate_type', aggregateId: 'aggregate_id', messageType: 'message_type' },
  traceparent: false,
});
const { dualPublish } = load('scope');
const { capture } = load('capture');
const { bullmqBus } = load('buses/bullmq');

// The runtime takes its hooks for installed, so it holds writes and delays no socket.
if (process.argv[4] === 'unhooked') load('output/state').output.isHooked = true;
const pool = load('join').joinPool(new Pool({ connectionString: process.argv[3] }));
const route = { type: 'item.added', transport: 'bullmq', destinations: ['items'] };
const queue = { name: 'items', add: async () => ({ id: '1' }) };

const app = express();
app.get('/read', async (_, response) => response.json((await pool.query('SELECT id, amount FROM items WHERE id = $1', ['seed'])).rows));
app.get('/write', async (_, response) => {
  const id = randomUUID();
  await dualPublish(route, async () => {
    await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
    await capture(bullmqBus, queue).add('added', { id });
  });
  response.json({ id });
});
const server = createServer(app).listen(0, '127.0.0.1', () => process.send(server.address().port));
process.on('disconnect', () => process.exit());
