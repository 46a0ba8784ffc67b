import { lineAt } from '../../core/place.js';
import type { CallFact, Expression, Range } from '../../ir/facts.js';
import { functionName, SYNTAX } from '../../ir/php.js';
import { classAt, isLateBound, rangeOf, reference, type Context } from './context.js';
import { readClass } from './declarations.js';
import { opaque, readExpression } from './expressions.js';
import { narrow } from './narrowing.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from './syntax.js';

const NAMES: ReadonlySet<string> = new Set(['name', 'qualified_name', 'relative_name', 'relative_scope']);

export function isClassName(node: PhpNode): boolean {
  return NAMES.has(node.type);
}

/** Returns the class that a name stands for, or the value of an expression in its place. */
export function readClassReference(context: Context, node: PhpNode): Expression {
  return isClassName(node) ? reference(context.file, classAt(context, node), node) : readExpression(context, node);
}

/** Returns `$object->name`, or `$object->$name` as an index. A property's name gets a `$`, since a method may have the same one. */
export function readMember(context: Context, node: PhpNode, receiver: Expression): Expression {
  // An assignment to a property is tracked by the name of its variable.
  const isAssigned = node.field === 'left' && node.parent?.type !== 'binary_expression';
  const object = isAssigned ? receiver : narrow(context, node.children[0] ?? null, receiver);
  const name = fieldOf(node, 'name');
  const sigil = node.type.endsWith('access_expression') ? '$' : '';
  const range = { start: node.start, end: name?.end ?? node.end };
  return name?.type === 'name'
    ? { kind: 'member', object, name: sigil + sourceOf(context.file.tree, name), ...range }
    : { kind: 'index', object, index: readExpression(context, name ?? null), ...range };
}

export function readCall(context: Context, node: PhpNode): Expression {
  const callee = readCallee(context, node);
  const list = fieldOf(node, 'arguments')?.children ?? [];
  // `$this->publish(...)` makes a closure and calls nothing.
  if (list[0]?.type === 'variadic_placeholder') return callee;
  const call = toCall(context, { callee, args: readArguments(context, list) }, node);
  const names = list.map((argument) => fieldOf(argument, 'name'));
  return names.every((name) => name === undefined)
    ? call
    : {
        ...call,
        argumentNames: names.map((name) => (name === undefined ? null : `$${sourceOf(context.file.tree, name)}`)),
      };
}

function readCallee(context: Context, node: PhpNode): Expression {
  const { file, cls } = context;
  const first = node.children[0] as PhpNode;
  if (node.type === 'function_call_expression')
    return isClassName(first)
      ? reference(file, functionName(sourceOf(file.tree, first)), first)
      : readExpression(context, first);
  const written = sourceOf(file.tree, first);
  const method = sourceOf(file.tree, fieldOf(node, 'name'));
  const alias = written === '$this' ? cls?.aliases.get(method) : undefined;
  if (alias !== undefined)
    return { kind: 'member', object: reference(file, alias.trait, first), name: alias.method, ...rangeOf(node) };
  if (node.type === 'scoped_call_expression' && !isClassName(first))
    return readMember(context, node, syntaxCall(context, SYNTAX.namedClass, [readExpression(context, first)], first));
  if (first.type !== 'relative_scope')
    return readMember(
      context,
      node,
      (node.type === 'scoped_call_expression' ? readClassReference : readExpression)(context, first),
    );
  if (written.toLowerCase() !== 'parent') return readMember(context, node, { kind: 'this', ...rangeOf(first) });
  const parent: Expression = { kind: 'super', ...rangeOf(first) };
  return method === '__construct' ? parent : readMember(context, node, parent);
}

function readArguments(context: Context, list: readonly PhpNode[]): readonly Expression[] {
  return list
    .map((argument) => argument.children.at(-1) ?? null)
    .map((node) => narrow(context, node, readExpression(context, node)));
}

/** PHP waits for every call. */
export function toCall(
  { file }: Context,
  { callee, args }: Pick<CallFact, 'callee' | 'args'>,
  node: Range & Pick<PhpNode, 'parent'>,
): CallFact {
  return {
    kind: 'call',
    start: node.start,
    end: node.end,
    callee,
    args,
    typeArgs: NONE,
    line: lineAt(file.lineStarts, node.start),
    awaited: true,
    waited: false,
    discarded: node.parent?.type === 'expression_statement',
    returned: node.parent?.type === 'return_statement',
    kept: null,
    tagged: false,
  };
}

const NONE: readonly never[] = [];

/** Returns a call that stands for a piece of syntax: see `SYNTAX`. */
export function syntaxCall(context: Context, name: string, args: readonly Expression[], node: PhpNode): Expression {
  return toCall(context, { callee: { kind: 'name', name, ...rangeOf(node) }, args }, node);
}

export function readNew(context: Context, node: PhpNode): Expression {
  const [first] = node.children;
  if (first === undefined) return opaque(node);
  const isAnonymous = first.type === 'anonymous_class';
  return {
    kind: 'new',
    ...(isLateBound(context, first) && { isLate: true }),
    ...rangeOf(node),
    callee: isAnonymous
      ? { kind: 'class', id: readClass(context.file, first), ...rangeOf(first) }
      : readClassReference(context, first),
    args: readArguments(context, childOfType(isAnonymous ? first : node, 'arguments')?.children ?? []),
    typeArgs: NONE,
    line: lineAt(context.file.lineStarts, node.start),
  };
}
