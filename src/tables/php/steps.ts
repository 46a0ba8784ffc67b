import { childOfType, fieldOf, type PhpNode } from '../../frontends/php/syntax.js';
import type { Step } from '../../ir/facts.js';
import { toExpression, variableName } from './expressions.js';
import type { Reader } from './reader.js';

/** Converts a block or a single statement. */
export function toSteps(reader: Reader, node: PhpNode | undefined): readonly Step[] {
  if (node === undefined) return [];
  const [first] = node.children;
  const body = (of: PhpNode | undefined): readonly Step[] => toSteps(reader, of && fieldOf(of, 'body'));
  switch (node.type) {
    case 'compound_statement':
    case 'colon_block':
    case 'ERROR':
      return node.children.flatMap((child) => toSteps(reader, child));
    case 'expression_statement':
      return first === undefined ? [] : [{ kind: 'expression', expression: toExpression(reader, first) }];
    case 'return_statement':
      return [{ kind: 'return', value: first === undefined ? null : toExpression(reader, first) }];
    case 'if_statement':
      return toBranches(reader, [node, ...node.children.filter(({ field }) => field === 'alternative')]);
    case 'switch_statement':
      return [toSwitch(reader, node)];
    case 'foreach_statement':
      return [toForeach(reader, node)];
    case 'for_statement':
    case 'while_statement':
    case 'do_statement':
      return [{ kind: 'block', body: body(node) }];
    case 'try_statement': {
      const finalizer = childOfType(node, 'finally_clause');
      return [
        { kind: 'try', block: body(node), handler: null, finalizer: finalizer === undefined ? null : body(finalizer) },
      ];
    }
    default:
      return [];
  }
}

function toBranches(reader: Reader, [branch, ...rest]: readonly PhpNode[]): readonly Step[] {
  if (branch === undefined) return [];
  const condition = fieldOf(branch, 'condition');
  if (condition === undefined) return toSteps(reader, fieldOf(branch, 'body'));
  const test = toExpression(reader, condition);
  return [{ kind: 'if', test, then: toSteps(reader, fieldOf(branch, 'body')), otherwise: toBranches(reader, rest) }];
}

function toSwitch(reader: Reader, node: PhpNode): Step {
  const cases = fieldOf(node, 'body')?.children ?? [];
  const labels = cases.map((each) => fieldOf(each, 'value'));
  const bodies = cases.map(({ children }) => children.flatMap((statement) => toSteps(reader, statement)));
  return {
    kind: 'switch',
    subject: toExpression(reader, node.children[0] ?? node),
    labels: labels.map((label) => (label === undefined ? null : toExpression(reader, label))),
    // A case without statements shares those of the next.
    cases: bodies.map((steps, index) =>
      cases[index]?.children.length === 1 && labels[index] !== undefined
        ? (bodies.slice(index).find((next) => next.length > 0) ?? [])
        : steps,
    ),
    hasDefault: labels.includes(undefined),
  };
}

function toForeach(reader: Reader, node: PhpNode): Step {
  const [over, target] = node.children;
  const item = target?.type === 'pair' ? target.children[1] : target;
  return {
    kind: 'loop',
    binding: { kind: 'name', name: variableName(reader, item) },
    over: over === undefined ? null : toExpression(reader, over),
    head: [],
    body: toSteps(reader, fieldOf(node, 'body')),
  };
}
