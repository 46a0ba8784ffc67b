// Records metrics in the service's metrics library.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from './built-in/registry.js';
