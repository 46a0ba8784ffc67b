// Joins a pool of the database's driver.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './pg/client.js';
