/**
 * Reads from the text of a query which table it changes, and whether it adds rows or locks existing ones. Rules need
 * this to find statements that could deadlock once they share a transaction.
 *
 *     db('orders').where({ id }).update(values)   // kind 'update', table 'order', criteria `{ id }`
 *
 * It works by method names and SQL text for all ORMs alike, so the result is a best guess.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findReadTables, findWrite, ignoresDuplicates, isUpsert, lockingOf } from '../../../../sql/statements.js';
import { toTableKey } from '../../../engine/shared-transaction.js';
import { argumentsOf, isInvocation } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import type { QueryStep } from '../code/steps.js';
import { follow, injectionsOf } from '../values/constants.js';
import { endsOf, keyOf } from '../values/origins.js';
import { iteratedBy } from './models.js';
import { sqlOf } from './queries.js';

export interface RowChange {
  readonly step: QueryStep;
  /** 'update' stands for anything that locks existing rows: also a delete, an upsert and `SELECT … FOR UPDATE`. */
  readonly kind: 'insert' | 'update';
  /**
   * True for an insert that tolerates a duplicate key (`ON CONFLICT DO NOTHING`), and so waits for the transaction that
   * holds that key.
   */
  readonly isKeyed: boolean;
  /** In lower case and without a plural ending, so that a model and its table have one name. */
  readonly table: string;
  /** The arguments that select the rows, or all arguments if that is unknown. */
  readonly criteria: readonly ts.Node[];
}

const UPSERT_CALL = /\b(?:doUpdateSet|onConflictDoUpdate|onDuplicateKeyUpdate|orUpdate)\(|\.merge\(/i;
const IGNORES_DUPLICATES_CALL =
  /\b(?:doNothing|onConflictDoNothing|ignore|orIgnore|findOrCreate|findCreateFind)\(|\b(?:skip|ignore)Duplicates\b/i;
const LOCKING_CALL = /\bfor(?:NoKey)?Update\(|\.for\(.update|\bpessimistic_write\b/i;
const INSERTS = /^(?:insert\w*|create(?:Many\w*)?|bulkCreate|batchInsert|findOrCreate|findCreateFind)$/;
const UPDATES =
  /^(?:(?:update|patch|delete|upsert)\w*|(?:in|de)crement|del|destroy|remove|(?:soft|native)(?:Delete|Remove|Update))$/;

/**
 * Returns null for a read without a lock, and for a write not recognisable as insert or update, such as a unit of
 * work's flush.
 */
export function rowChangeOf(code: Code, step: QueryStep): RowChange | null {
  const calls = callsOf(step.node);
  const statements = statementsOf(code, step.node);
  const index = calls.findIndex((call) => classifyMethod(code, call) !== null);
  const call = calls[index];
  const text = textOf(code, step.node);
  const upserts = isUpsert(text) || UPSERT_CALL.test(text);
  const isKeyed = ignoresDuplicates(text) || IGNORES_DUPLICATES_CALL.test(text);
  // A read counts only if it locks its rows.
  if (step.action === 'read') {
    const [first] = calls;
    if (first === undefined || !locksRows(text)) return null;
    const [table] = findReadTables(statements.join(' '));
    const criteria = criteriaOfRead(code, step.node);
    return { step, kind: 'update', isKeyed, table: normalizeTableName(table ?? findTableText(first, calls)), criteria };
  }
  // A write through a method of the ORM.
  if (call !== undefined) {
    const kind = upserts || savesLoadedRow(code, step, call) ? 'update' : (classifyMethod(code, call) ?? 'update');
    const receiver = receiverOf(call);
    // An instance belongs to the model that has loaded it.
    const load = ts.isIdentifier(receiver) ? endsOf(code, receiver).find(isLoad) : undefined;
    if (load !== undefined)
      return { step, kind, isKeyed, table: normalizeTableName(modelNameOf(receiverOf(load))), criteria: [receiver] };
    const table = step.orm.queriesOnModel === true ? modelNameOf(receiver) : findTableText(call, calls);
    return { step, kind, isKeyed, table: normalizeTableName(table), criteria: criteriaOf(calls) };
  }
  // A write in raw SQL.
  const write = statements.map(findWrite).find((each) => each !== null);
  if (write === undefined) return null;
  const kind = upserts ? 'update' : write.kind;
  return {
    step,
    kind,
    isKeyed,
    table: normalizeTableName(write.table),
    criteria: parametersAfterWhere(calls, statements),
  };
}

/** Whether a call of a data layer, or one before it in its chain, updates or locks rows. It needs no trace. */
export function locksExistingRows(code: Code, call: ts.CallExpression): boolean {
  const effects = code.resolved(call)?.effects;
  if (code.resolved(call)?.callee.kind === 'project' || (effects?.write !== true && effects?.read !== true))
    return false;
  const kinds = [
    ...callsOf(call).map((each) => classifyMethod(code, each)),
    ...statementsOf(code, call).map((each) => findWrite(each)?.kind),
  ];
  return kinds.includes('update') || locksRows(textOf(code, call));
}

/** Whether a read names the table of a write. */
export function sharesTable(code: Code, write: ts.Expression, read: ts.Expression): boolean {
  const inSql = statementsOf(code, write).flatMap((each) => findWrite(each)?.table ?? []);
  const written = inSql.length > 0 ? inSql.map(normalizeTableName) : tablesReadBy(code, write);
  return tablesReadBy(code, read).some((table) => written.includes(table));
}

function locksRows(text: string): boolean {
  return lockingOf(text) !== null || LOCKING_CALL.test(text);
}

/** Returns the text of a query, with the SQL that it is given. */
export const textOf = oncePerView((code: Code, node: ts.Expression): string =>
  [node.getText(), ...statementsOf(code, node)].join('\n'),
);

/** Returns the arguments that select the rows of a read. */
export function criteriaOfRead(code: Code, node: ts.Expression): readonly ts.Node[] {
  const [calls, statements] = [callsOf(node), statementsOf(code, node)];
  return findReadTables(statements.join(' ')).length === 0
    ? criteriaOf(calls)
    : parametersAfterWhere(calls, statements);
}

/** Returns the tables that a read names, as `RowChange.table` has them. */
export const tablesReadBy = oncePerView((code: Code, node: ts.Expression): readonly string[] => {
  const calls = callsOf(node);
  const inSql = findReadTables(statementsOf(code, node).join(' '));
  return [...inSql, ...calls.slice(0, 1).map((first) => findTableText(first, calls))].map(normalizeTableName);
});

/** Returns the texts that may be a query's SQL: the first argument of each call, and what that resolves to. */
const statementsOf = oncePerView((code: Code, node: ts.Expression): readonly string[] => {
  const chainCalls = callsOf(node);
  // A prepared statement got its SQL where it was made.
  const prepared = chainCalls
    .filter((call) => ts.isCallExpression(call) && methodOf(call) === 'execute')
    .flatMap((call) => endsOf(code, receiverOf(call)))
    .filter(ts.isCallExpression)
    .filter((call) => methodOf(call) === 'prepare');
  const calls = [...chainCalls, ...prepared];
  return calls.flatMap((call) =>
    argumentsOf(call)
      .slice(0, 1)
      .flatMap((each) => (ts.isObjectLiteralExpression(each) && calls.length > 1 ? [] : sqlOf(code, each))),
  );
});

/** Whether `save` is given a row that a caller has loaded, or one of a loaded list. */
function savesLoadedRow(code: Code, { frame }: QueryStep, call: Invocation): boolean {
  if (!ts.isCallExpression(call) || methodOf(call) !== 'save') return false;
  const saved = call.arguments.findLast((each) => !ts.isObjectLiteralExpression(each)) ?? receiverOf(call);
  const { node } = follow(code, { node: saved, frame });
  const ends = endsOf(code, iteratedBy(node) ?? node);
  return ends.length > 0 && ends.every(isLoad);
}

function isLoad(end: ts.Node): end is ts.CallExpression {
  return ts.isCallExpression(end) && /^(?:find|load|preload)/.test(methodOf(end));
}

type Invocation = ts.CallExpression | ts.TaggedTemplateExpression;

/** The calls of a chain, first to last. */
function callsOf(node: ts.Expression): readonly Invocation[] {
  const inner = unwrap(node);
  if (isInvocation(inner)) return [...callsOf(ts.isCallExpression(inner) ? inner.expression : inner.tag), inner];
  if (!ts.isPropertyAccessExpression(inner)) return [];
  return callsOf(inner.expression);
}

/** Returns the arguments of `where(…)` or `findById(…)` and any `where` option, or else all arguments. */
function criteriaOf(calls: readonly Invocation[]): readonly ts.Node[] {
  const args = calls.flatMap(argumentsOf);
  const named = [
    ...calls
      .filter((each) => ts.isCallExpression(each) && /where|^findById$/i.test(methodOf(each)))
      .flatMap(argumentsOf),
    ...args
      .filter(ts.isObjectLiteralExpression)
      .flatMap(({ properties }) => properties.filter((each) => keyOf(each) === 'where')),
  ];
  return named.length > 0 ? named : args;
}

/**
 * Of `query('UPDATE … WHERE id = $2', [state, id])`, returns `id`. Returns all arguments if the call has another shape.
 */
function parametersAfterWhere(calls: readonly Invocation[], statements: readonly string[]): readonly ts.Node[] {
  const args = calls.flatMap(argumentsOf);
  const [statement, values] = args;
  const text = statements.at(-1) ?? '';
  const at = text.search(/\bWHERE\b/i);
  if (at < 0) return args;
  if (statement === undefined) return args;
  if (ts.isTemplateExpression(statement)) return args;
  if (values === undefined) return args;
  if (!ts.isArrayLiteralExpression(values)) return args;
  return [...text.matchAll(/\$(\d+)|\?/g)].flatMap(({ index, 1: number }, order): readonly ts.Node[] => {
    if (index < at) return [];
    // `$2` names its position, whereas each `?` takes the next value.
    const position = number === undefined ? order : Number(number) - 1;
    return [values.elements[position] ?? values];
  });
}

/** Tells from an ORM method's name whether it inserts or updates. Null for any other method. */
const classifyMethod = oncePerView((code: Code, call: Invocation): RowChange['kind'] | null => {
  if (!ts.isCallExpression(call)) return null;
  const method = methodOf(call);
  if (INSERTS.test(method)) return 'insert';
  if (UPDATES.test(method)) return 'update';
  if (method !== 'save') return null;
  // `save` updates a row that was loaded. Any other counts as an insert: nothing is known of a parameter, and most are
  // new rows.
  const isLoadOrGetter = (end: ts.Node): boolean =>
    (ts.isCallExpression(end) && /^get(?!\w*Repository)/.test(methodOf(end))) || isLoad(end);
  const saved = call.arguments.findLast((each) => !ts.isObjectLiteralExpression(each)) ?? receiverOf(call);
  return endsOf(code, saved).some(isLoadOrGetter) ? 'update' : 'insert';
});

function receiverOf(call: Invocation): ts.Expression {
  const callee = unwrap(ts.isCallExpression(call) ? call.expression : call.tag);
  return ts.isPropertyAccessExpression(callee) ? callee.expression : callee;
}

/**
 * Returns the text that names a chain's table: an argument, as in `db('orders')` and `manager.insert(Order, …)`, or
 * else the receiver.
 */
function findTableText(call: Invocation, calls: readonly Invocation[]): string {
  const receiver = modelNameOf(receiverOf(call));
  const isClient = (text: string): boolean =>
    /(?:^|\.|\()(?:db|knex|tx|trx|em|\w*[mM]anager|dataSource)\)?$/.test(text);
  const named = calls
    .filter(ts.isCallExpression)
    .filter(
      (each) =>
        /^(?:into|from|table|insertInto|updateTable|(?:select|delete)From|\$relatedQuery|get\w*Repository)$/.test(
          methodOf(each),
        ) ||
        isClient(receiverOf(each).getText()) ||
        startsBuilder(each),
    )
    .flatMap((each) => each.arguments[0] ?? [])
    .find((each) => ts.isStringLiteralLike(each) || isTopLevelName(each));
  if (named !== undefined) return named.getText();
  if (!isClient(receiver)) return receiver;
  return argumentsOf(call)[0]?.getText() ?? receiver;
}

/** True for the first call of `update(orders).set(…)`, whatever the client is called. */
function startsBuilder(call: ts.CallExpression): boolean {
  const next = ts.isPropertyAccessExpression(call.parent) ? call.parent.name.text : '';
  return /^(?:update\.set|insert\.values|delete\.where)$/.test(`${methodOf(call)}.${next}`);
}

/** Returns the model injected into `this.repository`, which differs per class, or else the receiver's text. */
function modelNameOf(receiver: ts.Expression): string {
  const injections = /^this\._?(?:repo|repository|model)$/.test(receiver.getText()) ? injectionsOf(receiver) : [];
  const model = injections.find(({ expression }) => /^Inject(?:Repository|Model)$/.test(expression.getText()));
  return (model?.arguments[0] ?? receiver).getText().replace(/\.name$/, '');
}

function isTopLevelName(node: ts.Expression): boolean {
  if (ts.isPropertyAccessExpression(node)) return isTopLevelName(node.expression);
  if (!ts.isIdentifier(node)) return false;
  const declaration = findVariable(node, node.text);
  return declaration === null || enclosingFunction(declaration) === null;
}

/**
 * Reduces source text to a table name as in `RowChange.table`: `this.orderRepository` and `'orders'` both give `order`.
 */
export function normalizeTableName(text: string): string {
  const words = text.replace(/\.(?:\$?query|createQueryBuilder|where)\([^]*/, '').match(/[A-Za-z]\w*/g) ?? [];
  return toTableKey((words.at(-1) ?? '').replace(/(?<=.)(?:Repository|Repo|Model|Entity|Table)$/, ''));
}
