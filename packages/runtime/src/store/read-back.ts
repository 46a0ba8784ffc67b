// Reads a stored row for `outboxify prove`.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './postgresql/read-back.js';
