// Sees the publishes of MQTT.js, which Nest uses too.
'use strict';
const { patch } = require('../patch.cjs');
const { report, reportPublish } = require('./report.cjs');
const { bindToUnit, findOrigin } = require('./units.cjs');

function watch(prototype) {
  patch(prototype, 'publish', (proceed, topic, payload, ...rest) => {
    const origin = findOrigin();
    const callback = rest.find((each) => typeof each === 'function');
    const options = rest.find((each) => typeof each === 'object');
    const message = { destination: topic, name: '', body: String(payload) };
    // It is called after the broker's answer, or with QoS 0 after the write to the socket.
    const onSent = (error, ...others) => {
      if (!error) reportPublish(origin, [message]);
      if (callback) callback(error, ...others);
    };
    return proceed([topic, payload, options, bindToUnit(onSent)]);
  });
  patch(prototype, 'subscribe', (proceed) => {
    report({ type: 'consume' });
    return proceed();
  });
}

/** @type {import('./libraries.cjs').Hook[]} */
const hooks = [{ methods: ['publish', 'subscribe', '_sendPacket'], watch }];

module.exports = { hooks };
