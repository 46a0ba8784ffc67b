// Wakes the relay when a row is stored.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './listen-postgresql.js';
