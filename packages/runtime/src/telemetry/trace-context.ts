// Reads the W3C trace context.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './built-in/trace-context.js';
