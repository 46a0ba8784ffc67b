import type { BindingFact, Expression, Step } from '../../ir/facts.js';
import type { Context } from './context.js';
import { opaque, readCondition, readExpression, readTarget } from './expressions.js';
import { childrenOfType, docCommentOf, fieldOf, sourceOf, type PhpNode } from './syntax.js';
import { readDocType } from './types.js';

/** Statements that do nothing when they are reached. */
const DECLARATIONS =
  /^(?:(?:class|interface|trait|enum|const|namespace_use)_declaration|(?:function|namespace)_definition|declare_statement|php_tag|text\w*|empty_statement)$/;

export function readBlock(context: Context, node: PhpNode | undefined): readonly Step[] {
  if (node === undefined) return [];
  const isBlock = node.type === 'compound_statement' || node.type === 'colon_block';
  return readStatements(context, isBlock ? node.children : [node]);
}

export function readStatements(context: Context, nodes: readonly PhpNode[]): readonly Step[] {
  return nodes.flatMap((node) => readStatement(context, node));
}

function readStatement(context: Context, node: PhpNode): Step | readonly Step[] {
  const [first = null] = node.children;
  switch (node.type) {
    case 'expression_statement':
      return first === null ? [] : readExpressionStatement(context, node, first);
    case 'compound_statement':
      return readBlock(context, node);
    case 'return_statement':
      return { kind: 'return', value: first === null ? null : readExpression(context, first) };
    case 'exit_statement':
      return { kind: 'throw', value: null };
    case 'if_statement':
      return readIf(
        context,
        node,
        node.children.filter(({ field }) => field === 'alternative'),
      );
    case 'foreach_statement':
    case 'for_statement':
    case 'while_statement':
    case 'do_statement':
      return readLoop(context, node);
    case 'switch_statement':
      return readSwitch(context, node);
    case 'try_statement':
      return readTry(context, node);
    case 'break_statement':
    case 'continue_statement':
      return readJump(context, node);
    default:
      return DECLARATIONS.test(node.type) ? [] : { kind: 'expression', expression: readExpression(context, node) };
  }
}

function readExpressionStatement(context: Context, statement: PhpNode, node: PhpNode): Step {
  const { tree } = context.file;
  if (node.type === 'throw_expression')
    return { kind: 'throw', value: readExpression(context, node.children[0] ?? null) };
  const [left, right = null] = node.children;
  const name = node.type === 'assignment_expression' && left?.type === 'variable_name' ? sourceOf(tree, left) : null;
  // An assignment in the block that introduced a variable replaces its value. Any other one may not have run.
  const block = name === null ? undefined : context.variables.get(name);
  if (name === null || (block !== undefined && block !== statement.parent))
    return { kind: 'expression', expression: readExpression(context, node) };
  const value = readExpression(context, right);
  context.variables.set(name, statement.parent);
  const type = readDocType(context, docCommentOf(tree, statement), { tag: 'var', variable: name, at: node.start });
  return { kind: 'declare', binding: { kind: 'name', name }, type, value };
}

function readIf(context: Context, node: PhpNode, [next, ...rest]: readonly PhpNode[]): Step {
  const test = readCondition(context, fieldOf(node, 'condition') ?? null);
  const then = readBlock(context, fieldOf(node, 'body'));
  const otherwise =
    next?.type === 'else_if_clause' ? [readIf(context, next, rest)] : readBlock(context, next && fieldOf(next, 'body'));
  return { kind: 'if', test, then, otherwise };
}

function readLoop(context: Context, node: PhpNode): Step {
  const isForeach = node.type === 'foreach_statement';
  const isStatement = ({ field, type }: PhpNode): boolean => field === 'body' || type.endsWith('_statement');
  const parts = node.children.filter((child) => !isStatement(child));
  const over = isForeach ? readExpression(context, parts[0] ?? null) : null;
  const binding = isForeach ? readItem(context, parts[1]) : null;
  const head = isForeach ? [] : parts.map((part) => readExpression(context, part));
  const loop: Context['loops'][number] = { node };
  context.loops.push(loop);
  const body = node.children.filter(isStatement).flatMap((child) => readBlock(context, child));
  context.loops.pop();
  return { kind: 'loop', binding, over: withItemType(context, node, over, binding), head, body, label: loop.label };
}

/** Applies a `@var Order $order` that stands before a `foreach`, or first in its body. */
function withItemType(
  context: Context,
  loop: PhpNode,
  over: Expression | null,
  item: BindingFact | null,
): Expression | null {
  if (over === null || item?.kind !== 'name') return over;
  const comments = [loop, fieldOf(loop, 'body')?.children[0] ?? loop].map((node) =>
    docCommentOf(context.file.tree, node),
  );
  const type = readDocType(context, comments.join(' '), { tag: 'var', variable: item.name, at: loop.start });
  if (type === null || !comments.some((comment) => comment.includes(item.name))) return over;
  return { kind: 'cast', of: over, type: { kind: 'array', name: '', args: [type] }, start: over.start, end: over.end };
}

function readItem(context: Context, node: PhpNode | undefined): BindingFact | null {
  if (node === undefined) return null;
  if (node.type === 'pair' || node.type === 'by_ref') return readItem(context, node.children.at(-1));
  if (node.type === 'list_literal')
    return { kind: 'array', items: node.children.map((child) => readItem(context, child)) };
  const target = readTarget(context, node);
  return target.kind === 'name' ? { kind: 'name', name: target.name } : null;
}

function readSwitch(context: Context, node: PhpNode): Step {
  const subject = readExpression(context, fieldOf(node, 'condition') ?? null);
  const clauses = fieldOf(node, 'body')?.children ?? [];
  const self: Context['loops'][number] = { node };
  context.loops.push(self);
  const cases = clauses.map((clause) =>
    readStatements(
      context,
      clause.children.filter(({ field }) => field !== 'value'),
    ),
  );
  context.loops.pop();
  const labels = clauses.map((clause) =>
    clause.type === 'case_statement' ? readExpression(context, clause.children[0] ?? null) : null,
  );
  const step: Step = { kind: 'switch', subject, labels, cases, hasDefault: labels.includes(null) };
  return self.label === undefined ? step : { kind: 'block', body: [step], label: self.label };
}

function readJump({ loops, file }: Context, node: PhpNode): Step {
  const levels = Number(sourceOf(file.tree, node.children[0])) || 1;
  const target = loops.at(-levels);
  // To PHP a `switch` is a loop, and `continue` leaves it.
  const by = node.type === 'break_statement' || target?.node.type === 'switch_statement' ? 'break' : 'continue';
  if (levels === 1 || target === undefined) return { kind: 'jump', by };
  return { kind: 'jump', by, label: (target.label ??= `loop ${target.node.start}`) };
}

function readTry(context: Context, node: PhpNode): Step {
  const block = readBlock(context, fieldOf(node, 'body'));
  const handlers = childrenOfType(node, 'catch_clause').map((clause) => readBlock(context, fieldOf(clause, 'body')));
  const [finalizer] = childrenOfType(node, 'finally_clause');
  return {
    kind: 'try',
    block,
    handler:
      handlers.length === 0
        ? null
        : handlers.reduce((then, otherwise) => [{ kind: 'if', test: opaque(node), then, otherwise }]),
    finalizer: finalizer === undefined ? null : readBlock(context, fieldOf(finalizer, 'body')),
  };
}
