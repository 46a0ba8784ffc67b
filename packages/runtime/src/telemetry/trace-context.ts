// Reads the W3C trace context.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './built-in/trace-context.js';
