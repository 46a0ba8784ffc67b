import { knex } from '../knex/facts.js';
import type { OrmFacts } from '../orm-facts.js';

/** Bookshelf runs on Knex. `enlist` does not know its models, so its queries need a joined pool. */
export const bookshelf: OrmFacts = {
  ...knex,
  modules: ['bookshelf'],
  roots: /^Knex$/,
  reads: /^(?:fetch\w*|count|load|refresh)$/,
  local:
    /^(?:forge|get|set|unset|has|pick|omit|related|toJSON|serialize|previous\w*|hasChanged|isNew|clone|where|query)$/,
  unsupported: /^(?:stream|asCallback|nodeify)$/,
};
