// Changes or deletes a row after the direct publish.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './postgresql/update-rows.js';
