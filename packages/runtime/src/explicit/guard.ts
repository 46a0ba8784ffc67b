// Keeps a failed insert of outbox rows from harming the application's transaction.
// This file is a selector: each service gets the variant for its own stack instead, so change the variants and not
// this file. `packages/runtime/build/module-names.json` lists them.
export * from './guards/postgresql.js';
