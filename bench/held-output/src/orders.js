const { Queue } = require('bullmq');
const { pool } = require('./db');

const queue = new Queue('orders', { connection: { url: process.env.REDIS_URL } });

async function placeOrder(id) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  const { rowCount } = await pool.query('SELECT id FROM parts WHERE id = $1', [id]);
  await queue.add('placed', { id, parts: rowCount });
}

module.exports = { placeOrder, queue };
