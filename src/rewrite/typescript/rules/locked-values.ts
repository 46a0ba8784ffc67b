/**
 * Finds a message that tells of a row's state while its transaction holds that row's lock. The lock puts the messages of
 * all replicas in order, which a send behind the commit would not:
 *
 *     const [row] = await trx('lots').where({ id }).increment('price', 1).returning('*');
 *     await queue.add('price', { id, price: row.price });
 *
 * A value that the update writes counts too.
 */
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, isInside, unwrap } from '../../../editing/ast.js';
import { assignmentsOf } from '../../../editing/outline.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { FILLS } from '../reading/calls/buffers.js';
import { amongReachedCalls } from '../reading/calls/reached-calls.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, type Level } from '../reading/code/steps.js';
import { findIterated } from '../reading/queries/models.js';
import { locksExistingRows, sharesTable } from '../reading/queries/row-changes.js';
import { listOpenStretches } from './open-stretches.js';
import { findRivalState } from './rival-states.js';

export const ID = /^(?:_?id|uuid)$|(?:Id|ID|_id)s?$/;
const HANDLE =
  /^(?:tr?x|txn|t|em|db|client|session|options|opts|conn(?:ection)?|queryRunner)$|(?:transaction|manager|repo(?:sitory)?)$/i;

/** Says why the message has to be sent before the commit, as a clause. Null if no lock orders it. */
export function describeLockedValue(code: Code, publish: Level): string | null {
  const stretches = listOpenStretches(code, publish);
  const [lock] = stretches.flatMap(({ fn, site: outer }) => {
    // A callback may have the whole work, of which only the send counts.
    const sites = stretches.map(({ site }) => site).filter((site) => isInside(site, outer));
    const [site = outer] = sites;
    const given = sites.flatMap((each) => (each === site ? identifiersIn(each) : namesBesideCallbacks(each)));
    const origins = listSources(given);
    const sources = origins.filter((source) => isInside(source, fn)).flatMap(callsIn);
    const isReadBack = (earlier: ts.CallExpression, update: ts.CallExpression): boolean =>
      sources.some(
        (each) => each.pos >= earlier.end && readsOf(code, each).some((read) => sharesTable(code, update, read)),
      );
    const isReceiver = (name: ts.Node): boolean => ts.isCallExpression(site) && isInside(name, site.expression);
    const sent = [
      ...listValues(
        given.filter((name) => !isReceiver(name)),
        outer,
      ),
      ...origins.flatMap((each) => listValues(identifiersIn(each), each)),
    ];
    const isWritten = (call: ts.CallExpression): boolean =>
      call.end <= site.pos && listWritten(call).some((variable) => sent.includes(variable));
    return callsIn(fn)
      .filter((call) => call.end <= site.end)
      .flatMap((call) =>
        locksOf(code, call).filter((each) => sources.includes(call) || isReadBack(call, each) || isWritten(call)),
      );
  });
  if (lock !== undefined)
    return `it has a value of a row that ${describe(lock)} has locked, which keeps its messages in order`;
  const rival = findRivalState(code, publish)?.publish;
  return rival === undefined
    ? null
    : `another (${rival.file}:${rival.line}) tells of another state of the locked row, whose lock keeps its messages in order`;
}

const locksOf = amongReachedCalls(locksExistingRows);
const readsOf = amongReachedCalls((code, call) => code.resolved(call)?.effects.read === true);

/** The calls in a callback are judged by themselves. */
function namesBesideCallbacks(call: ts.Node): readonly ts.Identifier[] {
  return identifiersIn(call).filter((name) => enclosingFunction(name) === enclosingFunction(call));
}

/** Returns the variables that a call is given, with the lists of which they are items, and the parts of a literal. */
function listWritten(call: ts.CallExpression): readonly ts.Node[] {
  const names = new Set(selectValues(namesBesideCallbacks(call), call));
  for (const name of names) {
    const declaration = findDeclaration(name);
    const value = declaration?.initializer && unwrap(declaration.initializer);
    const isLiteral =
      value !== undefined && (ts.isObjectLiteralExpression(value) || ts.isArrayLiteralExpression(value));
    const whole = isLiteral ? value : declaration && findIterated(declaration);
    if (whole) for (const part of selectValues(identifiersIn(whole), whole)) names.add(part);
  }
  return listVariables([...names]);
}

function listValues(names: readonly ts.Identifier[], node: ts.Node): readonly ts.Node[] {
  return listVariables(selectValues(names, node));
}

function listVariables(names: readonly ts.Identifier[]): readonly ts.Node[] {
  return names
    .flatMap((name) => findVariable(name, name.text) ?? [])
    .filter((each) => enclosingFunction(each) !== null);
}

/** Of some names in a node, leaves out ids, the criteria of a query, and the transaction. */
function selectValues(names: readonly ts.Identifier[], node: ts.Node): readonly ts.Identifier[] {
  const isCriterion = (each: ts.Node): boolean =>
    (ts.isPropertyAssignment(each) && each.name.getText() === 'where') ||
    (ts.isCallExpression(each.parent) && each.parent.expression !== each && /where/i.test(methodOf(each.parent)));
  return names
    .filter((name) => !isId(name) && !HANDLE.test(name.text))
    .filter((name) => !ts.findAncestor(name, (each) => (each === node ? 'quit' : isCriterion(each))));
}

/** Returns the values of the local variables from which some names read more than ids, also through other variables. */
function listSources(names: readonly ts.Identifier[]): readonly ts.Node[] {
  const readers = new Set<ts.Node>(names);
  for (const reader of readers)
    for (const name of identifiersIn(reader).filter((each) => !isId(each)))
      for (const value of listAssigned(name)) readers.add(value);
  return [...readers].slice(names.length);
}

/** Returns a local variable's initial value or its list, what is assigned to it or to its properties, and what is put into it. */
function listAssigned(name: ts.Identifier): readonly ts.Node[] {
  const variable = findVariable(name, name.text);
  const owner = variable && enclosingFunction(variable);
  if (variable === null || owner === null) return [];
  const declaration = findDeclaration(name);
  const first = declaration && (declaration.initializer ?? findIterated(declaration));
  const isTarget = (each: ts.Identifier): boolean =>
    each.text === name.text && findVariable(each, each.text) === variable;
  const assigned = assignmentsOf(owner).filter(({ left }) => identifiersIn(left).some(isTarget));
  const added = listFillings(owner)
    .filter(({ target }) => identifiersIn(target).some(isTarget))
    .flatMap(({ values }) => values);
  return [...(first ? [first] : []), ...assigned.map(({ right }) => right), ...added];
}

/** Reads each `list.push(value)` and `Object.assign(object, value)` of a function. */
const listFillings = oncePerObject((fn: ts.Node): readonly { target: ts.Node; values: readonly ts.Node[] }[] =>
  callsIn(fn).flatMap(({ expression: callee, arguments: given }) => {
    if (!ts.isPropertyAccessExpression(callee) || ts.isCallExpression(callee.expression)) return [];
    if (FILLS.test(callee.name.text)) return { target: callee.expression, values: given };
    const [target, ...values] = given;
    return target !== undefined && callee.getText() === 'Object.assign' ? { target, values } : [];
  }),
);

function findDeclaration(name: ts.Identifier): ts.VariableDeclaration | ts.ParameterDeclaration | null {
  const variable = findVariable(name, name.text);
  return variable !== null && ts.isBindingElement(variable) ? ts.walkUpBindingElementsAndPatterns(variable) : variable;
}

/** True for `userId`, and for `row` in `row.id` or `row.rows[0].id`. */
export function isId(name: ts.Identifier): boolean {
  let access: ts.Node = name;
  const goesOn = ({ parent }: ts.Node): boolean =>
    ts.isNonNullExpression(parent) ||
    ((ts.isPropertyAccessExpression(parent) || ts.isElementAccessExpression(parent)) && parent.expression === access);
  while (goesOn(access)) access = access.parent;
  return access
    .getText()
    .split(/[.[\]!?]+/)
    .some((part) => ID.test(part));
}
