import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isAsync,
  isInTry,
  isInside,
  unwrap,
  type FunctionNode,
} from '../../../editing/ast.js';
import { parse, type EditSet } from '../../../editing/edits.js';
import { assignedNames, declaredNames, findVariable } from '../../../editing/scope.js';
import { indentAt, type TextStyle } from '../../../editing/style.js';
import { covers, identifiersIn, type StatementSpan } from '../trace/span.js';
import { describe, fileOf, rangeOf } from '../trace/trace.js';
import { isTail } from '../trace/uses.js';
import type { Verdict } from '../../engine/verdict.js';

/** Refuses a span whose meaning would change if it moved into a callback. */
export function checkMovable(span: StatementSpan, verdict: Verdict, canMakeAsync = false): void {
  const { fn, statements, isReturned } = span;
  const last = statements.at(-1) ?? statements[0];
  const isOwn = (node: ts.Node): boolean => enclosingFunction(node) === fn;
  const each = (test: (node: ts.Node) => boolean): readonly ts.Node[] =>
    statements.flatMap((statement) => findIn(statement, (node) => isOwn(node) && test(node)) ?? []);
  if (!isAsync(fn) && !canMakeAsync && !(statements.length === 1 && ts.isReturnStatement(last)))
    verdict.refuse(
      'not-async',
      `The function around ${describe(statements[0])} is not async, so it cannot await a transaction. Make it async, and await its writes.`,
    );
  if (isReturned && !ts.isReturnStatement(last) && !ts.isThrowStatement(last) && !isTail(last, fn))
    for (const node of each(ts.isReturnStatement))
      verdict.refuse(
        'exit-in-span',
        `${describe(node)} leaves the function between the write and the publish, and more code follows the block. Move the block into a function of its own.`,
      );
  for (const node of each((inner) => ts.isBreakOrContinueStatement(inner) && !covers(span, targetOf(inner))))
    verdict.refuse(
      'exit-in-span',
      `${describe(node)} leaves a loop or switch between the write and the publish. Use an 'if' around the rest instead.`,
    );
  if (isInTry(statements[0]))
    for (const node of each(returnsPromise))
      verdict.refuse(
        'exit-in-span',
        `The 'try' around ${describe(node)} does not await that call today, and would then. Write 'return await' if its 'catch' should see the error.`,
      );
  for (const node of each((inner) => isHoisted(inner) && isUsedOutside(span, inner)))
    verdict.refuse(
      'declaration-in-span',
      `${describe(node)} is declared between the write and the publish, and used outside. Declare it before the write.`,
    );
  const early = identifiersIn(span.list).find(
    (name) => name.end <= statements[0].pos && covers(span, findVariable(name, name.text) ?? name),
  );
  if (early !== undefined && ts.findAncestor(early, ts.isFunctionLike) !== fn)
    verdict.refuse(
      'declaration-in-span',
      `A function uses ${describe(early)} before its declaration, which would move into the callback. Declare it before the write.`,
    );
}

function returnsPromise(node: ts.Node): boolean {
  const value = ts.isReturnStatement(node) && node.expression !== undefined ? unwrap(node.expression) : null;
  return value !== null && ts.isCallExpression(value) && !/^(?:res|response|reply|[A-Z]\w*)\./.test(value.getText());
}

function targetOf(jump: ts.BreakOrContinueStatement): ts.Node {
  const isTarget = (node: ts.Node): boolean =>
    jump.label === undefined
      ? ts.isIterationStatement(node, false) || (ts.isBreakStatement(jump) && ts.isSwitchStatement(node))
      : ts.isLabeledStatement(node) && node.label.text === jump.label.text;
  return ts.findAncestor(jump, isTarget) ?? jump.getSourceFile();
}

function isHoisted(node: ts.Node): boolean {
  if (ts.isVariableDeclarationList(node)) return (node.flags & (ts.NodeFlags.Let | ts.NodeFlags.Const)) === 0;
  return (
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isEnumDeclaration(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ts.isInterfaceDeclaration(node)
  );
}

function isUsedOutside(span: StatementSpan, declaration: ts.Node): boolean {
  const declarations = ts.isVariableDeclarationList(declaration)
    ? declaration.declarations
    : [declaration as ts.NamedDeclaration];
  const names = declarations.flatMap(({ name }) => name?.getText().match(/[\w$]+/g) ?? []);
  return (
    findIn(span.fn, (node) => ts.isIdentifier(node) && names.includes(node.text) && !covers(span, node)) !== undefined
  );
}

/** Moves the span into a callback, for which `toCall` gives the call. The variables that later code uses are returned from it. */
export function wrapSpan(edits: EditSet, span: StatementSpan, toCall: (work: string) => string): void {
  const { fn, list, statements, isReturned } = span;
  const file = fileOf(fn);
  const { text, style } = edits.open(file);
  const { end } = statements.at(-1) ?? statements[0];
  const range = { start: statements[0].getStart(), end: ts.getTrailingCommentRanges(text, end)?.at(-1)?.end ?? end };
  const later = (
    ts.isCaseOrDefaultClause(list) ? list.parent.clauses.flatMap((clause) => [...clause.statements]) : list.statements
  ).filter(({ pos }) => pos >= end);
  const used = new Set(later.flatMap(identifiersIn).map((name) => name.text));
  const names = statements
    .filter(ts.isVariableStatement)
    .flatMap(declaredNames)
    .filter((name) => used.has(name));
  const value = names.length === 1 ? names.join('') : `{ ${names.join(', ')} }`;
  const keyword = later.some((statement) => names.some((name) => assignedNames(statement).has(name))) ? 'let' : 'const';
  const head = isReturned
    ? `return ${isInTry(statements[0]) && (isAsync(fn) || statements.length > 1) ? 'await ' : ''}`
    : `${names.length > 0 ? `${keyword} ${value} = ` : ''}await `;
  const indent = indentAt(text, range.start);
  const body = [
    edits.rendered(file, range),
    ...(names.length > 0 && !isReturned ? [`${indent}return ${value}${style.semicolon}`] : []),
  ];
  // Without semicolons, the end of the line is what ends a statement.
  const semicolon = /^[ \t]*[^\s}]/.test(text.slice(range.end)) ? ';' : style.semicolon;
  edits.drop(file, range);
  edits.replace(
    file,
    range,
    `${head}${toCall(`async () => ${toBlock(body.join(style.eol), indent, style)}`)}${semicolon}`,
  );
}

/** Like `wrapSpan`, for the expression that is the body of an arrow function. */
export function wrapExpression(edits: EditSet, body: ts.Node, toCall: (work: string) => string): void {
  const { file, ...range } = rangeOf(body);
  const work = `async () => ${edits.rendered(file, range)}`;
  edits.drop(file, range);
  edits.replace(file, range, toCall(work));
}

export function makeAsync(edits: EditSet, fn: FunctionNode): void {
  if (isAsync(fn)) return;
  const keyword = fn.getChildren().find(({ kind }) => kind === ts.SyntaxKind.FunctionKeyword);
  edits.insert(fileOf(fn), (keyword ?? (ts.isMethodDeclaration(fn) ? fn.name : fn)).getStart(), 'async ');
  const type = fn.type?.getText();
  if (fn.type !== undefined && !/^(?:Promise<|any$)/.test(type ?? ''))
    edits.replace(fileOf(fn), rangeOf(fn.type), `Promise<${type ?? ''}>`);
}

/** Puts statements between braces, one level deeper. The first line has no indentation yet; the others have theirs. */
export function toBlock(statements: string, indent: string, style: TextStyle): string {
  const prefix = 'async function f() {';
  const source = parse('block.ts', `${prefix}${statements}\n}`);
  const isInLiteral = (offset: number): boolean => {
    const place = { pos: offset + prefix.length, end: offset + prefix.length + 1 } as ts.Node;
    const holds = (node: ts.Node): boolean => isInside(place, node) && node.getStart() <= place.pos;
    return (
      findIn(source, (node) => (ts.isTemplateLiteralToken(node) || ts.isStringLiteral(node)) && holds(node)) !==
      undefined
    );
  };
  const deeper = statements.replace(/\n(?=[ \t]*[^\s])/g, (newline, offset: number) =>
    isInLiteral(offset) ? newline : `\n${style.indent}`,
  );
  return `{${style.eol}${indent}${style.indent}${deeper}${style.eol}${indent}}`;
}
