// Runs a statement on a transaction or a connection.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './shared/run-sql.js';
