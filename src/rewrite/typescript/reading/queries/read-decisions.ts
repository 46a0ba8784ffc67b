/**
 * Tells whether the result of a read decides what the code does, as opposed to what its message says:
 *
 *     const left = await letters.findOne({ mailingId, state: 'sent' });
 *     if (left) return 'too late';                              // decides
 *     await queue.add('stopped', { name: owner?.name ?? '' });  // does not
 *
 * The result is followed through variables, helpers and operators, up to the tests and loops that it reaches.
 */
import { ts } from '../../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  isAssignment,
  isFunctionNode,
  isInside,
  nodesBelow,
  unwrap,
} from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { FILLS } from '../calls/buffers.js';
import { isLogging } from '../calls/observing-calls.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { levelsOf, type Level } from '../code/steps.js';
import { alwaysFails } from '../code/uses.js';
import { calleeFunctions } from '../values/origins.js';

/**
 * What a value says of the result. `whole` is the result or its first row, `part` is made from it, `missing` is true if
 * nothing was found, and `verdict` is the outcome of any other test.
 */
type Meaning = 'whole' | 'part' | 'missing' | 'verdict';

interface Use {
  readonly node: ts.Node;
  readonly meaning: Meaning;
  /** The calls that lead to the node's function, innermost first. */
  readonly callers: readonly ts.Node[];
}

/** Where a value goes next, or what it ends in. `required`: the code fails if nothing was found. `answer`: the handler returns a verdict. */
type Next = Use | 'decision' | 'required' | 'message' | 'answer';

const MAX_USES = 2_000;
const MAX_CALLERS = 8;
const FAILS_IF_MISSING = /or(?:Fail|Throw)|rejectOnEmpty|throwIfNotFound|\.one\(/i;

/** `isLookUp`: the read fetches one row by its key. Code that fails without that row does not expect others to be writing it. */
export function decidesSomething(code: Code, read: Level, isLookUp: boolean): boolean {
  const callers = levelsOf(read).flatMap(({ frame }) => frame.site ?? []);
  const uses: Use[] = [{ node: read.node, meaning: 'whole', callers }];
  const seen = new Map<ts.Node, Set<Meaning>>();
  const ends = new Set<Next>(FAILS_IF_MISSING.test(read.node.getText()) ? ['required'] : []);
  for (const use of uses) {
    const meanings = seen.get(use.node) ?? new Set();
    if (meanings.has(use.meaning)) continue;
    if (seen.set(use.node, meanings.add(use.meaning)).size > MAX_USES) return true;
    for (const next of listNext(code, use)) {
      if (next === 'decision') return true;
      if (typeof next === 'string') ends.add(next);
      else uses.push(next);
    }
  }
  return (ends.has('required') && !isLookUp) || (ends.has('answer') && !ends.has('message'));
}

function listNext(code: Code, use: Use): readonly Next[] {
  const { node, meaning } = use;
  const { parent } = node;
  const toParent = (now: Meaning): readonly Next[] => [{ ...use, node: parent, meaning: now }];
  if (ts.isAwaitExpression(parent) || (ts.isExpression(parent) && unwrap(parent) !== parent)) return toParent(meaning);
  if (ts.isVariableDeclaration(parent) || ts.isParameter(parent)) return listReaders(use, parent.name);
  if (ts.isReturnStatement(parent) || ts.isArrowFunction(parent)) return listReturns(use);
  if (ts.isIfStatement(parent)) return listTest(code, use, [parent.thenStatement, parent.elseStatement]);
  if (ts.isSwitchStatement(parent)) return listTest(code, use, [parent.caseBlock]);
  if (ts.isIterationStatement(parent, false)) {
    const list = ts.isForOfStatement(parent) && ts.isVariableDeclarationList(parent.initializer) && parent.initializer;
    const items = list ? list.declarations.flatMap(({ name }) => listReaders(toPart(use), name)) : [];
    return acts(code, parent.statement) ? ['decision'] : items;
  }
  if (ts.isConditionalExpression(parent)) {
    if (parent.condition !== node) return toParent(meaning);
    return acts(code, parent.whenTrue) || acts(code, parent.whenFalse) ? ['decision'] : toParent('verdict');
  }
  if (ts.isPrefixUnaryExpression(parent)) return toParent(meaning === 'whole' ? 'missing' : 'verdict');
  if (ts.isBinaryExpression(parent)) return listOperation(code, use, parent);
  if (ts.isCallOrNewExpression(parent)) return listCall(code, use, parent);
  if (ts.isPropertyAccessExpression(parent) || ts.isElementAccessExpression(parent)) {
    const isWhole = /^\??\.?(?:rows|rowCount|length|then|\[0\])$/.test(parent.getText().slice(node.getWidth()).trim());
    return toParent(isWhole ? meaning : toPart(use).meaning);
  }
  // `Promise.all` hands each result on as it is.
  if (ts.isArrayLiteralExpression(parent) && ts.isCallExpression(parent.parent) && methodOf(parent.parent) === 'all')
    return listItemReaders(use, parent, parent.parent);
  return ts.isStatement(parent) || ts.isSourceFile(parent) ? [] : toParent(toPart(use).meaning);
}

function toPart(use: Use): Use {
  return { ...use, meaning: use.meaning === 'whole' || use.meaning === 'part' ? 'part' : 'verdict' };
}

/** Returns the references to the variables that a name, a pattern or the target of an assignment has. */
function listReaders(use: Use, target: ts.Node): readonly Use[] {
  const names = [target, ...nodesBelow(target)].filter(ts.isIdentifier);
  const variables = new Set(names.flatMap((name) => findVariable(name, name.text) ?? []));
  const isWhole = ts.isIdentifier(target) || /^(?:\[\s*\w+\s*\]|\{\s*rows\b[^,]*\})$/.test(target.getText());
  return [...variables].flatMap((variable) =>
    identifiersIn(enclosingFunction(variable) ?? variable)
      .filter((each) => each.text === variable.name.getText() && each !== variable.name && !isInside(each, target))
      .filter((each) => findVariable(each, each.text) === variable)
      .map((node) => ({ ...(isWhole ? use : toPart(use)), node })),
  );
}

function listItemReaders(use: Use, list: ts.ArrayLiteralExpression, all: ts.CallExpression): readonly Use[] {
  const { parent } = all.parent;
  const pattern = ts.isVariableDeclaration(parent) && ts.isArrayBindingPattern(parent.name) ? parent.name : undefined;
  const item = pattern?.elements[list.elements.indexOf(use.node as ts.Expression)];
  if (item === undefined) return [{ ...toPart(use), node: all }];
  return ts.isBindingElement(item) ? listReaders(use, item.name) : [];
}

function listReturns(use: Use): readonly Next[] {
  const fn = enclosingFunction(use.node);
  const [caller, ...callers] = use.callers;
  if (fn !== null && ts.isCallExpression(fn.parent))
    return [{ ...use, node: fn.parent, callers: caller === fn.parent ? callers : use.callers }];
  if (caller !== undefined) return [{ ...use, node: caller, callers }];
  return toPart(use).meaning === 'verdict' ? ['answer'] : [];
}

/** A test whose branches only compute passes its verdict on to what they assign or return. */
function listTest(code: Code, use: Use, given: readonly (ts.Node | undefined)[]): readonly Next[] {
  const branches = given.flatMap((each) => each ?? []);
  const [first, other] = branches;
  const fails = first !== undefined && (ts.isThrowStatement(first) || (ts.isBlock(first) && alwaysFails(first)));
  if (use.meaning === 'missing' && fails && other === undefined) return ['required'];
  if (branches.some((each) => acts(code, each))) return ['decision'];
  const fn = enclosingFunction(use.node);
  const nodes = branches
    .flatMap((each) => [each, ...nodesBelow(each)])
    .filter((each) => enclosingFunction(each) === fn);
  const exits = nodes.filter((each) => ts.isReturnStatement(each) || ts.isBreakOrContinueStatement(each));
  if (exits.length > 0 && fn !== null && callsIn(fn).some((call) => call.pos >= use.node.end && isAction(code, call)))
    return ['decision'];
  const verdict: Use = { ...use, meaning: 'verdict' };
  return [
    ...(exits.some(ts.isReturnStatement) ? listReturns(verdict) : []),
    ...nodes.flatMap((each) => {
      if (ts.isBinaryExpression(each) && isAssignment(each)) return listReaders(verdict, each.left);
      return ts.isCallExpression(each) && FILLS.test(methodOf(each)) ? listReaders(verdict, each.expression) : [];
    }),
  ];
}

function listOperation(code: Code, use: Use, operation: ts.BinaryExpression): readonly Next[] {
  const { left, right, operatorToken } = operation;
  const operator = operatorToken.getText();
  if (isAssignment(operation)) return use.node === right ? listReaders(use, left) : [];
  const result = { ...use, node: operation };
  if (/^(?:&&|\|\||\?\?)$/.test(operator)) return use.node === left && acts(code, right) ? ['decision'] : [result];
  if (!/^(?:[=!]==?|[<>]=?|in|instanceof)$/.test(operator)) return [toPart(result)];
  const isMissing =
    use.meaning === 'whole' && /^===?$/.test(operator) && /^(?:null|undefined|0)$/.test(right.getText());
  return [{ ...result, meaning: isMissing ? 'missing' : 'verdict' }];
}

function listCall(code: Code, use: Use, call: ts.CallExpression | ts.NewExpression): readonly Next[] {
  const result = { ...toPart(use), node: call };
  if (!ts.isCallExpression(call)) return [result];
  if (isLogging(call)) return [];
  if (call.expression === use.node) {
    const callbacks = call.arguments.flatMap((each) => (isFunctionNode(each) ? [each] : []));
    const isLoop = !/^(?:then|catch|finally)$/.test(methodOf(call));
    if (isLoop && callbacks.some((each) => acts(code, each))) return ['decision'];
    const items = callbacks.flatMap(({ parameters: [item] }) => (item ? listReaders(use, item.name) : []));
    return [
      ...items,
      /^(?:some|every|includes|has)$/.test(methodOf(call)) ? { ...result, meaning: 'verdict' } : result,
    ];
  }
  const { effects } = code.resolved(call) ?? {};
  const functions = use.callers.length < MAX_CALLERS ? calleeFunctions(code, call).filter(isFunctionNode) : [];
  const at = call.arguments.indexOf(use.node as ts.Expression);
  const inside = { ...use, callers: [call, ...use.callers] };
  if (functions.length > 0)
    return functions.flatMap(({ parameters }) => (parameters[at] ? listReaders(inside, parameters[at].name) : []));
  if (effects?.publish === true) return ['message'];
  if (effects?.write === true) return result.meaning === 'verdict' ? ['decision'] : [];
  if (/^(?:assert|invariant)\b/.test(call.expression.getText()))
    return [use.meaning === 'whole' ? 'required' : 'decision'];
  return FILLS.test(methodOf(call)) ? listReaders(toPart(use), call.expression) : [result];
}

/** True if some code throws, or does anything but compute, read and log. */
function acts(code: Code, node: ts.Node): boolean {
  return [node, ...nodesBelow(node)].some(
    (each) => ts.isThrowStatement(each) || (ts.isCallExpression(each) && isAction(code, each)),
  );
}

function isAction(code: Code, call: ts.CallExpression): boolean {
  const { write, publish, read } = code.resolved(call)?.effects ?? {};
  if (write === true || publish === true) return true;
  if (code.generatedName(call) === 'commitSoFar') return false;
  return read !== true && ts.isAwaitExpression(call.parent) && !/^Promise\./.test(call.getText()) && !isLogging(call);
}
