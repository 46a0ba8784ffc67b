// Runs a statement on a transaction or a connection.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './shared/run-sql.js';
