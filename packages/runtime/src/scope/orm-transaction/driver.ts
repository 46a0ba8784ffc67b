// Runs `enlist`ed queries in a transaction of the service's ORM.
// This file is a selector: a service gets the variant for its stack in its place. `build/module-names.json` lists them.
export * from '../../orms/typeorm/driver.js';
