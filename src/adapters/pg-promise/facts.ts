import { pg } from '../pg/facts.js';
import type { OrmFacts } from '../orm-facts.js';

/** pg-promise runs on a pool of pg. `enlist` takes none of its objects, so its queries need a joined pool. */
export const pgPromise: OrmFacts = {
  ...pg,
  modules: ['pg-promise'],
  opensSession: /^(?:connect|task|taskIf)$/,
  tasks: /^task(?:If)?$/,
  reads: /^(?:query|none|one|oneOrNone|many|manyOrNone|any|result|multi|multiResult|map|each|func)$/,
  local: /^(?:done|insert|update|concat|sets|values|format)$/,
  unsupported: /^(?:end|stream|proc|sequence|page)$/,
};
