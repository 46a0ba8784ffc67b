// Once a service has a scope, its entry loads this module. `registerDatabase` then joins its pool, as `joinPool` does.
import { joinWhenRegistered } from '../explicit/register.js';
import { joinPool } from './join.js';

joinWhenRegistered(joinPool);

/** Exported by the entry of a service whose scopes need the hooks of `joinPool`. */
export const joinsPool = true;
