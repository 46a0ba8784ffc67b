// Records metrics in the service's metrics library.
// This file is a selector: each service gets the variant for its own stack instead. `build/module-names.json` lists the variants.
export * from './built-in/registry.js';
