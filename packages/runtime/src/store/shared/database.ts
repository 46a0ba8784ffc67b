// Runs a statement or a transaction through the service's ORM.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from '../../orms/typeorm/database.js';
