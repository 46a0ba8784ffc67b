import { byPattern } from '../../core/heuristic.js';

/** A PHP method such as `save` or `updateUser` may write, if it is called on a store. */
export const STORE_METHOD = byPattern(
  'store-method',
  /^(?:flush|save|store|persist|insert|update|upsert|delete|remove|add)(?:[A-Z]\w*)?$/,
);

/** A library class or an untyped variable such as `DocumentManager` or `$orderRepository` is a store. */
export const STORE_OBJECT = byPattern(
  'store-object',
  /(?:repo(?:sitory)?|manager|gateway|dao)(?:Interface)?$|^\$?(?:em|db|conn(?:ection)?)$/i,
);
