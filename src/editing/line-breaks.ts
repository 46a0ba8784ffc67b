/** Finds a place at which a line of code can be broken without a change of meaning. */
import { ts } from '../core/typescript.js';
import { walk } from './ast.js';
import { indentAt, type TextStyle } from './style.js';

/** Offsets in the file. `limit` is that of the first character that does not fit. */
export interface LongLine {
  readonly start: number;
  readonly limit: number;
  readonly end: number;
}

interface Break {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

const { AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken, PlusToken, EqualsToken } = ts.SyntaxKind;
const CHAINED = [AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken, PlusToken];

/** Returns the text of the file with one more break in this line, or null if the line has no place for one. */
export function breakLine(source: ts.SourceFile, line: LongLine, style: TextStyle): string | null {
  const { text } = source;
  const nodes: ts.Node[] = [];
  walk(source, (node) => {
    if (node.end <= line.start || node.getStart() >= line.end) return false;
    nodes.push(node);
    return !ts.isTemplateExpression(node) && !ts.isJsxElement(node) && !isWrap(node);
  });
  const margin = indentAt(text, line.end);
  const next = style.eol + margin + style.indent;
  const helps = (each: Break | null): each is Break =>
    each !== null && each.start > line.start + margin.length && each.start <= line.limit;
  const lists = nodes.map((node) => breakList(node, line, style)).filter(helps);
  const closed = lists.filter(({ end }) => end < line.end).toSorted((a, b) => b.end - b.start - (a.end - a.start));
  const operators = nodes.map((node) => breakAtOperator(node, next)).filter(helps);
  const isInList = ({ start }: Break): boolean => closed.some((list) => list.start <= start && start < list.end);
  const chosen =
    moveComment(text, nodes, line, style) ??
    operators.find((each) => !isInList(each)) ??
    closed.find(({ start, end }) => end - start >= line.end - line.limit || end >= line.limit) ??
    lists.find((each) => !closed.includes(each)) ??
    nodes.map((node) => breakAtDot(node, next)).find(helps) ??
    closed[0] ??
    nodes.map((node) => breakBeforeValue(node, next)).find(helps);
  return chosen === undefined ? null : text.slice(0, chosen.start) + chosen.text + text.slice(chosen.end);
}

/** True for a call that must stay on one line, because an undo finds it by its text. */
export function isWrap(node: ts.Node): boolean {
  return ts.isCallExpression(node) && /^(?:capture|enlist|import|require)$/.test(node.expression.getText());
}

/** Moves a comment from the end of the line to a line of its own. */
function moveComment(text: string, nodes: readonly ts.Node[], line: LongLine, { eol }: TextStyle): Break | null {
  if (nodes.some((node) => node.getStart() < line.start && (ts.isTemplateLiteral(node) || ts.isJsxElement(node))))
    return null;
  const comment = nodes
    .flatMap(({ pos, end }) => [pos, end + Number(text[end] === ',')])
    .flatMap((at) => ts.getTrailingCommentRanges(text, at) ?? [])
    .find(({ pos, end }) => pos > line.start && pos < line.end && end >= line.end && text.startsWith('//', pos));
  const code = text.slice(line.start, comment?.pos).trimEnd();
  if (comment === undefined || code === '') return null;
  return { ...line, text: indentAt(text, line.end) + text.slice(comment.pos, line.end) + eol + code };
}

function itemsOf(node: ts.Node): ts.NodeArray<ts.Node> | undefined {
  if (ts.isCallExpression(node) || ts.isNewExpression(node)) return isWrap(node) ? undefined : node.arguments;
  if (ts.isObjectLiteralExpression(node)) return node.properties;
  if (ts.isNamedImports(node) || ts.isNamedExports(node)) return node.elements;
  if (ts.isArrayLiteralExpression(node) || ts.isObjectBindingPattern(node)) return node.elements;
  return ts.isFunctionLike(node) && !ts.isArrowFunction(node) ? node.parameters : undefined;
}

/** Gives each item of a list a line. */
function breakList(node: ts.Node, line: LongLine, { eol, indent, trailingComma }: TextStyle): Break | null {
  const items = itemsOf(node);
  const last = items?.at(-1);
  if (items === undefined || last === undefined || items.pos <= line.start) return null;
  const { text } = node.getSourceFile();
  // An object as the last argument opens in the line of its call.
  const isHugged = ts.isObjectLiteralExpression(last) && last.properties.length > 0 && last.getStart() < line.limit;
  if (isHugged && ts.isCallExpression(node)) return null;
  const closing = /^\s*(?=[)\]}])/.exec(text.slice(items.end))?.[0];
  const isPlain = (item: ts.Node): boolean =>
    !ts.isOmittedExpression(item) &&
    /^ *$/.test(text.slice(item.pos, item.getStart())) &&
    /^\s*[,)\]}]/.test(text.slice(item.end)) &&
    !hasMultilineText(item);
  if (closing === undefined || !items.every(isPlain)) return null;
  const margin = eol + indentAt(text, items.pos);
  const lines = items.map((item) => margin + indent + item.getText().replace(/\n(?=[ \t]*\S)/g, `\n${indent}`));
  const comma = last.getText().startsWith('...') ? '' : trailingComma;
  return { start: items.pos, end: items.end + closing.length, text: lines.join(',') + comma + margin };
}

/** Indentation would change such a text. */
function hasMultilineText(node: ts.Node): boolean {
  if (ts.isTemplateLiteral(node) || ts.isStringLiteral(node)) return node.getText().includes('\n');
  return node.forEachChild(hasMultilineText) === true;
}

function breakAtOperator(node: ts.Node, next: string): Break | null {
  if (ts.isConditionalExpression(node)) {
    const [first, second] = [breakBefore(node.questionToken, next), breakBefore(node.colonToken, next)];
    if (first === null || second === null) return null;
    return { ...first, end: second.end, text: next + node.getSourceFile().text.slice(first.end, second.start) + next };
  }
  if (!ts.isBinaryExpression(node) || !CHAINED.includes(node.operatorToken.kind)) return null;
  const leadsWithOperator = /^\s*(?:&&|\|\|)/m.test(node.getSourceFile().text);
  return breakBefore(leadsWithOperator ? node.operatorToken : node.right, next);
}

function breakAtDot(node: ts.Node, next: string): Break | null {
  const isChained = ts.isPropertyAccessExpression(node) && ts.isCallExpression(node.expression);
  return isChained ? breakBefore(node.getChildAt(1), next) : null;
}

function breakBeforeValue(node: ts.Node, next: string): Break | null {
  if (ts.isArrowFunction(node)) return ts.isBlock(node.body) ? null : breakBefore(node.body, next);
  if (ts.isVariableDeclaration(node) || ts.isPropertyAssignment(node)) return breakBefore(node.initializer, next);
  if (ts.isPropertyAccessExpression(node)) return breakBefore(node.getChildAt(1), next);
  if (!ts.isBinaryExpression(node)) return null;
  return breakBefore(node.operatorToken.kind === EqualsToken ? node.right : node.operatorToken, next);
}

function breakBefore(node: ts.Node | undefined, text: string): Break | null {
  if (node === undefined || !/^ *$/.test(node.getSourceFile().text.slice(node.pos, node.getStart()))) return null;
  return { start: node.pos, end: node.getStart(), text };
}
