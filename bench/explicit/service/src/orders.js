const { Queue } = require('bullmq');
const { pool } = require('./db');

const queue = new Queue('orders', { connection: { url: process.env.REDIS_URL } });

async function placeOrder(id) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  await queue.add('placed', { id });
}

async function countVisit(id) {
  await pool.query("UPDATE items SET amount = amount + 1 WHERE id = 'seed'");
  await queue.add('visited', { id });
}

module.exports = { countVisit, placeOrder, queue };
