// The self-test's own tables.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './sql-tables.js';
