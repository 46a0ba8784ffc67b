// The relay's metrics.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './built-in/relay-metrics.js';
