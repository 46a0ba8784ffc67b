/**
 * Reads the tail of a site: the code from its write to its last publish. Only logs, declarations and conditions may
 * stand there, because `send` has to follow the commit directly.
 *
 *   const message = toMessage(order);   // moves with the publish
 *   if (!order) return null;            // stays, and also guards `store`
 *   logger.info('placed');              // stays
 *   await publish(message);             // becomes `await event.send()`
 */
import { ts } from '../../../core/typescript.js';
import { isInside, isStatementList, statementOf } from '../../../editing/ast.js';
import { declaredNames, findVariable, identifiersIn } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { isSeenByLaterCode } from '../sending/publishers.js';
import { describe, isInFailurePath } from '../reading/code/steps.js';
import { alwaysExits, findExits } from '../reading/values/exits.js';
import { canThrow, findLastingChange, isLogStatement, isPresent, isPure, isStable } from './inert-code.js';
import { readPublication, type Publication } from './publishers.js';
import type { FormState, Site } from './sites.js';

/** A condition that stays in its place, and is copied around the stores. */
export interface Guard {
  readonly condition: ts.Expression;
  /** The value that it has on the way to the publish. */
  readonly holds: boolean;
}

export interface Tail {
  readonly publications: readonly [Publication, ...Publication[]];
  /** The declarations that move into the transaction, and the guards between them. */
  readonly prefix: readonly (ts.VariableStatement | Guard)[];
  /** Those of these declarations that also stay, since later code uses them and they give the same value again. */
  readonly copied: readonly ts.VariableStatement[];
  /** The declarations that move into the callback of `store`, where an error of theirs is kept for `send`. */
  readonly enclosed: readonly ts.VariableStatement[];
  /** The statements with the publishes. `send` takes the place of the first. */
  readonly statements: readonly [ts.Statement, ...ts.Statement[]];
}

/** What the statements of a tail are judged by. */
interface Reading {
  readonly state: FormState;
  readonly site: Site;
  readonly publications: Tail['publications'];
  /** The variables with the write's result, if a failure to read them can only mean that nothing was written. */
  readonly results: readonly string[];
}

export function readTail(state: FormState, site: Site, results: readonly string[]): Tail {
  const [first, ...rest] = site.sends;
  const publications = [
    readPublication(state, site.frame, first),
    ...rest.map((send) => readPublication(state, site.frame, send)),
  ] as const;
  const reading = { state, site, publications, results };
  const { parent } = site.head;
  const following = isStatementList(parent) ? parent.statements.filter(({ pos }) => pos >= site.head.end) : [];
  const { prefix, statements } = descend(reading, following);
  if (state.isByHand !== true) checkTiming(reading, statements);
  const tail = { publications, statements, ...placeDeclarations(reading, prefix, statements) };
  if (state.isByHand === true) checkLateValues(site, tail);
  return tail;
}

/** Refuses a message or a condition that needs a value of the work that stays behind the commit. */
function checkLateValues({ head }: Site, { prefix, enclosed, statements, publications }: Tail): void {
  const [first] = statements;
  const publishing =
    publications.length === 1 && publications[0].statement === first ? [publications[0].expression] : statements;
  const moved = [...prefix.map((each) => ('condition' in each ? each.condition : each)), ...enclosed, ...publishing];
  for (const name of moved.flatMap(identifiersIn)) {
    const variable = findVariable(name, name.text);
    if (variable === null || variable.pos < head.end || variable.pos > first.pos) continue;
    if (!moved.some((each) => isInside(variable, each)))
      refuse(
        'declaration-in-span',
        `The publish needs '${name.text}' from ${describe(statementOf(variable)?.statement ?? variable)}, which follows the write. Get it before the write, or read it through the transaction's handle. Or publish through a function that takes an id and reads the rest.`,
      );
  }
}

/** Goes down through the blocks that hold all publishes, and collects what precedes them. */
function descend(reading: Reading, list: readonly ts.Statement[]): Pick<Tail, 'prefix' | 'statements'> {
  const publishes = (node: ts.Node | undefined): boolean =>
    reading.publications.some(({ statement }) => isInside(statement, node));
  const [start, end] = [list.findIndex(publishes), list.findLastIndex(publishes)];
  const prefix = list.slice(0, start).flatMap((each) => readBetween(reading, each));
  const first = list[start] ?? reading.publications[0].statement;
  const enter = (inner: ts.Statement, guards: readonly Guard[] = []): ReturnType<typeof descend> => {
    const below = descend(reading, ts.isBlock(inner) ? inner.statements : [inner]);
    return { ...below, prefix: [...prefix, ...guards, ...below.prefix] };
  };
  if (start === end && ts.isBlock(first)) return enter(first);
  if (start === end && ts.isTryStatement(first) && !publishes(first.catchClause) && !publishes(first.finallyBlock))
    return enter(first.tryBlock);
  if (start === end && ts.isIfStatement(first) && findUnmovable(reading, first) !== undefined) {
    const [branch, other] = [first.thenStatement, first.elseStatement].filter(publishes);
    if (branch !== undefined && other === undefined)
      return enter(branch, [toGuard(reading, first.expression, branch === first.thenStatement)]);
  }
  const rest = list.slice(start + 1, end + 1).filter((each) => !isHarmlessLog(reading, each));
  const isAlone = reading.publications.length === 1 && reading.publications[0].statement === first;
  const [obstacle] = isAlone ? [] : [first, ...rest].flatMap((each) => findUnmovable(reading, each) ?? []);
  if (obstacle !== undefined)
    refuse(
      reading.publications.length > 1 ? 'several-publishes' : 'conditional-publish',
      `${describe(obstacle)} stands among the publishes, and cannot move into the transaction with them.`,
    );
  return { prefix, statements: [first, ...rest] };
}

function readBetween(reading: Reading, statement: ts.Statement): Tail['prefix'] {
  const { state, site } = reading;
  if (isHarmlessLog(reading, statement)) return [];
  if (ts.isVariableStatement(statement) && isPure(state, { frame: site.frame, node: statement })) return [statement];
  if (ts.isIfStatement(statement) && statement.elseStatement === undefined && alwaysExits(statement.thenStatement))
    return [toGuard(reading, statement.expression, false)];
  if (state.isByHand === true) {
    const [exit] = findExits(site.frame.fn, [statement]).filter(
      (node) => !isInFailurePath({ frame: site.frame, node }),
    );
    if (exit === undefined) return [];
    refuse('conditional-publish', `The publish depends on ${describe(exit)}. Decide that before the commit.`);
  }
  return refuse('external-await', `${describe(statement)} runs between the write and the publish.`);
}

function isHarmlessLog({ state, site, results }: Reading, node: ts.Statement): boolean {
  return isLogStatement(state, { frame: site.frame, node }) && !canThrow(state.code, node, results);
}

function toGuard({ state, site, results }: Reading, condition: ts.Expression, holds: boolean): Guard {
  const canMove =
    state.isByHand === true
      ? isPure(state, { frame: site.frame, node: condition })
      : isStable(condition) && !canThrow(state.code, condition, results);
  if (!canMove)
    refuse(
      'conditional-publish',
      `The publish depends on ${describe(condition)}, which may fail or change. Keep its value in a constant before the write.`,
    );
  return { condition, holds };
}

/** Returns what keeps a statement from moving into the transaction as a whole. */
function findUnmovable(reading: Reading, node: ts.Statement | undefined): ts.Node | undefined {
  const { state, site, publications, results } = reading;
  const isInert = (each: ts.Node): boolean =>
    isPure(state, { frame: site.frame, node: each }) &&
    (state.isByHand === true || !canThrow(state.code, each, results));
  const findAmong = (...all: readonly (ts.Statement | undefined)[]): ts.Node | undefined =>
    all.flatMap((each) => findUnmovable(reading, each) ?? [])[0];
  if (node === undefined) return undefined;
  const own = publications.filter(({ statement }) => statement === node);
  if (own.length > 0) return own.some(({ isRead, timing }) => isRead || timing === 'unawaited') ? node : undefined;
  if (ts.isBlock(node)) return findAmong(...node.statements);
  if (ts.isIfStatement(node))
    return isInert(node.expression) ? findAmong(node.thenStatement, node.elseStatement) : node.expression;
  if (ts.isForOfStatement(node) && node.awaitModifier === undefined) {
    const { initializer, expression } = node;
    const [variable] = ts.isVariableDeclarationList(initializer) ? initializer.declarations : [];
    const isPlain = variable !== undefined && ts.isIdentifier(variable.name);
    return isPlain && isInert(expression) && isPresent(expression, results) ? findAmong(node.statement) : expression;
  }
  const isLocal =
    ts.isVariableStatement(node) &&
    !isUsedOutside(
      node,
      publications.map(({ statement }) => statement),
    );
  return isLocal && isInert(node) ? undefined : node;
}

function checkTiming({ state, publications, results }: Reading, [first]: Tail['statements']): void {
  const [{ expression, timing, statement }] = publications;
  // Its error would turn from one of the handler into one of the promise.
  const mayThrow = (): boolean =>
    ts.isCallExpression(expression) &&
    listMessageParts(publications[0]).some((each) => canThrow(state.code, each, results));
  if (timing === 'unawaited' && mayThrow())
    refuse(
      'publish-result-used',
      `Nothing awaits ${describe(expression)}, so an error in its arguments would get lost.`,
    );
  const changing = publications.find(({ send }) => isSeenByLaterCode(state, send.step));
  if (changing !== undefined && statement !== first)
    refuse('several-publishes', `${describe(changing.expression)} may change what a later message is made of.`);
}

/** Returns the arguments of the handler's own call on the way to a send. */
function listMessageParts({ expression }: Publication): readonly ts.Node[] {
  const parts: ts.Node[] = [];
  for (let node = expression; ts.isCallExpression(node) || ts.isPropertyAccessExpression(node); node = node.expression)
    if (ts.isCallExpression(node)) parts.push(...node.arguments);
  return parts;
}

/** Decides for each declaration, last first, whether it stays, moves into the transaction, or into `store`. */
function placeDeclarations(
  { state, site, publications, results }: Reading,
  all: Tail['prefix'],
  statements: Tail['statements'],
): Pick<Tail, 'prefix' | 'copied' | 'enclosed'> {
  const { code } = state;
  const [{ statement: only, expression, timing }] = publications;
  const prefix: Tail['prefix'][number][] = [];
  const enclosed: ts.VariableStatement[] = [];
  for (const each of all.toReversed()) {
    if ('condition' in each) {
      prefix.unshift(each);
      continue;
    }
    const users = [...statements, ...enclosed, ...prefix.map((one) => ('condition' in one ? one.condition : one))];
    const isNeeded = listUses(each).some((name) => users.some((user) => isInside(name, user)));
    if (!canThrow(code, each, results) || (state.isByHand === true && !isNeeded)) {
      if (isNeeded) prefix.unshift(each);
      continue;
    }
    const keepsItsError = statements[0] === only && statements.length === 1 && each.parent === only.parent;
    const isEnclosable = keepsItsError && timing !== 'unawaited' && prefix.length === 0;
    const mayRunAgain = code.context.service.database !== 'mongodb' || findLastingChange(code, each) === undefined;
    if (isEnclosable && mayRunAgain && !isUsedOutside(each, [expression, ...enclosed])) enclosed.unshift(each);
    else if (state.isByHand === true) prefix.unshift(each);
    else
      refuse('exit-in-span', `${describe(each)} may throw after ${describe(site.head)}, which would undo that write.`);
  }
  // Only a statement that declares the write's result, or has none, can also hand on other names.
  const isNested = !ts.isVariableStatement(site.head) && !/^await\b/.test(site.head.getText());
  const declarations = prefix.flatMap((each) => ('condition' in each ? [] : each));
  const isUsedLater = declarations.some((each) => isUsedOutside(each, [...declarations, ...statements, ...enclosed]));
  return { prefix, enclosed, copied: isNested && isUsedLater && declarations.every(isRepeatable) ? declarations : [] };
}

/** Returns the loops of a tail around a publish, innermost first. */
export function listLoops({ statements }: Tail, { statement }: Publication): readonly ts.ForOfStatement[] {
  const loops: ts.ForOfStatement[] = [];
  for (let node = statement.parent; statements.some((each) => isInside(node, each)); node = node.parent)
    if (ts.isForOfStatement(node)) loops.push(node);
  return loops;
}

function isRepeatable({ declarationList }: ts.VariableStatement): boolean {
  return declarationList.declarations.every(({ initializer }) => initializer !== undefined && isStable(initializer));
}

/** Returns the references to the variables that a statement declares. */
export function listUses(statement: ts.Statement): readonly ts.Identifier[] {
  const names = declaredNames(statement);
  const isOwn = (name: ts.Identifier): boolean => {
    const variable = names.includes(name.text) ? findVariable(name, name.text) : null;
    return variable !== null && isInside(variable, statement) && !isInside(name, statement);
  };
  return identifiersIn(statement.parent.parent).filter(isOwn);
}

function isUsedOutside(statement: ts.Statement, users: readonly ts.Node[]): boolean {
  return listUses(statement).some((name) => !users.some((user) => isInside(name, user)));
}
