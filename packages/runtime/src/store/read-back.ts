// Reads a stored row for `outboxify prove`.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './postgresql/read-back.js';
