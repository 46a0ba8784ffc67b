// The statements of an inbox's claims.
// This file is a selector: each service gets the variant for its own stack instead, so change the variants and not
// this file. `packages/runtime/build/module-names.json` lists them.
export * from './postgresql/claims.js';
