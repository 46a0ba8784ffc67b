// The self-test's own tables.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './sql-tables.js';
