import type { CallFact, Expression, PropertyFact, Range } from '../../ir/facts.js';
import { SYNTAX } from '../../ir/php.js';
import { isClassName, readCall, readClassReference, readMember, readNew, syntaxCall } from './calls.js';
import { classAt, isLateBound, rangeOf, type Context } from './context.js';
import { readFunction } from './functions.js';
import { ENVIRONMENT_NAME } from './heuristics.js';
import { concatenationParts, literalText } from './strings.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from './syntax.js';

/** An expression whose parts run, and whose value is unknown. */
export function opaque({ start, end }: Range, parts: readonly Expression[] = []): Expression {
  return { kind: 'other', parts, start, end };
}

/** Variables keep their `$`, and classes are fully qualified, so no name can hide another. */
export function readExpression(context: Context, node: PhpNode | null): Expression {
  if (node === null) return opaque({ start: 0, end: 0 });
  const { tree } = context.file;
  const { start, end } = node;
  const [first = null, second = null] = node.children;
  switch (node.type) {
    case 'variable_name': {
      const name = sourceOf(tree, node);
      return name === '$this' ? { kind: 'this', start, end } : { kind: 'name', name, start, end };
    }
    case 'member_access_expression':
    case 'nullsafe_member_access_expression':
      return readMember(context, node, readExpression(context, first));
    case 'member_call_expression':
    case 'nullsafe_member_call_expression':
    case 'scoped_call_expression':
    case 'function_call_expression':
      return readCall(context, node);
    case 'object_creation_expression':
      return readNew(context, node);
    case 'class_constant_access_expression':
    case 'scoped_property_access_expression':
      return readStaticMember(context, node);
    case 'subscript_expression':
      return {
        kind: 'index',
        object: readExpression(context, first),
        index: readExpression(context, second),
        start,
        end,
      };
    case 'string':
      return { kind: 'string', value: literalText(tree, node) ?? '', start, end };
    case 'encapsed_string':
      return readText(context, node, node.children);
    case 'heredoc':
    case 'nowdoc':
      return readHeredoc(context, node);
    case 'integer':
      return { kind: 'number', value: Number(sourceOf(tree, node).replaceAll('_', '')), start, end };
    case 'null':
      return { kind: 'other', operator: SYNTAX.null, parts: [], start, end };
    case 'boolean':
      return { kind: 'boolean', value: sourceOf(tree, node).toLowerCase() === 'true', start, end };
    case 'array_creation_expression':
      return readArray(context, node);
    case 'anonymous_function':
    case 'arrow_function':
      return { kind: 'function', id: readFunction(context, node), start, end };
    case 'assignment_expression':
    case 'reference_assignment_expression':
    case 'augmented_assignment_expression':
      return readAssignment(context, node);
    case 'binary_expression':
      return readBinary(context, node);
    case 'unary_op_expression':
      return { kind: 'other', operator: first?.type, parts: [readExpression(context, second)], start, end };
    case 'update_expression': {
      const parts = [readExpression(context, fieldOf(node, 'argument') ?? null)];
      return { kind: 'other', operator: fieldOf(node, 'operator')?.type, parts, start, end };
    }
    case 'conditional_expression':
      return readConditional(context, node);
    case 'match_expression':
      return readMatch(context, node);
    case 'throw_expression':
      return syntaxCall(context, SYNTAX.throw, [readExpression(context, first)], node);
    case 'yield_expression':
      return readYield(context, node);
    case 'variadic_unpacking':
      return { kind: 'spread', of: readExpression(context, first), start, end };
    case 'parenthesized_expression':
    case 'clone_expression':
    case 'error_suppression_expression':
    case 'by_ref':
      return readExpression(context, first);
    default:
      return opaque(
        node,
        node.children.map((child) => readExpression(context, child)),
      );
  }
}

/** `Order::class`, `self::LIMIT`, `static::$instances`. */
function readStaticMember(context: Context, node: PhpNode): Expression {
  const [scope, member] = node.children;
  if (scope === undefined) return opaque(node);
  const name = sourceOf(context.file.tree, member);
  const isLate = isLateBound(context, scope) && !name.startsWith('$');
  if (name.toLowerCase() !== 'class')
    return {
      kind: 'member',
      object: readClassReference(context, scope),
      name,
      ...(isLate && { isLate }),
      ...rangeOf(node),
    };
  if (!isClassName(scope)) return opaque(node);
  return { kind: 'string', value: classAt(context, scope), ...(isLate && { isLate }), ...rangeOf(node) };
}

function readText(context: Context, node: PhpNode, pieces: readonly PhpNode[]): Expression {
  const parts = pieces.map((piece): Expression => {
    const value = literalText(context.file.tree, piece);
    return value === null ? readExpression(context, piece) : { kind: 'string', value, ...rangeOf(piece) };
  });
  return toTemplate(node, parts);
}

function toTemplate(node: Range, parts: readonly Expression[]): Expression {
  const text = parts.map((part) => (part.kind === 'string' ? part.value : '${}')).join('');
  return parts.every(({ kind }) => kind === 'string')
    ? { kind: 'string', value: text, ...rangeOf(node) }
    : { kind: 'template', text, parts, ...rangeOf(node) };
}

/** The grammar leaves out the line breaks between the pieces of a heredoc. */
function readHeredoc(context: Context, node: PhpNode): Expression {
  const body = fieldOf(node, 'value');
  if (body === undefined || node.type === 'nowdoc') return readText(context, node, body === undefined ? [] : [body]);
  const pieces = body.children.flatMap((piece, index): readonly PhpNode[] => {
    const gap = { start: body.children[index - 1]?.end ?? piece.start, end: piece.start };
    return sourceOf(context.file.tree, gap).includes('\n')
      ? [{ ...piece, ...gap, type: 'string_content' }, piece]
      : [piece];
  });
  return readText(context, node, pieces);
}

function readArray(context: Context, node: PhpNode): Expression {
  const entries = node.children.map(({ children }) => children.map((child) => readExpression(context, child)));
  if (entries.some((entry) => entry.length > 1))
    return { kind: 'object', properties: entries.map(toProperty), ...rangeOf(node) };
  const items = entries.flat();
  const [object, method] = items;
  // `[$this, 'publish']` and `[$this->bus, 'dispatch']` are callables.
  const isOwn = object?.kind === 'this' || (object?.kind === 'member' && object.object.kind === 'this');
  if (items.length === 2 && isOwn && method?.kind === 'string' && /^[a-z_]\w*$/i.test(method.value))
    return { kind: 'member', object, name: method.value, ...rangeOf(node) };
  return { kind: 'array', items, ...rangeOf(node) };
}

function toProperty(entry: readonly Expression[], index: number): PropertyFact {
  const [key, value] = entry as [Expression, Expression?];
  if (value === undefined)
    return key.kind === 'spread' ? { name: null, value: key.of } : { name: String(index), value: key };
  return key.kind === 'string' ? { name: key.value, value } : { name: null, key, value };
}

function readAssignment(context: Context, node: PhpNode): Expression {
  const left = fieldOf(node, 'left') ?? null;
  const operator = fieldOf(node, 'operator')?.type;
  const given = readExpression(context, fieldOf(node, 'right') ?? null);
  if (left?.type === 'subscript_expression') {
    const [list, ...key] = left.children.map((child) => readExpression(context, child));
    return syntaxCall(context, SYNTAX.append, [list ?? opaque(left), given, ...key], node);
  }
  const target = readTarget(context, left);
  const value =
    operator === undefined || operator === '??='
      ? given
      : operator === '.='
        ? toTemplate(node, [target, given])
        : opaque(node, [given]);
  const assignment: Expression = { kind: 'assign', target, value, isFallback: operator === '??=', ...rangeOf(node) };
  if (target.kind !== 'member' || target.object.kind !== 'name') return assignment;
  const parts = [syntaxCall(context, SYNTAX.setProperty, [target.object], node), assignment];
  return { kind: 'other', operator: ',', parts, ...rangeOf(node) };
}

/** Returns what is assigned to, and has a new variable declared. */
export function readTarget(context: Context, node: PhpNode | null): Expression {
  if (node?.type === 'list_literal')
    return { kind: 'array', items: node.children.map((child) => readTarget(context, child)), ...rangeOf(node) };
  const target = readExpression(context, node);
  if (target.kind === 'name' && !context.variables.has(target.name)) {
    context.variables.set(target.name, null);
    context.hoisted.push(target.name);
  }
  return target;
}

function readBinary(context: Context, node: PhpNode): Expression {
  const [left = null, sign, right = null] = node.children;
  const operator = sign?.type;
  if (operator === '.')
    return toTemplate(
      node,
      concatenationParts(node).map((part) => readExpression(context, part)),
    );
  const parts = [readExpression(context, left), readExpression(context, right)] as const;
  if (operator === '??') return oneOf(node, [], parts);
  const isOr = operator === '||' || operator === 'or';
  if (isOr || operator === '&&' || operator === 'and')
    return { kind: 'choice', first: parts[0], arms: [parts[1]], yieldsFirst: isOr, ...rangeOf(node) };
  // The class of an `instanceof` is not read, so the interpreter leaves the test open.
  return { kind: 'other', operator, parts, ...rangeOf(node) };
}

/** Any of the arms may run. A nullable object counts as an object, so a test must not be decided by its value. */
function oneOf(node: Range, tests: readonly Expression[], arms: readonly Expression[]): Expression {
  return { kind: 'choice', first: opaque(node, tests), arms, yieldsFirst: false, ...rangeOf(node) };
}

function readConditional(context: Context, node: PhpNode): Expression {
  const test = readCondition(context, fieldOf(node, 'condition') ?? null);
  const body = fieldOf(node, 'body');
  const then = body === undefined ? test : readExpression(context, body);
  const otherwise = readExpression(context, fieldOf(node, 'alternative') ?? null);
  const arms = [then, isTestOf(test, otherwise) ? syntaxCall(context, SYNTAX.except, test.args, node) : otherwise];
  if (body === undefined) return oneOf(node, [], arms);
  const isSyntax = test.kind === 'call' && test.callee.kind === 'name' && test.callee.name.startsWith('(');
  return isSyntax || test.kind === 'other'
    ? { kind: 'choice', first: test, arms, yieldsFirst: false, ...rangeOf(node) }
    : oneOf(node, [test], arms);
}

function isTestOf(test: Expression, variable: Expression): test is CallFact {
  if (test.kind !== 'call' || test.callee.kind !== 'name' || test.callee.name !== SYNTAX.instanceOf) return false;
  return variable.kind === 'name' && test.args[0]?.kind === 'name' && test.args[0].name === variable.name;
}

/** Reads the whole condition of an `if` or a `?:`. Only there can a model decide `instanceof` and a test for the environment. */
export function readCondition(context: Context, node: PhpNode | null): Expression {
  const [left, sign, right] = node?.children ?? [];
  if (node === null || left === undefined) return readExpression(context, node);
  const not = (test: Expression): Expression => ({ kind: 'other', operator: '!', parts: [test], ...rangeOf(node) });
  if (node.type === 'parenthesized_expression') return readCondition(context, left);
  if (node.type === 'unary_op_expression' && left.type === '!') return not(readCondition(context, sign ?? null));
  if (node.type !== 'binary_expression' || sign === undefined || right === undefined)
    return readExpression(context, node);
  if (sign.type === 'instanceof' && left.type === 'variable_name' && isClassName(right)) {
    const name: Expression = { kind: 'string', value: classAt(context, right), ...rangeOf(right) };
    return syntaxCall(context, SYNTAX.instanceOf, [readExpression(context, left), name], node);
  }
  const texts = [left, right].map((side) => sourceOf(context.file.tree, side));
  if (
    !/^[!=]==?$/.test(sign.type) ||
    !texts.some((text) => /^(['"])test\1$/.test(text)) ||
    !texts.some(ENVIRONMENT_NAME.test)
  )
    return readExpression(context, node);
  const test = syntaxCall(context, SYNTAX.isTestEnvironment, [], node);
  return sign.type.startsWith('!') ? not(test) : test;
}

function readMatch(context: Context, node: PhpNode): Expression {
  const cases = fieldOf(node, 'body')?.children ?? [];
  const tests = [node.children[0], ...cases.map((each) => fieldOf(each, 'conditional_expressions'))];
  return oneOf(
    node,
    tests.map((test) => readExpression(context, test ?? null)),
    cases.map((each) => readExpression(context, fieldOf(each, 'return_expression') ?? null)),
  );
}

function readYield(context: Context, node: PhpNode): Expression {
  const item = childOfType(node, 'array_element_initializer');
  const of = readExpression(context, (item ?? node).children.at(-1) ?? null);
  const key = item?.children.length === 2 ? [readExpression(context, item.children[0] ?? null)] : [];
  return {
    kind: 'await',
    of: key.length === 0 ? of : { kind: 'other', operator: ',', parts: [...key, of], ...rangeOf(node) },
    gives: item === undefined ? 'items' : 'item',
    ...rangeOf(node),
  };
}
