/**
 * Finds a read that has to follow the commit of a write, because two replicas would otherwise miss each other's row:
 *
 *     await db('tasks').where({ id }).update({ done: true });
 *     if (!(await db('tasks').where({ batch, done: false }).first())) await queue.add('finished', { batch });
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, findIn } from '../../../editing/ast.js';
import { argumentsOf } from '../reading/code/chains.js';
import { levelsOf, type QueryStep } from '../reading/code/steps.js';
import { isInspected } from '../reading/queries/read-uses.js';
import {
  criteriaOfRead,
  normalizeTableName,
  rowChangeOf,
  tablesReadBy,
  textOf,
  type RowChange,
} from '../reading/queries/row-changes.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { runsWith } from './order.js';

const AGGREGATE = /\b(?:count\w*|sum|max|min|avg|exists?\w*|aggregate|getCount|findAndCount\w*)\b ?[(<]|\b_count\b/i;
const FINDS_ONE = /\.(?:first|findOne\w*|findFirst\w*|executeTakeFirst\w*|getOne\w*)\(|\.limit\(1\)/;
const FINDS_BY_KEY = /By(?:Id|Pk)\w*\(|\.findUnique|\.(?:reload|\$query)\(/;
const HAS_ID = /(?:^|[{,.'"`\s(])_?id['"`]?\s*(?:[:,})=]|$)/;
const EXCLUDES_ID = /whereNot\(|\b(?:ne|not)\([\w.]*\bid\b|\b_?id\W*(?:<>|!=|\b(?:Op\.)?(?:ne|not)\b)/i;
const PREFERS_OTHERS = /\$ne\b|\b(?:ne|not|whereNot|order(?:By)?|sort)\b|<>|!=/i;

/** Returns the held write whose concurrent fellows a read would miss. */
export function findHiddenWrite(state: Pick<PlanState, 'code' | 'steps'>, read: QueryStep): QueryStep | undefined {
  const { code, steps } = state;
  const writes = indexOf(steps)
    .writes.before(read)
    .filter((write) => !cannotFollow(write, read));
  // A scope commits before each further write, unless the code's own transaction has both.
  const isHeld = (write: QueryStep, at: number): boolean =>
    !isUndoneWith(state, write, read) &&
    writes.slice(at + 1).every((later) => isUndoneWith(state, write, later) || !runsWith(later, read));
  return writes.find((write, at) => {
    const change = rowChangeOf(code, write);
    // An insert that tolerates a duplicate key waits for the request that has that key.
    return change?.isKeyed === false && seesOthers(state, change, read) && isHeld(write, at) && isInspected(read);
  });
}

function seesOthers({ code }: Pick<PlanState, 'code'>, change: RowChange, read: QueryStep): boolean {
  const text = textOf(code, read.node);
  if (!tablesReadBy(code, read.node).includes(change.table))
    return namesTable(text, change.table) && (AGGREGATE.test(text) || isQuantified(read));
  if (AGGREGATE.test(text)) return true;
  const criteria = criteriaOfRead(code, read.node);
  const filter = criteria.map((each) => each.getText()).join(', ');
  const hasId = FINDS_BY_KEY.test(text) || HAS_ID.test(filter) || /\bWHERE\s+(?:\w+\.)?\W?id\W?\s*=/i.test(text);
  if (hasId && !EXCLUDES_ID.test(text)) return false;
  const [searched, isOne] = [listPairs(criteria), FINDS_ONE.test(text) && !PREFERS_OTHERS.test(text)];
  // An update has locked the rows that it has chosen, and a search for an inserted row finds at least that.
  const [some, all] =
    change.kind === 'update'
      ? [listPairs(change.criteria), searched]
      : [isOne ? searched : [], listPairs(listArguments(change))];
  return some.length === 0 || !some.every((pair) => all.includes(pair));
}

/** Whether a read of another table joins or includes this one. A value such as `task.id` does neither. */
function namesTable(text: string, table: string): boolean {
  return (text.match(/[A-Za-z]\w*\b(?![?!]?\.)/g) ?? []).some((word) => normalizeTableName(word) === table);
}

/** Whether the code asks something of all the rows of a result, as in `batch.tasks.every(…)`. */
function isQuantified(read: QueryStep): boolean {
  return levelsOf(read).some(({ frame, node }) => {
    const name = ts.findAncestor(node, ts.isVariableDeclaration)?.name.getText();
    const asks = (each: ts.Node): boolean =>
      ts.isPropertyAccessExpression(each) &&
      /^(?:every|some|filter)$/.test(each.name.text) &&
      each.getText().split(/\W/)[0] === name;
    return findIn(frame.fn, asks) !== undefined;
  });
}

function listArguments({ step: { node } }: RowChange): readonly ts.Node[] {
  return callsIn(node).flatMap(argumentsOf);
}

/** Returns the conditions or values that some arguments have, as texts. */
function listPairs(nodes: readonly ts.Node[]): readonly string[] {
  return nodes.flatMap((node) => {
    if (ts.isObjectLiteralExpression(node)) return listPairs(node.properties);
    if (ts.isPropertyAssignment(node) && /^(?:where|data)$/.test(node.name.getText()))
      return listPairs([node.initializer]);
    return node.getText();
  });
}
