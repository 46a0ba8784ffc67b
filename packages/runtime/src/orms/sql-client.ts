// Joins a pool of the database's driver.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './pg/client.js';
