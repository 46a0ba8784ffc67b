// Changes or deletes a row after the direct publish.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './postgresql/update-rows.js';
