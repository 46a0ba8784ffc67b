import type { Finding } from '../../../core/finding.js';
import { isWithin, type Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  findNode,
  isInside,
  isStatementList,
  statementIndex,
  walk,
  type FunctionNode,
  type StatementList,
} from '../../../editing/ast.js';
import { assignedNames, findVariable, isReference } from '../../../editing/scope.js';
import type { Code } from './code.js';
import { narrowingGuards } from './narrowing.js';
import { findChain, isInvocation, sessionOf } from './queries.js';
import { fileOf, rangeOf } from './trace.js';

/** The code that becomes the work of a scope: statements, or the expression that is an arrow function's body. */
export interface Region {
  readonly fn: FunctionNode;
  readonly statements: readonly ts.Node[];
  /** It has a `return`, so its result is the function's. */
  readonly isReturned: boolean;
}

export interface StatementSpan extends Region {
  readonly list: StatementList;
  readonly statements: readonly [ts.Statement, ...ts.Statement[]];
}

/** Returns the smallest span around some nodes of a function that can move into a callback. */
export function findSpan(code: Code, handler: FunctionNode, nodes: readonly ts.Node[]): StatementSpan | null {
  const anchors = new Set(nodes);
  for (;;) {
    const span = spanAround([...anchors], handler);
    const more =
      span === null ? [] : requiredWith(code, span).filter((node) => !covers(span, node) && !anchors.has(node));
    if (more.length === 0) return span;
    for (const node of more) anchors.add(node);
  }
}

export function covers({ statements }: StatementSpan, node: ts.Node): boolean {
  return statements.some((statement) => isInside(node, statement));
}

/** The calls in the handler that lead to a write or a publish, and those that open the writes' transactions. */
export function anchorsOf(handler: FunctionNode, findings: readonly Finding[]): readonly ts.Node[] {
  // A decorator that opens the transaction stays outside.
  const own = rangeOf(handler.body ?? handler);
  const isOwn = (span: Span | undefined): span is Span => span !== undefined && isWithin(span, own);
  const spans = findings.flatMap(({ publish, writes }) => [
    ...[publish, ...writes].map((effect) => [...effect.path, effect].map(({ span }) => span).find(isOwn)),
    ...writes.map(({ transaction }) => transaction?.span),
  ]);
  return spans.filter(isOwn).flatMap((span) => findNode(handler.getSourceFile(), span) ?? []);
}

function spanAround(anchors: readonly ts.Node[], handler: FunctionNode): StatementSpan | null {
  const holdsAll = (node: ts.Node): node is StatementList =>
    isStatementList(node) && anchors.every((anchor) => anchor !== node && isInside(anchor, node));
  const list = anchors[0] === undefined ? undefined : ts.findAncestor(anchors[0], holdsAll);
  const fn = list === undefined ? null : enclosingFunction(list);
  if (list === undefined || fn === null || !isInside(list, handler)) return null;
  const indexes = anchors.map((anchor) => statementIndex(list, anchor));
  const [first, ...rest] = list.statements.slice(Math.min(...indexes), Math.max(...indexes) + 1);
  if (first === undefined) return null;
  const isReturn = (node: ts.Node): boolean => ts.isReturnStatement(node) && enclosingFunction(node) === fn;
  const isReturned = [first, ...rest].some((statement) => findIn(statement, isReturn) !== undefined);
  return { fn, list, statements: [first, ...rest], isReturned };
}

/** Returns the nodes that have to be in the callback together with a span. */
function requiredWith(code: Code, span: StatementSpan): readonly ts.Node[] {
  const { fn, list, statements, isReturned } = span;
  const required: ts.Node[] = isReturned ? list.statements.slice(-1) : [];
  const isTyped = /\.[cm]?tsx?$/.test(fileOf(fn));
  const reassigned = assignedNames(fn);
  for (const name of statements.flatMap(identifiersIn)) {
    const declaration = findVariable(name, name.text);
    if (declaration === null || enclosingFunction(declaration) !== fn || ts.isParameter(declaration)) continue;
    // A connection is taken and released inside the scope. A type that was narrowed by an assignment ends at a callback.
    if (holdsSession(code, declaration))
      required.push(declaration, ...identifiersIn(fn).filter(({ text }) => text === name.text));
    else if (isTyped && reassigned.has(name.text) && ts.isVariableStatement(declaration.parent.parent))
      required.push(declaration);
  }
  return [...required, ...(isTyped ? narrowingGuards(code, span) : [])];
}

export function holdsSession(code: Code, declaration: ts.Node): boolean {
  if (sessionOf(code, declaration) !== null) return true;
  const name = ts.isVariableDeclaration(declaration) ? declaration.name.getText() : null;
  const isUsedAsSession = (node: ts.Node): boolean => {
    const chain = isInvocation(node) ? findChain(code, node) : null;
    return chain?.receiver.getText() === name && chain?.orm.sessions?.test(chain.links[0].type ?? '') === true;
  };
  return findIn(enclosingFunction(declaration) ?? declaration, isUsedAsSession) !== undefined;
}

export function identifiersIn(root: ts.Node): readonly ts.Identifier[] {
  const found: ts.Identifier[] = ts.isIdentifier(root) ? [root] : [];
  walk(root, (node) => {
    if (ts.isIdentifier(node) && isReference(node)) found.push(node);
  });
  return found;
}
