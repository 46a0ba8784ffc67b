// Opens the relay's database.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from '../../orms/typeorm/open-for-relay.js';
