/**
 * Finds a read that has to follow the commit of a write, because two processes would otherwise miss each other's row:
 *
 *     await db('tasks').where({ id }).update({ done: true });
 *     if (!(await db('tasks').where({ batch, done: false }).first())) await queue.add('finished', { batch });
 *
 * That is a search of the written table, or any read of other rows that decides something. Whoever writes those may be
 * in another repository, so no such writer has to be seen.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, findIn, isInside } from '../../../editing/ast.js';
import { findVariable, identifiersIn, isLocalName } from '../../../editing/scope.js';
import { argumentsOf } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { levelsOf, type Level, type QueryStep } from '../reading/code/steps.js';
import { decidesSomething } from '../reading/queries/read-decisions.js';
import { isInspected } from '../reading/queries/read-uses.js';
import {
  criteriaOfRead,
  normalizeTableName,
  rowChangeOf,
  sharesTable,
  tablesReadBy,
  textOf,
  type RowChange,
} from '../reading/queries/row-changes.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';
import { follow, type Bound } from '../reading/values/constants.js';
import { isUndoneWith } from './own-transactions.js';
import type { PlanState } from './plan-state.js';
import { runsWith } from './order.js';

const AGGREGATE = /\b(?:count\w*|sum|max|min|avg|exists?\w*|aggregate|getCount|findAndCount\w*)\b ?[(<]|\b_count\b/i;
const FINDS_ONE = /\.(?:first|findOne\w*|findFirst\w*|executeTakeFirst\w*|getOne\w*)\(|\.limit\(1\)/;
const FINDS_BY_KEY = /By(?:Id|Pk)\w*\(|\.findUnique|\.(?:reload|\$query)\(/;
const HAS_ID = /(?:^|[{,.'"`\s(])_?id['"`]?\s*(?:[:,})=]|$)/;
const SQL_HAS_ID = /\bWHERE\s+(?:\w+\.)?\W?id\W?\s*=/i;
const ID_FIELD = /(?:^|\.)(?:_?id|insert(?:ed)?Id)$/;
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
  const held = writes.filter(isHeld);
  const changes = held.flatMap((write) => rowChangeOf(code, write) ?? []);
  // An insert that tolerates a duplicate key waits for the request that has that key.
  const searched = changes.find((change) => !change.isKeyed && seesOthers(state, change, read));
  if (searched !== undefined && isInspected(read)) return searched.step;
  if (held.length === 0 || held.some((write) => readsOwnRows(code, write, read))) return undefined;
  return decidesSomething(code, read, isLookUp(code, read)) ? held.at(-1) : undefined;
}

/** True if a read is about the rows that a write has locked or made, so that nobody else can be changing them. */
function readsOwnRows(code: Code, write: QueryStep, read: QueryStep): boolean {
  const change = rowChangeOf(code, write);
  const isSameTable =
    (change !== null && tablesReadBy(code, read.node).includes(change.table)) ||
    sharesTable(code, write.node, read.node);
  const keys = listValues(code, criteriaOfRead(code, read.node), read);
  // Nobody else knows the id that a write has just returned, in any table.
  if (change?.kind !== 'update' && keys.some((key) => isIdOfResult(code, key, write))) return true;
  if (!isSameTable) return false;
  if (!hasId(code, read)) return change === null || !seesOthers({ code }, change, read);
  const given = change?.kind === 'update' ? change.criteria : callsIn(write.node).flatMap(argumentsOf);
  const written = listValues(code, [...given, write.root], write).map(({ node }) => node.getText());
  // An inserted row also has the ids of others, such as `partnerId`.
  const isOwn = (key: string): boolean =>
    written.includes(key.replace(/[?!]?\._?id$/, '')) ||
    (written.includes(key) && (change?.kind === 'update' || !/(?:Id|ID|\w_id)$/.test(key)));
  return keys.length === 0 || keys.some((key) => isOwn(key.node.getText()) || isIdOfResult(code, key, write));
}

/** Returns the variables and properties in the arguments of a query, as the handler names them. */
function listValues(code: Code, nodes: readonly ts.Node[], { frame }: Level): readonly Bound[] {
  const toValue = (name: ts.Node): ts.Node =>
    ts.findAncestor(name, ({ parent }) => !ts.isPropertyAccessExpression(parent)) ?? name;
  return nodes
    .flatMap((node) => (ts.isIdentifier(node) ? [node] : identifiersIn(node)))
    .filter((name) => isLocalName(name))
    .map((name) => toValue(name) as ts.Expression)
    .flatMap((node) => [{ node, frame }, follow(code, { node, frame })]);
}

/** True for `order.id` after `const order = await insert(…)`, and for `id` after `const [id] = await insert(…)`. */
function isIdOfResult(code: Code, { node, frame }: Bound, write: QueryStep): boolean {
  if (!ID_FIELD.test(node.getText()) && !ts.isIdentifier(node)) return false;
  const [root] = ts.isIdentifier(node) ? [node] : identifiersIn(node);
  if (root === undefined) return false;
  const source = follow(code, { node: root, frame }).node;
  const variable = ts.isIdentifier(source) ? findVariable(source, source.text) : null;
  const isOtherField =
    variable !== null &&
    ts.isBindingElement(variable) &&
    ts.isObjectBindingPattern(variable.parent) &&
    ts.isIdentifier(node) &&
    !ID_FIELD.test((variable.propertyName ?? variable.name).getText());
  if (isOtherField) return false;
  const made = variable === null ? source : ts.findAncestor(variable, ts.isVariableDeclaration);
  return levelsOf(write).some(
    (level) => made?.getSourceFile() === level.node.getSourceFile() && isInside(level.node, made),
  );
}

function hasId(code: Code, read: QueryStep): boolean {
  const text = textOf(code, read.node);
  const filter = criteriaOfRead(code, read.node).map((each) => each.getText());
  const isKeyed = FINDS_BY_KEY.test(text) || HAS_ID.test(filter.join(', ')) || SQL_HAS_ID.test(text);
  return isKeyed && !EXCLUDES_ID.test(text);
}

function isLookUp(code: Code, read: QueryStep): boolean {
  return hasId(code, read) && !AGGREGATE.test(textOf(code, read.node));
}

function seesOthers({ code }: Pick<PlanState, 'code'>, change: RowChange, read: QueryStep): boolean {
  const text = textOf(code, read.node);
  if (!tablesReadBy(code, read.node).includes(change.table))
    return namesTable(text, change.table) && (AGGREGATE.test(text) || isQuantified(read));
  if (AGGREGATE.test(text)) return true;
  const criteria = criteriaOfRead(code, read.node);
  if (hasId(code, read)) return false;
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
