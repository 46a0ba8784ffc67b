import { platformOf } from '../../adapters/orms.js';
import { shortName } from '../../ir/php.js';
import { typesForRelay, type ProjectFacts } from '../../plan/facts.js';
import { readSymfonyRoutes } from '../../outbox-code/symfony/whitelist.js';
import type { OpsRun } from './index.js';

/** Types of events that the code of the service only stores: no copy of them comes by a legacy publish. */
export async function readTypesForRelay(
  { context, service, database }: OpsRun,
  facts: ProjectFacts,
): Promise<readonly string[]> {
  const types = new Set(typesForRelay(facts, service));
  const symfony = facts.services.filter(({ config }) => platformOf(config) === 'symfony' && config.name === service);
  if (symfony.length === 0 || types.size === 0) return [...types];
  // The scan calls a PHP message by its short name, and a row by its full one.
  const classes = [
    ...symfony.flatMap(({ config }) => readSymfonyRoutes(context.workspace, config)),
    ...((await database.readFigures()).outbox?.types ?? []),
  ].map(({ type }) => type);
  return [...new Set([...types, ...classes.filter((type) => types.has(shortName(type)))])];
}
