// Sees the messages of KafkaJS, which Nest uses too.
'use strict';
const { patch } = require('../patch.cjs');
const { maskIds, report, reportPublish, snapshot } = require('./report.cjs');
const { findOrigin, runJob } = require('./units.cjs');

/** A restarted consumer waits until the session of the dead one has expired. Brokers allow no shorter one by default. */
const shortSession = { sessionTimeout: 6_000, heartbeatInterval: 1_000 };

function watchSends(sender, onSent) {
  for (const method of ['send', 'sendBatch'])
    patch(sender, method, async (proceed, record) => {
      const origin = findOrigin();
      const result = await proceed();
      const messages = (record.topicMessages || [record]).flatMap(({ topic, messages: sent }) =>
        sent.map(({ key, value, headers }) => ({
          destination: topic,
          name: '',
          body: String(value),
          headers: snapshot({ key, ...headers }),
        })),
      );
      onSent(origin, messages);
      return result;
    });
}

/** The messages of a transaction count when it has committed. */
async function watchTransaction(proceed) {
  const transaction = await proceed();
  const sent = [];
  watchSends(transaction, (_origin, messages) => sent.push(messages));
  patch(transaction, 'commit', async (commit) => {
    const origin = findOrigin();
    await commit();
    reportPublish(origin, sent.flat());
  });
  return transaction;
}

async function watchRun(proceed, given) {
  const config = { ...given };
  for (const method of ['eachMessage', 'eachBatch'])
    patch(config, method, (handle, { batch, ...delivery }) => {
      const { topic, partition, message = batch.messages[0] } = batch || delivery;
      return runJob(maskIds(topic), { jobId: `${partition}/${Object(message).offset}` }, handle);
    });
  await proceed([config]);
  report({ type: 'consume' });
}

function watch(prototype) {
  patch(prototype, 'producer', (proceed) => {
    const producer = proceed();
    watchSends(producer, reportPublish);
    patch(producer, 'transaction', watchTransaction);
    return producer;
  });
  patch(prototype, 'consumer', (proceed, config) => {
    const consumer = proceed([{ ...config, ...shortSession }]);
    patch(consumer, 'run', watchRun);
    return consumer;
  });
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [{ methods: ['producer', 'consumer', 'admin'], watch }];

module.exports = { hooks };
