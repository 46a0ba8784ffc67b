// Lists stored events for the service's tests.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './postgresql/stored-events.js';
