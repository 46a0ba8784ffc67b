/** Doctrine loads an entity's collection when it is first used, so counting one can be a query. */
import { fieldOf, sourceOf } from '../../../../frontends/php/syntax.js';
import { argumentValues, nameOf, type Located } from '../source/nodes.js';
import { oncePerService, type PhpCode } from './code.js';

const findCollections = oncePerService(({ project }) =>
  ['OneToMany', 'ManyToMany']
    .flatMap((mapping) => project.sourcesMentioning(mapping))
    .flatMap(({ text }) => [...text.matchAll(/ToMany\(([^$;]*)\$(\w+)/g)])
    .map(([, mapping = '', name = '']) => ({
      name: name.toLowerCase(),
      entity: /targetEntity\W+([\w\\]+)/.exec(mapping)?.[1] ?? name,
    })),
);

/** Of `count($album->stamps)` or `$album->getStamps()->isEmpty()`, returns the classes that the collection may hold. */
export function findCountedEntities(code: PhpCode, { file, node }: Located): readonly string[] {
  if (!/^(?:count|isEmpty)$/.test(nameOf(file, node))) return [];
  const counted = sourceOf(file, fieldOf(node, 'object') ?? argumentValues(node)[0]);
  const property = /->(?:get)?(\w+)(?:\(\))?$/.exec(counted)?.[1]?.toLowerCase();
  if (property === undefined) return [];
  return findCollections(code).flatMap(({ name, entity }) => (name === property ? entity : []));
}
