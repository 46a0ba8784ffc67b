/**
 * Guesses from its text which table a query reads, and how much of it: `find($id)` gets one row, `findOneBy(…)`
 * searches, and `count(…)` depends on a whole set. The rules use that to find reads that would miss the uncommitted
 * rows of concurrent requests. `frame.caller` is null for a read in the handler itself.
 */
import { oncePerText } from '../../../../core/memo.js';
import { fieldOf, sourceOf } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { toTableKey } from '../../../engine/shared-transaction.js';
import { nameOf } from '../source/nodes.js';
import type { PhpCode } from './code.js';
import { findCountedEntities, findLoadedEntities, mayLoadCollection } from './collections.js';
import { expand } from './row-changes.js';
import type { TraceStep } from './steps.js';
import { classOf } from './types.js';

const AGGREGATE = /['"\s>](?:COUNT|SUM|MAX|MIN|AVG|EXISTS) ?\((?!\$)/i;
/** A condition on the id, such as `id = ?`, `id IN` or `'id' =>`. */
const BY_ID = /(?<![$>])\bid['"`]?\s*(?:=\s*[?:\d$'"{]|=>|IN\b)/i;

/** Returns whether a read gets a known row, searches for rows, or depends on all the rows that match. */
export function reachOf(read: TraceStep): 'row' | 'search' | 'set' {
  if (mayLoadCollection(read.node)) return 'set';
  const [name, text] = [nameOf(read.file, read.node), textOf(read)];
  if (/^(?:count|isEmpty|findBy\w*|matching)$/.test(name) || AGGREGATE.test(text)) return 'set';
  if (/^(?:find|findOneById|refresh)$/.test(name)) return 'row';
  const isById = BY_ID.test(text) && !/join\b/i.test(text);
  return isById ? 'row' : 'search';
}

/** Whether a search may find other rows once some columns have changed. A list shows each column to the code. */
export function dependsOnColumns(read: TraceStep, columns: readonly string[]): boolean {
  const toWords = (text: string): string => text.replace(/_|\bfind/g, '').toLowerCase();
  const findsOne = /^(?:findOne|get(?:OneOrNull|Single)|fetch(?:One|Associative)$)/.test(nameOf(read.file, read.node));
  return !findsOne || columns.length === 0 || columns.some((each) => toWords(textOf(read)).includes(toWords(each)));
}

/** Normalizes a word to the key by which tables are compared, so that `OrderRepository` matches `Order`. */
export const keyOf = oncePerText((word) =>
  toTableKey(shortName(word).replace(/^Doctrine|Repository(?:Interface)?$/g, '')),
);

/** Returns each word of a read that may name its table, as a table's key. */
export function tablesReadBy(code: PhpCode, read: TraceStep): ReadonlySet<string> {
  const counted = (mayLoadCollection(read.node) ? findLoadedEntities : findCountedEntities)(code, read);
  if (counted.length > 0) return new Set(counted.map(keyOf));
  const receiver = fieldOf(read.node, 'object') ?? read.node;
  const owner = classOf(code.project, { file: read.file, node: receiver }) ?? '';
  const isFinderOfRepository = owner.endsWith('Repository') && code.project.findClass(owner) !== null && isFinder(read);
  const text = isFinderOfRepository ? sourceOf(read.file, read.node) : textOf(read);
  return new Set([read.frame.self ?? '', owner, ...(text.match(/\w+/g) ?? [])].map(keyOf));
}

/**
 * Returns the source text to search for a query's tables and conditions. The SQL or the query builder may be in a
 * variable, or anywhere in a method that the handler calls.
 */
function textOf(read: TraceStep): string {
  const { file, node, frame } = read;
  if (frame.caller !== null) return sourceOf(file, frame.fn);
  return isFinder(read) ? sourceOf(file, node) : expand(read);
}

function isFinder({ file, node }: TraceStep): boolean {
  return /^(?:find|count$)/.test(nameOf(file, node));
}
