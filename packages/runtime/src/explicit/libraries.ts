// The database libraries whose objects the explicit form takes.
// This file is a selector: each service gets the variant for its own stack instead, so change the variants and not
// this file. `packages/runtime/build/module-names.json` lists them.
export * from '../orms/typeorm/library.js';
