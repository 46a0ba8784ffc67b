import type { Edit } from '../../../../core/edit.js';
import { sourceOf } from '../../../../frontends/php/syntax.js';
import { replace } from '../../reading/source/layout.js';
import { argumentsOf, type Located } from '../../reading/source/nodes.js';

/** Removes the argument `alsoSends` of a call of `store`. */
export function dropAlsoSends({ file, node }: Located): readonly Edit[] {
  const given = argumentsOf(node);
  const at = given.findIndex((each) => /^alsoSends\s*:/.test(sourceOf(file, each)));
  const [previous, flag] = [given[at - 1], given[at]];
  if (previous === undefined || flag === undefined) return [];
  return [replace(file, { start: previous.end, end: flag.end }, '')];
}
