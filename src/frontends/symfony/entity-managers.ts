import { entriesOf, toList, valueAt, type ConfigDocument, type ConfigValue } from './config-value.js';

export const MANAGER_INTERFACE = 'Doctrine\\ORM\\EntityManagerInterface';

/** Returns the ids of the entity managers that a project builds by hand, without DoctrineBundle. */
export function findEntityManagers(documents: readonly ConfigDocument[]): readonly string[] {
  return findBuilt(documents, /^\\?Doctrine\\ORM\\EntityManager(?:Interface)?$/).map(([id]) => id);
}

/** Returns the id of a hand-built connection that no hand-built entity manager is given. */
export function findSeparateConnection(documents: readonly ConfigDocument[]): string | undefined {
  const given = findBuilt(documents, /\\EntityManager(?:Interface)?$/)
    .map(([, entry]) => valueAt(entry, 'arguments'))
    .flatMap((list) => (list instanceof Map ? [...list.values()] : toList(list)));
  return findBuilt(documents, /^\\?Doctrine\\DBAL\\Connection$/).find(([id]) => !given.includes(`@${id}`))?.[0];
}

/** Leaves out aliases, and factories that only hand out an object of another service. */
function findBuilt(documents: readonly ConfigDocument[], type: RegExp): readonly (readonly [string, ConfigValue])[] {
  return [...new Map(documents.flatMap(({ content }) => entriesOf(content.get('services'))))].filter(([id, entry]) => {
    const className = valueAt(entry, 'class') ?? id;
    const [, method] = toList(valueAt(entry, 'factory'));
    const isBuilt =
      entry instanceof Map && !entry.has('alias') && method !== 'getConnection' && method !== 'getManager';
    return isBuilt && typeof className === 'string' && type.test(className);
  });
}
