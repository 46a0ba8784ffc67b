/**
 * Recognises a query by its method name, where the analysis could not resolve the receiver:
 *
 *     await models[name].update(values, { where: { id } });
 *
 * Without this, the call would count as an outside call. A step's `enlistment` says how the query joins the
 * transaction: through the 'pool', if that is passed to `joinPool` (`code.isJoined`), or by a wrapper `enlist(model)`
 * that is 'present' or still 'needed'.
 */
import { ormRewriters } from '../../../../adapters/orms.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, unwrap } from '../../../../editing/ast.js';
import { mayGuess } from '../../../engine/guesses.js';
import { modelQuestion } from '../../../engine/questions/databases.js';
import { questionId, type Verdict } from '../../../engine/verdict.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { sourcesWith } from '../code/sources.js';
import { describe, type QueryStep } from '../code/steps.js';
import { isContinuation, useOf } from '../code/uses.js';
import { findBoundWrite } from './bound-writes.js';
import { isRow } from './models.js';

const POSTGRES_CLIENT = /\bpostgres(?:['"]\))?\(/;
const WRITE_METHODS =
  /^(?:(?:insert|update|delete|replace)(?:One|Many)?|create|upsert|save|destroy|restore|bulk\w+|(?:in|de)crement|find\w*(?:OrCreate|And(?:Update|Replace|Delete))|\$(?:add|set|remove|create))$/;
const ORM_ON_POSTGRES_JS = /(?:drizzle-orm\/|kysely-)postgres-js/;

/**
 * Returns the query step for a call whose method belongs to the service's ORM, or null. A step with `isInferred` is a
 * guess, which `confirmQuery` puts to the user. `enlist(…)` leaves an object that is no model unchanged.
 */
export function inferQuery(code: Code, node: ts.CallExpression, verdict: Verdict): Omit<QueryStep, 'frame'> | null {
  const bound = findBoundWrite(code, node);
  if (bound !== null) return bound;
  const orm = ormRewriters.find(({ id }) => id === code.context.service.orm);
  const resolved = code.resolved(node);
  const callee = unwrap(node.expression);
  if (orm !== undefined && ts.isPropertyAccessExpression(callee) && isOnJoinedSql(code, node))
    return { kind: 'query', node, orm, action: 'write', root: callee.expression, enlistment: 'pool', isLazy: true };
  if (orm?.id === 'knex' && code.isJoined && isUnresolved(resolved) && isObjectionRowQuery(node)) {
    const action = OBJECTION_WRITES.test(node.getText()) ? 'write' : 'read';
    return { kind: 'query', node, orm, action, root: callee, enlistment: 'pool', isLazy: true };
  }
  if (orm?.modelMethods?.test(methodOf(node)) !== true || !ts.isPropertyAccessExpression(callee)) return null;
  if (resolved === undefined || !isUnresolved(resolved)) return null;
  const root = callee.expression;
  const isEnlisted = code.generatedName(unwrap(root)) === 'enlist';
  const isWrite = resolved.effects.write;
  const { kind, isStarted } = useOf(node);
  const isRun = kind === 'awaited' || kind === 'returned' || isStarted;
  if (!isWrite && !isEnlisted && !isRun) return null;
  if (!isWrite && !isEnlisted && !isRow(code, root) && !mayGuess(code.context, 'database-name')) return null;
  // A write that is passed its own transaction would stay outside the one that the rewrite opens.
  if (isWrite && !code.isJoined && node.arguments.some((each) => /\b(?:transaction|session)\b/.test(each.getText())))
    return null;
  // A pool passed to `joinPool` takes the statement into the transaction, whether or not the object is known to be a
  // row.
  const changesRow = WRITE_METHODS.test(methodOf(node)) && (code.isJoined || isRow(code, root));
  const step = {
    kind: 'query',
    node,
    orm,
    action: isWrite || changesRow ? 'write' : 'read',
    root,
    isLazy: false,
  } as const;
  if (isEnlisted) return { ...step, enlistment: 'present' };
  // The receiver still needs `enlist`. 'no' is the user's answer that it is not a model.
  if (!isPlainPath(root) || verdict.answerTo(modelQuestionId(code, root)) === 'no') return null;
  return { ...step, enlistment: 'needed', isInferred: true };
}

const OBJECTION_WRITES = /\.(?:insert|upsert|patch|update|del|(?:un)?relate|increment|decrement)\w*\(/;

/**
 * True for a chain such as `await row.$query().patch(…)`. Only Objection's rows have these methods, so the type of the
 * receiver need not be known.
 */
function isObjectionRowQuery(call: ts.CallExpression): boolean {
  const { kind, isStarted } = useOf(call);
  if (kind !== 'awaited' && kind !== 'returned' && !isStarted) return false;
  for (let link: ts.Expression = call; ts.isCallExpression(link);) {
    if (/^\$(?:query|relatedQuery|fetchGraph|loadRelated)$/.test(methodOf(link))) return true;
    const callee = unwrap(link.expression);
    if (!ts.isPropertyAccessExpression(callee) || isContinuation(callee.name.text)) return false;
    link = unwrap(callee.expression);
  }
  return false;
}

/**
 * True for a call on an object of unknown origin. The analysis names the module 'database' for a row whose model it has
 * lost track of.
 */
export function isUnresolved(call: ResolvedCall | undefined): boolean {
  const callee = call?.callee;
  if (callee?.kind === 'unknown') return callee.isOfLanguage !== true;
  return callee?.kind === 'external' && callee.module === 'database';
}

/**
 * True for `sql.file(…)` on the service's only Postgres.js client, which must then be the joined client that its ORM
 * uses.
 */
function isOnJoinedSql(code: Code, node: ts.CallExpression): boolean {
  const callee = code.resolved(node)?.callee;
  if (!code.isJoined) return false;
  if (callee?.kind !== 'external') return false;
  if (callee.module !== 'postgres') return false;
  if (methodOf(node) !== 'file') return false;
  const clients = sourcesWith(code, POSTGRES_CLIENT).flatMap(({ text }) => text.split(POSTGRES_CLIENT).slice(1));
  return clients.length === 1 && sourcesWith(code, ORM_ON_POSTGRES_JS).length > 0;
}

/** Asks the user whether the receiver of an inferred query is a model, unless it is known to be a row. */
export function confirmQuery(code: Code, verdict: Verdict, { node, root, orm }: QueryStep): void {
  if (isRow(code, root)) return;
  verdict.decide({
    id: modelQuestionId(code, root),
    ...modelQuestion({ object: baseNameOf(root), call: describe(node), orm: orm.id }),
  });
}

/** True for a receiver such as `this.models.Order`, without a call or a `?.`. */
function isPlainPath(root: ts.Expression): boolean {
  return findIn(root.parent, (each) => ts.isCallOrNewExpression(each) || ts.isOptionalChain(each)) === undefined;
}

/** Returns `this.models` for `this.models.Order`. One answer covers all queries that start there. */
function baseNameOf(root: ts.Expression): string {
  return /^(?:this\.)?[\w$]*/.exec(unwrap(root).getText())?.[0] ?? '';
}

function modelQuestionId({ context }: Code, root: ts.Expression): string {
  return questionId('model', context.service.name, baseNameOf(root));
}
