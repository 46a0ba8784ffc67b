import { joinKnex } from './client.js';

/** Makes every query of a Knex object part of the scope that it runs in. Returns its argument. */
export function joinPool<Knex>(knex: Knex): Knex {
  joinKnex(knex);
  return knex;
}
