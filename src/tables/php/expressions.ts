import { shortName } from '../../ir/php.js';
import { childOfType, childrenOfType, fieldOf, sourceOf, type PhpNode } from '../../frontends/php/syntax.js';
import type { Expression, Range } from '../../ir/facts.js';
import type { Reader } from './reader.js';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };

export function variableName({ tree }: Reader, node: PhpNode | undefined): string {
  return sourceOf(tree, node).replace(/^&?\s*\$/, '');
}

export function toExpression(reader: Reader, node: PhpNode): Expression {
  const range = { start: node.start, end: node.end };
  const text = sourceOf(reader.tree, node);
  const [first, second] = node.children;
  switch (node.type) {
    case 'variable_name':
      return text === '$this' ? { ...range, kind: 'this' } : { ...range, kind: 'name', name: text.slice(1) };
    case 'name':
    case 'qualified_name':
    case 'relative_scope':
      return { ...range, kind: 'name', name: shortName(text) };
    case 'boolean':
    case 'null':
      return { ...range, kind: 'name', name: text.toLowerCase() };
    case 'integer':
    case 'float':
      return { ...range, kind: 'number', value: Number(text.replaceAll('_', '')) };
    case 'string':
      return { ...range, kind: 'string', value: text.slice(1, -1).replace(/\\(['\\])/g, '$1') };
    case 'encapsed_string':
    case 'heredoc':
    case 'nowdoc':
      return toInterpolated(reader, node);
    case 'array_creation_expression':
      return toArray(reader, node);
    case 'anonymous_function':
    case 'arrow_function':
      return { ...range, kind: 'function', id: reader.addClosure(node) };
    case 'member_access_expression':
    case 'nullsafe_member_access_expression':
    case 'scoped_property_access_expression':
    case 'class_constant_access_expression':
      return toMember(reader, node);
    case 'function_call_expression':
    case 'member_call_expression':
    case 'nullsafe_member_call_expression':
    case 'scoped_call_expression':
      return toCall(reader, node);
    case 'object_creation_expression': {
      const callee = {
        kind: 'name',
        name: sourceOf(reader.tree, first),
        start: first?.start ?? 0,
        end: first?.end ?? 0,
      } as const;
      return {
        ...range,
        kind: 'new',
        callee,
        args: toArguments(reader, second),
        typeArgs: [],
        line: reader.lineOf(node.start),
      };
    }
    default:
      return toOperation(reader, node);
  }
}

function toOperation(reader: Reader, node: PhpNode): Expression {
  const range = { start: node.start, end: node.end };
  const operator = fieldOf(node, 'operator')?.type;
  if (operator === '.') return { ...range, kind: 'template', text: '', parts: concatenated(reader, node) };
  // Which arm of a `match` runs is not known.
  const operands =
    node.type === 'match_expression'
      ? []
      : node.children.filter(({ field }) => field !== 'operator' && field !== 'type');
  const parts = operands.map((operand) => toExpression(reader, operand));
  const [first, ...rest] = parts;
  const [value] = rest;
  if (first === undefined) return { ...range, kind: 'other', parts };
  if (node.type === 'parenthesized_expression') return first;
  if (node.type === 'variadic_unpacking') return { ...range, kind: 'spread', of: first };
  if (node.type === 'conditional_expression')
    return { ...range, kind: 'choice', first, arms: rest, yieldsFirst: false };
  if (node.type === 'assignment_expression' && value !== undefined)
    return { ...range, kind: 'assign', target: first, value };
  if (operator === '.=')
    return { ...range, kind: 'assign', target: first, value: { ...range, kind: 'template', text: '', parts } };
  return { ...range, kind: 'other', parts, ...(operator === undefined ? {} : { operator }) };
}

/** Without recursion: a long concatenation nests thousands deep. */
function concatenated(reader: Reader, node: PhpNode): readonly Expression[] {
  const operands: (PhpNode | undefined)[] = [];
  let left: PhpNode | undefined = node;
  for (; left !== undefined && fieldOf(left, 'operator')?.type === '.'; left = fieldOf(left, 'left'))
    operands.push(fieldOf(left, 'right'));
  return [left, ...operands.reverse()].flatMap((operand) =>
    operand === undefined ? [] : [toExpression(reader, operand)],
  );
}

/** The range of a heredoc begins at its first line, so that a statement in it is reported on its own line. */
function toInterpolated(reader: Reader, node: PhpNode): Expression {
  const { text } = reader.tree;
  const isQuoted = node.type === 'encapsed_string';
  const contentStart = isQuoted ? text.indexOf('"', node.start) + 1 : text.indexOf('\n', node.start) + 1;
  const contentEnd = isQuoted ? node.end - 1 : text.lastIndexOf('\n', node.end - 1);
  const range: Range = { start: isQuoted ? node.start : contentStart, end: node.end };
  const literal = (start: number, end: number): Expression => {
    const raw = text.slice(start, Math.max(start, end));
    const value = isQuoted ? raw.replace(/\\([^])/g, (_, letter: string) => ESCAPES[letter] ?? letter) : raw;
    return { ...range, kind: 'string', value };
  };
  const pieces = (isQuoted ? node : childOfType(node, 'heredoc_body'))?.children ?? [];
  const parts: Expression[] = [];
  let at = contentStart;
  for (const hole of pieces.filter(({ type }) => type !== 'string_content' && type !== 'escape_sequence')) {
    const braces = text[hole.start - 1] === '{' && text[hole.end] === '}' ? 1 : 0;
    parts.push(literal(at, hole.start - braces), toExpression(reader, hole));
    at = hole.end + braces;
  }
  const last = literal(at, contentEnd);
  return parts.length === 0 ? last : { ...range, kind: 'template', text: '', parts: [...parts, last] };
}

function toArray(reader: Reader, node: PhpNode): Expression {
  const range = { start: node.start, end: node.end };
  const elements = node.children.map(({ children }) => children.map((child) => toExpression(reader, child)));
  const properties = elements.flatMap(([key, value]) =>
    value === undefined ? [] : [{ name: key?.kind === 'string' ? key.value : '[]', value }],
  );
  return properties.length > 0
    ? { ...range, kind: 'object', properties }
    : { ...range, kind: 'array', items: elements.flat() };
}

function toMember(reader: Reader, node: PhpNode): Expression {
  const [object, name] = node.children;
  const { start } = node;
  if (object === undefined || name === undefined) return { kind: 'other', parts: [], start, end: node.end };
  return {
    kind: 'member',
    object: toExpression(reader, object),
    name: variableName(reader, name),
    start,
    end: name.end,
  };
}

function toCall(reader: Reader, node: PhpNode): Expression {
  const target = fieldOf(node, 'function');
  return {
    kind: 'call',
    callee: target === undefined ? toMember(reader, node) : toExpression(reader, target),
    args: toArguments(reader, fieldOf(node, 'arguments')),
    typeArgs: [],
    line: reader.lineOf((fieldOf(node, 'name') ?? node).start),
    awaited: false,
    waited: false,
    discarded: true,
    kept: null,
    tagged: false,
    start: node.start,
    end: node.end,
  };
}

/** The named arguments become one object, after the positional ones. */
export function toArguments(reader: Reader, list: PhpNode | undefined): readonly Expression[] {
  const all = childrenOfType(list, 'argument').map((argument) => ({
    name: sourceOf(reader.tree, fieldOf(argument, 'name')),
    value: toExpression(reader, argument.children.at(-1) ?? argument),
  }));
  const positional = all.filter(({ name }) => name === '').map(({ value }) => value);
  const properties = all.filter(({ name }) => name !== '');
  if (list === undefined || properties.length === 0) return positional;
  return [...positional, { kind: 'object', properties, start: list.start, end: list.end }];
}
