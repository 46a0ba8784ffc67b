/**
 * A MongoDB cursor would die with the scope's transaction, so it runs outside. The runtime commits first if the cursor
 * could miss the write: for `aggregate`, and for `find` on the written collection. It does the same for any other read
 * of that collection that can fail, since an error would end the transaction.
 */
import { ts } from '../../../core/typescript.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { isWrite, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import { injectionsOf } from '../reading/values/constants.js';
import { bare, endsOf } from '../reading/values/origins.js';
import type { Wait } from './waits.js';

const MAX_DEPTH = 8;

/** An operator that does more than compare a field with a value, or an option that the server may refuse. */
const MAY_FAIL = /\$(?!(?:eq|ne|gte?|lte?|n?in|and|or|exists)\b)\w+['"]?\s*:|\b(?:readConcern|hint)\s*[:(]/;

/** Tells whether a read's cursor covers an earlier write. That is `possible` if the source does not show a collection. */
export function classifyCursor(code: Code, steps: readonly TraceStep[], read: QueryStep): Wait {
  const { node, orm } = read;
  if (orm.hasCursors !== true || !ts.isCallExpression(node)) return 'none';
  const position = steps.findIndex((step) => step.node === node && step.frame === read.frame);
  const writes = steps.slice(0, position).filter(isWrite);
  const methods = findChain(code, node)?.links.map(({ method }) => method) ?? [methodOf(node)];
  // In `find().countDocuments()`, the later call decides.
  const operation = methods.findLast((method) => /^(?:find|aggregate|count|distinct)/.test(method));
  const isAffected = operation === 'find' || operation === 'aggregate' || MAY_FAIL.test(node.getText());
  if (writes.length === 0 || !isAffected) return 'none';
  const own = findCollection(code, node, 0);
  const written = writes.map((write) => findCollection(code, write.node, 0));
  if (operation === 'aggregate' || (own !== null && written.includes(own))) return 'certain';
  return own === null || written.includes(null) ? 'possible' : 'none';
}

/** Returns a key for the collection of a query, a model or a document. */
function findCollection(code: Code, written: ts.Node, depth: number): string | null {
  if (depth > MAX_DEPTH) return null;
  const node = bare(written);
  const calls = ts.isCallExpression(node) ? [node] : ts.isExpression(node) ? injectionsOf(node) : [];
  const naming = calls.find((call) => /^(?:model|collection|InjectModel)$/.test(methodOf(call)));
  if (naming !== undefined) return toKey(code, naming);
  if (ts.isNewExpression(node)) return findCollection(code, node.expression, depth + 1);
  const ends = endsOf(code, node).filter((end) => end !== node);
  if (ends.length === 0 && ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression))
    return findCollection(code, node.expression.expression, depth + 1);
  const [key = null, ...others] = new Set(ends.map((end) => findCollection(code, end, depth + 1)));
  return others.length === 0 ? key : null;
}

/** Gives the model `Order`, `Order.name` and the collection `orders` the same key. */
function toKey(code: Code, naming: ts.CallExpression): string | null {
  const [name, , collection] = naming.arguments;
  const given = collection ?? name;
  if (given === undefined) return null;
  const [end, ...others] = endsOf(code, given);
  const isLiteral = end !== undefined && others.length === 0 && ts.isStringLiteralLike(end);
  const text = isLiteral ? end.text : /^([A-Z]\w*)\.name$/.exec(given.getText())?.[1];
  return text?.toLowerCase().replace(/(?:ies|y|[es]+)$/, '') ?? null;
}
