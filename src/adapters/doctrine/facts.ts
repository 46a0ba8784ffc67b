import type { OrmProjectFacts } from '../orm-facts.js';

/** What its calls do is in `analysis/models/symfony/` and `rewrite/php/`, which serve no other ORM. */
export const doctrine: OrmProjectFacts = {
  id: 'doctrine',
  platform: 'symfony',
  packages: ['doctrine/orm', 'doctrine/doctrine-bundle', 'symfony/orm-pack'],
};
