// Opens the database for the self-test.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from '../orms/typeorm/open-for-self-test.js';
