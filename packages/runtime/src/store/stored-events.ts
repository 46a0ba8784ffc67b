// Lists stored events for the service's tests.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './postgresql/stored-events.js';
