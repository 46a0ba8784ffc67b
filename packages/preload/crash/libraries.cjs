// Recognises the classes of drivers and broker clients by their methods, so that their file and its format do not matter.
'use strict';
const EventEmitter = require('events');
const { findHolder, onRequire, patch } = require('../patch.cjs');
const { bindToUnit } = require('./units.cjs');

/**
 * @typedef {object} Hook
 * @property {string[]} methods Those that tell the class.
 * @property {(prototype: any) => void} watch Gets the prototype that has the first of them, once.
 */

/** @type {(...methods: string[]) => Hook} */
const pool = (...methods) => ({
  methods,
  watch: (prototype) => patch(prototype, methods[0], (proceed, ...args) => proceed(args.map(bindToUnit))),
});

/** @type {Hook[]} */
const hooks = [
  pool('connect', '_pulseQueue'),
  pool('getConnection', 'end'),
  ...require('./sql.cjs').hooks,
  ...require('./mongodb.cjs').hooks,
  ...require('./bull.cjs').hooks,
  ...require('./amqp.cjs').hooks,
  ...require('./kafka.cjs').hooks,
  ...require('./mqtt.cjs').hooks,
];

const offered = new WeakSet();
const watched = new Map(hooks.map((hook) => [hook, new WeakSet()]));

function offer(prototype) {
  if (Object(prototype) !== prototype || offered.has(prototype)) return;
  offered.add(prototype);
  for (const hook of hooks.filter(({ methods }) => methods.every((name) => name in prototype))) {
    const holder = findHolder(prototype, hook.methods[0]);
    if (watched.get(hook).has(holder)) continue;
    watched.get(hook).add(holder);
    hook.watch(holder);
  }
}

/** @type {() => void} */
function watchLibraries() {
  // Each emitter's constructor calls this, also in a bundle or an ES module. Other classes are only seen as they load.
  patch(EventEmitter, 'init', function (proceed) {
    offer(Object.getPrototypeOf(this));
    return proceed();
  });
  onRequire((request, exports) => {
    if (typeof exports === 'function') offer(exports.prototype);
    // MQTT.js copies an emitter's methods, and never calls its constructor.
    if (/(?:^|\/)mqtt$/.test(request)) offer(Object(Object(exports).MqttClient).prototype);
  });
}

module.exports = { watchLibraries };
