/**
 * Recognizes a query that does not look like one. Doctrine loads an entity's collection when it is first used, so
 * `count($album->stamps)` can read the database.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { argumentValues, nameOf, type Located } from '../source/nodes.js';
import { oncePerService, type PhpCode } from './code.js';

/**
 * Lists the properties with a `OneToMany` or `ManyToMany` mapping: each one's lower-case name and its target entity.
 */
const findCollections = oncePerService(({ project }) =>
  ['OneToMany', 'ManyToMany']
    .flatMap((mapping) => project.sourcesMentioning(mapping))
    .flatMap(({ text }) => [...text.matchAll(/ToMany\(([^$;]*)\$(\w+)/g)])
    .map(([, mapping = '', name = '']) => ({
      name: name.toLowerCase(),
      entity: /targetEntity\W+([\w\\]+)/.exec(mapping)?.[1] ?? name,
    })),
);

/**
 * Of `count($album->stamps)` or `$album->getStamps()->isEmpty()`, returns the classes that the collection may hold.
 * Empty for any other call.
 */
export function findCountedEntities(code: PhpCode, { file, node }: Located): readonly string[] {
  if (!/^(?:count|isEmpty)$/.test(nameOf(file, node))) return [];
  const counted = sourceOf(file, fieldOf(node, 'object') ?? argumentValues(node)[0]);
  const property = /->(?:get)?(\w+)(?:\(\))?$/.exec(counted)?.[1]?.toLowerCase();
  if (property === undefined) return [];
  return findCollections(code).flatMap(({ name, entity }) => (name === property ? entity : []));
}

/** The methods of a collection that load it, and that `findCountedEntities` does not know. */
const LOADS = /^(?:exists|forAll|filter|map|reduce|findFirst|first|last|toArray|getValues|getIterator|slice|matching)$/;

/** Whether a property is walked, searched, or returned to code that may do so. */
export function mayLoadCollection({ type, parent, start }: PhpNode): boolean {
  if (type !== 'member_access_expression' || parent === null) return false;
  return (
    /^(?:return_statement|foreach_statement|member_call_expression)$/.test(parent.type) &&
    parent.children[0]?.start === start
  );
}

/** Of `$this->tasks` in `foreach ($this->tasks as $task)`, returns the classes that the collection may hold. */
export function findLoadedEntities(code: PhpCode, { file, node }: Located): readonly string[] {
  const { parent } = node;
  if (parent === null || !mayLoadCollection(node)) return [];
  if (parent.type === 'member_call_expression' && !LOADS.test(nameOf(file, parent))) return [];
  if (sourceOf(file, fieldOf(node, 'object')) === '$this' && !file.text.includes('ToMany')) return [];
  const property = sourceOf(file, fieldOf(node, 'name')).toLowerCase();
  return findCollections(code).flatMap(({ name, entity }) => (name === property ? entity : []));
}
