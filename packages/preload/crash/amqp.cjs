// Sees the messages of amqplib, which Nest and amqp-connection-manager use too.
'use strict';
const { patch } = require('../patch.cjs');
const { maskIds, report, reportPublish, snapshot } = require('./report.cjs');
const { bindToUnit, findOrigin, runJob } = require('./units.cjs');

function preparePublish(exchange, routingKey, content, options) {
  const origin = findOrigin();
  const { messageId, headers } = Object(options);
  const message = {
    destination: exchange || routingKey,
    name: exchange ? routingKey : '',
    body: String(content),
    headers: snapshot({ messageId, routingKey, ...headers }),
  };
  return () => reportPublish(origin, [message]);
}

function watchConfirmChannel(prototype) {
  patch(prototype, 'publish', (proceed, exchange, routingKey, content, options, callback) => {
    const finish = preparePublish(exchange, routingKey, content, options);
    const onConfirm = (error, ...rest) => {
      if (!error) finish();
      if (callback) callback(error, ...rest);
    };
    return proceed([exchange, routingKey, content, options, bindToUnit(onConfirm)]);
  });
}

function watchPlainChannel(prototype) {
  patch(prototype, 'publish', function (proceed, ...args) {
    if ('waitForConfirms' in this) return proceed();
    const finish = preparePublish(...args);
    const result = proceed();
    // Nothing confirms this publish. amqplib writes it to the socket in an immediate of its own.
    setImmediate(() => setImmediate(finish));
    return result;
  });
}

function watchConsumers(prototype) {
  patch(prototype, 'registerConsumer', (proceed, tag, callback) => {
    report({ type: 'consume' });
    const onMessage = (message) => {
      if (message === null) return callback(message);
      const { exchange, routingKey, redelivered } = message.fields;
      const name = [exchange, routingKey].filter(Boolean).map(maskIds).join('/');
      return runJob(name, { isAgain: redelivered }, () => callback(message));
    };
    return proceed([tag, onMessage]);
  });
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [
  {
    methods: ['publish', 'sendToQueue', 'pushConfirmCallback'],
    watch: (prototype) => ('waitForConfirms' in prototype ? watchConfirmChannel : watchPlainChannel)(prototype),
  },
  { methods: ['registerConsumer', 'pushConfirmCallback'], watch: watchConsumers },
];

module.exports = { hooks };
