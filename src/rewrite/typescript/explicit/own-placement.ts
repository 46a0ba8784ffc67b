/** Stores the messages last in a transaction of the code's own, which the handler or a function below it opens. */
import { ts } from '../../../core/typescript.js';
import { isInside, statementOf, unwrap, type FunctionNode } from '../../../editing/ast.js';
import { declaredNames, findVariable, referencedNames, takenNames } from '../../../editing/scope.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { describe, fileOf, levelsOf, type TraceFrame } from '../reading/code/steps.js';
import { findExits } from '../reading/values/exits.js';
import { makeAsync, toBlock } from '../writing/edits/wrap.js';
import { checkCapturedTargets, readAwaiting, type Target } from './awaiting.js';
import { checkNarrowing } from './inert-code.js';
import { checkLoops } from './loops.js';
import { findMockingTest } from './mocks.js';
import { checkOwner, isResultOf, type OwnTransaction } from './own-transactions.js';
import { addArgument, addParameter, checkNewParameter, readPlainCall } from './parameters.js';
import type { FormState } from './sites.js';
import { chooseName, indentOf, renderAt, replaceNode } from './statements.js';
import {
  checkNames,
  hasLonePublish,
  listDeclarations,
  listMoved,
  listNeeded,
  moveTail,
  staysBehind,
} from './stores.js';
import { listUses, type Tail } from './tail.js';

/** The handler's statement that commits, and the code after it. */
interface Ending {
  readonly frame: TraceFrame;
  readonly statement: ts.Statement;
  readonly tail: Tail;
}

type Write = (event: string) => void;

/** The parameter through which a function lets its caller store in its transaction. */
export const CALLBACK = 'beforeCommit';

export function placeInOwnTransaction(state: FormState, ending: Ending, own: OwnTransaction): Write {
  const { frame, statement, tail } = ending;
  checkLoops(tail);
  const isBeforeCommit = own.commit?.frame === frame;
  const staying = listDeclarations(tail).find(
    (each) =>
      !(isBeforeCommit && each.parent === statement.parent) && listUses(each).some((name) => staysBehind(tail, name)),
  );
  if (staying !== undefined)
    refuse('declaration-in-span', `${describe(staying)} would move into the transaction, and later code uses it.`);
  if (isBeforeCommit) {
    checkNames(tail, statement, []);
    checkNarrowing(state.code, listMoved(tail), []);
    return (event) => {
      const [stores = []] = moveTail(state, tail, { event, handle: own.handle }, [indentOf(statement)], 'handler');
      insertBefore(state, statement, stores);
    };
  }
  const awaiting = readAwaiting(statement);
  const call = own.opener.frame === frame ? own.opener.node : own.opener.frame.site;
  if (awaiting === null || awaiting.takesPart || unwrap(awaiting.value) !== call)
    refuse('transaction-shape', `${describe(statement)} does more than await the transaction and keep its result.`);
  checkCapturedTargets(statement, awaiting);
  const { target, names } = awaiting;
  const needed = listNeeded(tail, names);
  const result = needed.length === 0 ? null : target;
  checkNarrowing(state.code, listMoved(tail), needed);
  if (state.isByHand !== true) checkMocks(state, frame, own);
  if (own.opener.frame !== frame && own.wrapper === null) return placeInCallback(state, ending, own, result);
  const isUnused =
    ts.isVariableStatement(statement) &&
    result !== null &&
    !listUses(statement).some((name) => staysBehind(tail, name));
  if (isUnused)
    state.edits.set.replace(
      fileOf(statement),
      { start: statement.getStart(), end: (awaiting.catching ?? awaiting.value).parent.getStart() },
      '',
    );
  if (own.wrapper !== null) {
    const returned = checkOwner(state, own);
    const passesResult = isResultOf(returned, own.commit === null ? own.opener.node : own.body.site);
    if (result !== null && !passesResult)
      refuse('transaction-shape', `${describe(own.wrapper.node)} may return something else than its callback does.`);
  }
  const end = planEndOfCallback(state, own, result);
  checkNames(tail, end.place, needed);
  const taken = listDeclarations(tail)
    .flatMap(declaredNames)
    .find((name) => referencedNames(own.body.fn).has(name));
  if (taken !== undefined) refuse('name-taken', `'${taken}' means something else in ${describe(own.opener.node)}.`);
  return (event) =>
    end.write(() => moveTail(state, tail, { event, handle: own.handle }, [end.indent], 'handler')[0] ?? []);
}

function checkMocks({ code }: FormState, frame: TraceFrame, { opener, commit }: OwnTransaction): void {
  const levels = levelsOf(opener);
  const calls = levels.slice(commit === null ? 0 : 1, levels.findIndex((each) => each.frame === frame) + 1);
  const test = findMockingTest(code, fileOf(frame.fn), calls.map(({ node }) => node).filter(ts.isCallExpression));
  if (test !== undefined)
    refuse(
      'transaction-shape',
      `'${test}' may mock ${describe((calls.at(-1) ?? opener).node)}, and would then never reach a 'store' in it.`,
    );
}

function insertBefore({ edits }: FormState, statement: ts.Node, lines: readonly string[]): void {
  const { text, style } = edits.set.open(fileOf(statement));
  const at = ts.getLeadingCommentRanges(text, statement.pos)?.[0]?.pos ?? statement.getStart();
  edits.set.insert(fileOf(statement), at, lines.map((line) => `${line}${style.eol}${indentOf(statement)}`).join(''));
}

interface CallbackEnd {
  readonly place: ts.Node;
  readonly indent: string;
  /** The expression that has the callback's result at its end, or null if it returns none. */
  readonly result: string | null;
  readonly write: (render: () => readonly string[]) => void;
}

/** Plans to add statements at the end of a transaction's callback. They can read its result under the names of `wanted`. */
function planEndOfCallback(
  state: FormState,
  { body: { fn }, opener, handle }: OwnTransaction,
  wanted: Target | null,
): CallbackEnd {
  const { edits } = state;
  const body = fn.body ?? fn;
  const last = ts.isBlock(body) ? (body.statements.at(-1) ?? body) : body;
  const [exit] = findExits(fn, [body]).filter((each) => each !== last);
  if (exit !== undefined) refuse('exit-in-span', `${describe(exit)} commits the transaction before its end.`);
  const returned = ts.isReturnStatement(last) ? last.expression : ts.isExpression(last) ? last : undefined;
  const { style } = edits.set.open(fileOf(fn));
  const indent = ts.isBlock(body) ? indentOf(last) : indentOf(fn);
  const isNamed =
    returned !== undefined && (wanted === null ? ts.isIdentifier(returned) : hasSameNames(returned, wanted));
  const name = wanted !== null && ts.isIdentifier(wanted) ? wanted.text : null;
  if (wanted !== null && !isNamed && (returned === undefined || name === null || isTakenIn(fn, name)))
    refuse('name-taken', `The message needs ${describe(wanted)}, which the transaction's callback does not have.`);
  const kept = returned === undefined || isNamed ? null : (name ?? chooseName(fn, 'result'));
  const write = (render: () => readonly string[]): void => {
    // MikroORM flushes only after its callback, and the message may have a generated id.
    const flush = opener.orm.hasUnitOfWork === true ? [`await ${handle}.flush()${style.semicolon}`] : [];
    const lines = [...flush, ...render()];
    const line = `${style.eol}${indent}`;
    makeAsync(edits.set, fn);
    if (ts.isReturnStatement(last) && kept === null) return insertBefore(state, last, lines);
    if (returned === undefined) {
      const end = ts.getTrailingCommentRanges(fn.getSourceFile().text, last.end)?.at(-1)?.end ?? last.end;
      return edits.set.insert(fileOf(fn), end, lines.map((each) => line + each).join(''));
    }
    const value = renderAt(edits.set, returned, indent);
    const isPlain =
      ts.isIdentifier(returned) || ts.isObjectLiteralExpression(unwrap(returned)) || ts.isAwaitExpression(returned);
    const awaited = isPlain ? value : `await ${ts.isLeftHandSideExpression(returned) ? value : `(${value})`}`;
    const all = kept === null ? lines : [`const ${kept} = ${awaited}${style.semicolon}`, ...lines];
    const text = [...all, `return ${kept ?? value}${style.semicolon}`].join(line);
    replaceNode(edits.set, last, ts.isBlock(body) ? text : toBlock(text, indent, style));
  };
  return { place: last, indent, result: kept ?? returned?.getText() ?? null, write };
}

/** True for `order` and `order`, or `{ order, items }` and `{ order }`. */
function hasSameNames(value: ts.Expression, pattern: Target): boolean {
  if (ts.isIdentifier(pattern)) return value.getText() === pattern.text;
  if (!ts.isObjectLiteralExpression(value) || !value.properties.every(ts.isShorthandPropertyAssignment)) return false;
  const names = value.properties.map((each) => each.getText());
  const parts = ts.isObjectBindingPattern(pattern)
    ? pattern.elements
    : ts.isObjectLiteralExpression(pattern)
      ? pattern.properties
      : null;
  return parts?.every((each) => names.includes(each.getText())) === true;
}

function isTakenIn(fn: FunctionNode, name: string): boolean {
  const variable = findVariable(fn.body ?? fn, name);
  return referencedNames(fn).has(name) || (variable !== null && isInside(variable, fn));
}

/** Gives the function that owns the transaction an optional callback, which it calls last with its handle and result. */
function placeInCallback(
  state: FormState,
  { frame, statement, tail }: Ending,
  own: OwnTransaction,
  wanted: Target | null,
): Write {
  const { code, edits } = state;
  const owner = own.opener.frame;
  const { fn } = owner;
  const call = readPlainCall(state, owner);
  const returned = checkOwner(state, own);
  const present = fn.parameters.findIndex(({ name }) => name.getText() === CALLBACK);
  if (present < 0) checkNewParameter(code, fn);
  const at = present < 0 ? fn.parameters.length : present;
  if (owner.parent !== frame || call.arguments.length > at || (present < 0 && takenNames(fn).has(CALLBACK)))
    refuse('helper-own-transaction', `${describe(call)} cannot take a callback for its transaction.`);
  const isTyped = !isJavaScript(fileOf(fn));
  const type = /^Promise<([^]+)>$/.exec(fn.type?.getText() ?? '')?.[1];
  const commit = own.commit && statementOf(own.commit.node)?.statement;
  const end = commit == null ? planEndOfCallback(state, own, null) : null;
  const isKnownAtCommit =
    returned !== null &&
    ts.isIdentifier(returned) &&
    (findVariable(returned, returned.text)?.end ?? 0) < (commit?.pos ?? 0);
  const ofCommit = isKnownAtCommit ? returned.text : null;
  const known = end === null ? ofCommit : isResultOf(returned, own.opener.node) ? end.result : null;
  const result = isTyped && type === undefined ? null : known;
  if (wanted !== null && (result === null || !ts.isIdentifier(wanted)))
    refuse(
      'helper-own-transaction',
      `The message needs the result of ${describe(call)}, which has no name or type in its transaction.`,
    );
  if (!hasLonePublish(tail))
    refuse(
      'helper-own-transaction',
      `${describe(call)} owns the transaction, and the callback for it takes only one publish, outside any loop or 'if'.`,
    );
  checkNarrowing(code, listMoved(tail), []);
  checkNames(tail, statement, []);
  const handle = chooseName(state.host, 'tx', 'trx');
  return (event) => {
    const indent = indentOf(statement);
    const [stores = []] = moveTail(state, tail, { event, handle }, [indent], 'helper');
    const { style } = edits.set.open(fileOf(call));
    const parameters = [handle, ...(wanted === null ? [] : [wanted.getText()])].join(', ');
    addArgument(
      edits.set,
      call,
      at,
      `async (${parameters}) => ${toBlock(stores.join(`${style.eol}${indent}`), indent, style)}`,
    );
    if (present >= 0 || !edits.isNew(fn, CALLBACK)) return;
    const signature = `(tx: unknown${result === null ? '' : `, result: ${type}`}) => Promise<void>`;
    addParameter(edits.set, fn, isTyped ? `${CALLBACK}?: ${signature}` : CALLBACK);
    const given = [own.handle, result ?? []].flat().join(', ');
    const lines = [`if (${CALLBACK}) await ${CALLBACK}(${given})${edits.set.open(fileOf(fn)).style.semicolon}`];
    if (commit == null) end?.write(() => lines);
    else insertBefore(state, commit, lines);
  };
}
