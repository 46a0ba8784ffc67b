// `outboxify prove` loads this into each Node process of its command, through NODE_OPTIONS. No project has a copy of it.
'use strict';
const { plan } = require('./plan.cjs');

// A process that outlives `prove` may start others.
if (plan !== null) {
  require('./publish.cjs').attach(globalThis);
  require('./libraries.cjs').watchLibraries(new Set([...plan.handlers, ...plan.wrappers.map(({ name }) => name)]));
}
