import { transactionsOf } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { enclosingFunction, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { isTestFile } from '../../../editing/project.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import type { Code } from './code.js';
import { findChain } from './queries.js';
import { holdsSession } from './span.js';
import { fileOf } from './trace.js';

/** A caller that opens a transaction and hands it to the handler, directly or through other functions. */
export interface TransactionCaller {
  readonly fn: FunctionNode;
  /** The call that opens the transaction (or the variable that holds it), then the call that passes it on. */
  readonly anchors: readonly ts.Node[];
}

const MAX_DEPTH = 3;

/** Returns the callers of a handler that only ever runs in their transactions. Returns none for any other handler. */
export function findTransactionCallers(code: Code, findings: HandlerFindings): readonly TransactionCaller[] {
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const isHandedIn = findings
    .flatMap(({ writes }) => writes.flatMap(transactionsOf))
    .every((transaction) => transaction !== null && !isWithin(transaction.span, handler.span));
  return (fn !== null && isHandedIn ? callersOf(code, fn, 0) : null) ?? [];
}

function callersOf(code: Code, fn: FunctionNode, depth: number): readonly TransactionCaller[] | null {
  const calls = [...new Set(code.callersOf(fn))].filter((call) => !isTestFile(fileOf(call)));
  const found = calls.map((call) => (depth < MAX_DEPTH ? openersOf(code, call, depth) : null));
  if (found.length === 0 || found.includes(null)) return null;
  const all = found.flatMap((each) => each ?? []);
  return all.filter((each, at) => all.findIndex(({ anchors }) => anchors[0] === each.anchors[0]) === at);
}

function openersOf(code: Code, call: ts.CallExpression, depth: number): readonly TransactionCaller[] | null {
  const passed = call.arguments.flatMap(identifiersIn).flatMap((name) => findVariable(name, name.text) ?? []);
  for (const declaration of passed) {
    const owner = declaration.parent.parent;
    const isHandle = ts.isParameter(declaration) && opensTransaction(code, owner);
    const opener = isHandle
      ? owner
      : !ts.isParameter(declaration) && holdsSession(code, declaration)
        ? declaration
        : null;
    const fn = opener === null ? null : enclosingFunction(opener);
    if (opener !== null && fn !== null) return [{ fn, anchors: [opener, call] }];
  }
  const through = passed
    .filter(ts.isParameter)
    .map(({ parent }) => parent)
    .findLast(isFunctionNode);
  return through === undefined ? null : callersOf(code, through, depth + 1);
}

function opensTransaction(code: Code, node: ts.Node): boolean {
  return (
    ts.isCallExpression(node) && findChain(code, node) !== null && code.resolved(node)?.effects.transaction === true
  );
}
