import { ts } from '../../core/typescript.js';
import { ANY_FIELD, setterKey, type CallFact, type Expression, type PropertyFact, type Range } from '../../ir/facts.js';
import { waitingOf } from './awaited.js';
import { isItem } from './generators.js';
import { specifierOf } from './specifiers.js';
import { typeFact } from './types.js';

/** What the expression reader needs from the reader of declarations around it. */
export interface Declarations {
  functionOf(node: ts.FunctionLikeDeclaration): number;
  classOf(node: ts.ClassLikeDeclaration): number;
  lineOf(node: ts.Node): number;
  /** Whether what is being read stands in a function. */
  isNested(): boolean;
  /** Where the text of a node starts. */
  startOf(node: ts.Node): number;
}

const CHOICES = new Set([
  ts.SyntaxKind.AmpersandAmpersandToken,
  ts.SyntaxKind.BarBarToken,
  ts.SyntaxKind.QuestionQuestionToken,
]);
const CHOICE_ASSIGNMENTS = new Set([
  ts.SyntaxKind.AmpersandAmpersandEqualsToken,
  ts.SyntaxKind.BarBarEqualsToken,
  ts.SyntaxKind.QuestionQuestionEqualsToken,
]);

/** Comparisons with nothing, by what they ask. */
const SENSES = new Map([
  [ts.SyntaxKind.EqualsEqualsToken, 'absent'],
  [ts.SyntaxKind.EqualsEqualsEqualsToken, 'absent'],
  [ts.SyntaxKind.ExclamationEqualsToken, 'present'],
  [ts.SyntaxKind.ExclamationEqualsEqualsToken, 'present'],
]);

function isNothing(node: ts.Expression): boolean {
  return node.kind === ts.SyntaxKind.NullKeyword || (ts.isIdentifier(node) && node.text === 'undefined');
}

/**
 * Facts of one expression. `declarations` takes the functions and classes that stand inside it.
 * No fact begins with a spread: Node 20 gives each `{ ...range, kind }` a hidden class of its own, which slows all code that reads it.
 */
export function readExpression(node: ts.Expression, declarations: Declarations): Expression {
  const start = declarations.startOf(node);
  const { end } = node;
  const read = (child: ts.Expression): Expression => readExpression(child, declarations);
  if (ts.isIdentifier(node)) return { kind: 'name', start, end, name: node.text };
  if (node.kind === ts.SyntaxKind.ImportKeyword) return { kind: 'name', start, end, name: 'import' };
  if (node.kind === ts.SyntaxKind.ThisKeyword) return { kind: 'this', start, end };
  if (node.kind === ts.SyntaxKind.SuperKeyword) return { kind: 'super', start, end };
  if (ts.isParenthesizedExpression(node) || ts.isNonNullExpression(node) || ts.isSatisfiesExpression(node))
    return read(node.expression);
  if (ts.isAsExpression(node) || ts.isTypeAssertionExpression(node)) {
    const type = typeFact(node.type);
    return type === null || type.kind === 'other'
      ? read(node.expression)
      : { kind: 'cast', start, end, of: read(node.expression), type };
  }
  if (ts.isPropertyAccessExpression(node))
    return { kind: 'member', start, end, object: read(node.expression), name: node.name.text };
  if (ts.isElementAccessExpression(node)) return readIndex(node, { start, end }, read);
  if (ts.isCallExpression(node)) return readCall(node, declarations);
  if (ts.isNewExpression(node)) {
    return {
      kind: 'new',
      start,
      end,
      callee: read(node.expression),
      args: (node.arguments ?? []).map(read),
      typeArgs: (node.typeArguments ?? []).flatMap((type) => typeFact(type) ?? []),
      line: declarations.lineOf(node),
    };
  }
  if (ts.isYieldExpression(node) && node.expression !== undefined && isItem(node))
    return {
      kind: 'await',
      start,
      end,
      of: read(node.expression),
      gives: node.asteriskToken === undefined ? 'item' : 'items',
    };
  // Whoever runs a generator gives back what was yielded to it, once that is done: `const order = yield* orders.find(id)`.
  if ((ts.isAwaitExpression(node) || ts.isYieldExpression(node)) && node.expression !== undefined)
    return { kind: 'await', start, end, of: read(node.expression) };
  if (ts.isSpreadElement(node)) return { kind: 'spread', start, end, of: read(node.expression) };
  if (ts.isArrowFunction(node) || ts.isFunctionExpression(node))
    return { kind: 'function', start, end, id: declarations.functionOf(node) };
  if (ts.isClassExpression(node)) return { kind: 'class', start, end, id: declarations.classOf(node) };
  return readValue(node, { start, end }, declarations);
}

function readIndex(
  node: ts.ElementAccessExpression,
  { start, end }: Range,
  read: (child: ts.Expression) => Expression,
): Expression {
  const object = read(node.expression);
  if (ts.isStringLiteralLike(node.argumentExpression))
    return { kind: 'member', start, end, object, name: node.argumentExpression.text };
  const symbol = symbolName(node.argumentExpression);
  if (symbol !== null) return { kind: 'member', start, end, object, name: symbol };
  return { kind: 'index', start, end, object, index: read(node.argumentExpression) };
}

function readCall(node: ts.CallExpression, declarations: Declarations): Expression {
  return {
    kind: 'call',
    start: declarations.startOf(node),
    end: node.end,
    tagged: false,
    callee: readExpression(node.expression, declarations),
    args: node.arguments.map(
      (arg, index) => (index === 0 ? readModulePath(node, declarations) : null) ?? readExpression(arg, declarations),
    ),
    typeArgs: (node.typeArguments ?? []).flatMap((type) => typeFact(type) ?? []),
    line: declarations.lineOf(nameOfCall(node)),
    ...readWaiting(node, declarations),
  };
}

/** What `require(ROOT + '/bus')` and `import()` ask for. */
function readModulePath(
  { expression: callee, arguments: [path] }: ts.CallExpression,
  declarations: Declarations,
): Expression | null {
  const isLoading =
    callee.kind === ts.SyntaxKind.ImportKeyword || (ts.isIdentifier(callee) && callee.text === 'require');
  const value = isLoading ? specifierOf(path) : null;
  return value === null || path === undefined
    ? null
    : { kind: 'string', start: declarations.startOf(path), end: path.end, value };
}

function readWaiting(
  node: ts.Expression,
  declarations: Declarations,
): Pick<CallFact, 'awaited' | 'waited' | 'discarded' | 'returned' | 'taken' | 'kept'> {
  const { awaited, waited, discarded, returned, taken, kept } = waitingOf(node);
  return {
    awaited,
    waited,
    discarded,
    returned,
    taken,
    kept: kept === null ? null : { start: declarations.startOf(kept), end: kept.end },
  };
}

/** In a chain over several lines, the line of a call is that of its own name. */
function nameOfCall(node: ts.CallExpression): ts.Node {
  return ts.isPropertyAccessExpression(node.expression) ? node.expression.name : node;
}

function readValue(node: ts.Expression, { start, end }: Range, declarations: Declarations): Expression {
  const read = (child: ts.Expression): Expression => readExpression(child, declarations);
  if (ts.isStringLiteralLike(node)) return { kind: 'string', start, end, value: node.text };
  if (ts.isTemplateExpression(node)) return readTemplate(node, { start, end }, read);
  if (ts.isTaggedTemplateExpression(node)) {
    return {
      kind: 'call',
      start,
      end,
      tagged: true,
      callee: read(node.tag),
      typeArgs: [],
      line: declarations.lineOf(node),
      ...readWaiting(node, declarations),
      args: [read(node.template)],
    };
  }
  if (ts.isObjectLiteralExpression(node))
    return { kind: 'object', start, end, properties: node.properties.flatMap((p) => readProperty(p, declarations)) };
  if (ts.isArrayLiteralExpression(node)) return { kind: 'array', start, end, items: node.elements.map(read) };
  if (ts.isConditionalExpression(node)) {
    return {
      kind: 'choice',
      start,
      end,
      first: read(node.condition),
      arms: [read(node.whenTrue), read(node.whenFalse)],
      yieldsFirst: false,
    };
  }
  if (ts.isBinaryExpression(node)) return readBinary(node, { start, end }, read);
  if (ts.isNumericLiteral(node))
    return { kind: 'number', start, end, value: Math.min(Number(node.text), Number.MAX_VALUE) }; // JSON has no infinity
  if (node.kind === ts.SyntaxKind.TrueKeyword || node.kind === ts.SyntaxKind.FalseKeyword)
    return { kind: 'boolean', start, end, value: node.kind === ts.SyntaxKind.TrueKeyword };
  if (ts.isPrefixUnaryExpression(node))
    return { kind: 'other', start, end, parts: [read(node.operand)], operator: ts.tokenToString(node.operator) };
  const parts: Expression[] = [];
  ts.forEachChild(node, (child) => {
    if (ts.isExpression(child)) parts.push(read(child));
  });
  return { kind: 'other', start, end, parts };
}

function readBinary(
  node: ts.BinaryExpression,
  { start, end }: Range,
  read: (child: ts.Expression) => Expression,
): Expression {
  const operator = node.operatorToken.kind;
  if (operator === ts.SyntaxKind.EqualsToken || CHOICE_ASSIGNMENTS.has(operator)) {
    return {
      kind: 'assign',
      start,
      end,
      target: read(node.left),
      value: read(node.right),
      ...(isFallback(node) ? { isFallback: true } : {}),
    };
  }
  if (operator === ts.SyntaxKind.PlusEqualsToken) {
    const target = read(node.left);
    return {
      kind: 'assign',
      start,
      end,
      target,
      value: { kind: 'other', start, end, parts: [target, read(node.right)], operator: '+' },
    };
  }
  const sense = SENSES.get(operator);
  const asked = isNothing(node.right)
    ? node.left
    : isNothing(node.left)
      ? node.right
      : (typeAsked(node.left, node.right) ?? typeAsked(node.right, node.left));
  if (sense !== undefined && asked !== null)
    return { kind: 'other', start, end, parts: [read(asked)], operator: sense };
  if (CHOICES.has(operator)) {
    return {
      kind: 'choice',
      start,
      end,
      first: read(node.left),
      arms: [read(node.right)],
      yieldsFirst: operator !== ts.SyntaxKind.AmpersandAmpersandToken,
    };
  }
  // Long chains of `+` nest as deep as they are long: flatten them, or a generated string overflows the stack.
  const parts: ts.Expression[] = [];
  let left: ts.Expression = node;
  while (ts.isBinaryExpression(left) && left.operatorToken.kind === operator) {
    parts.push(left.right);
    left = left.left;
  }
  parts.push(left);
  const read2 = parts.reverse().map(read);
  if (
    operator === ts.SyntaxKind.PlusToken &&
    read2.some((part) => part.kind === 'string' || part.kind === 'template')
  ) {
    return { kind: 'template', start, end, text: read2.map(textOf).join(''), parts: read2 };
  }
  return { kind: 'other', start, end, parts: read2, operator: ts.tokenToString(operator) };
}

/** Whether a place is assigned to only where it holds nothing. */
function isFallback({ left, operatorToken, parent }: ts.BinaryExpression): boolean {
  if (!ts.isPropertyAccessExpression(left)) return false;
  if (operatorToken.kind !== ts.SyntaxKind.EqualsToken)
    return operatorToken.kind !== ts.SyntaxKind.AmpersandAmpersandEqualsToken;
  const around = ts.isBlock(parent.parent) ? parent.parent.parent : parent.parent;
  if (!ts.isIfStatement(around) || parent.pos >= around.thenStatement.end) return false;
  const { expression: test } = around;
  const asked =
    ts.isPrefixUnaryExpression(test) && test.operator === ts.SyntaxKind.ExclamationToken
      ? test.operand
      : ts.isBinaryExpression(test) && SENSES.get(test.operatorToken.kind) === 'absent' && isNothing(test.right)
        ? test.left
        : null;
  return asked?.getText() === left.getText();
}

/** `typeof manager !== 'undefined'` asks whether there is a manager. */
function typeAsked(asked: ts.Expression, type: ts.Expression): ts.Expression | null {
  return ts.isTypeOfExpression(asked) && ts.isStringLiteralLike(type) && type.text === 'undefined'
    ? asked.expression
    : null;
}

function textOf(part: Expression): string {
  if (part.kind === 'string') return part.value;
  return part.kind === 'template' ? part.text : '${}';
}

function readTemplate(
  node: ts.TemplateExpression,
  { start, end }: Range,
  read: (child: ts.Expression) => Expression,
): Expression {
  const literal = (part: ts.TemplateHead | ts.TemplateMiddle | ts.TemplateTail): Expression[] =>
    part.text === '' ? [] : [{ kind: 'string', start: part.pos, end: part.end, value: part.text }];
  const parts = [
    ...literal(node.head),
    ...node.templateSpans.flatMap((span) => [read(span.expression), ...literal(span.literal)]),
  ];
  return { kind: 'template', start, end, text: parts.map(textOf).join(''), parts };
}

function readProperty(property: ts.ObjectLiteralElementLike, declarations: Declarations): PropertyFact[] {
  if (ts.isSpreadAssignment(property))
    return [{ name: null, value: readExpression(property.expression, declarations) }];
  const start = declarations.startOf(property);
  const { end } = property;
  const own = propertyName(property.name);
  const name = own === null ? ANY_FIELD : ts.isSetAccessor(property) ? setterKey(own) : own;
  if (own === null && ts.isComputedPropertyName(property.name)) {
    const value: Expression = ts.isPropertyAssignment(property)
      ? readExpression(property.initializer, declarations)
      : { kind: 'function', start, end, id: declarations.functionOf(property as ts.MethodDeclaration) };
    return [{ name, value, key: readExpression(property.name.expression, declarations) }];
  }
  if (ts.isShorthandPropertyAssignment(property)) return [{ name, value: { kind: 'name', start, end, name } }];
  if (ts.isPropertyAssignment(property)) return [{ name, value: readExpression(property.initializer, declarations) }];
  return [{ name, value: { kind: 'function', start, end, id: declarations.functionOf(property) } }];
}

/** Name of a member that can be told without running anything; null for a computed one. */
export function propertyName(name: ts.PropertyName): string | null {
  if (
    ts.isIdentifier(name) ||
    ts.isPrivateIdentifier(name) ||
    ts.isStringLiteralLike(name) ||
    ts.isNumericLiteral(name)
  )
    return name.text;
  if (!ts.isComputedPropertyName(name)) return null;
  return ts.isStringLiteralLike(name.expression) ? name.expression.text : symbolName(name.expression);
}

/** Name of a member whose key is a symbol of the language: `[Symbol.asyncDispose]`. */
export function wellKnown(symbol: string): string {
  return `[Symbol.${symbol}]`;
}

function symbolName(node: ts.Expression): string | null {
  return ts.isPropertyAccessExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'Symbol'
    ? wellKnown(node.name.text)
    : null;
}
