/** Gives a variable the class that an `instanceof` has shown, as in `if ($entity instanceof Order) { $entity->… }`. */
import type { Expression, TypeFact } from '../../ir/facts.js';
import { classAt, rangeOf, type Context } from './context.js';
import { fieldOf, sourceOf, type PhpNode, type PhpTree } from './syntax.js';
import { classType, unionOf } from './types.js';

/** A condition, and the result that it has had wherever some code runs. */
type Guard = readonly [test: PhpNode | undefined, result: boolean];

const FUNCTIONS = /^(?:method_declaration|function_definition|anonymous_function)$/;
const BLOCKS = /^(?:compound_statement|colon_block|case_statement|default_statement)$/;
const JUMPS = /^(?:(?:return|continue|break|exit)_statement|throw_expression)$/;

/** Returns `value` with a cast if its node is a variable that a guard has narrowed. */
export function narrow(context: Context, node: PhpNode | null, value: Expression): Expression {
  const { tree } = context.file;
  if (node?.type !== 'variable_name' || value.kind !== 'name') return value;
  if (!tree.text.includes(`${value.name} instanceof`)) return value;
  for (let inner = node; inner.parent !== null && !FUNCTIONS.test(inner.type); inner = inner.parent) {
    for (const [test, result] of listGuards(tree, inner, inner.parent)) {
      const type = findGuardedType(context, value.name, [test, result]);
      if (test === undefined || type === null) continue;
      if (mayAssign(tree.text.slice(test.start, node.start), value.name)) return value;
      return { kind: 'cast', of: value, type, ...rangeOf(node) };
    }
  }
  return value;
}

/** Returns the guards that a node's parent, or an earlier statement of its block, puts on it, nearest first. */
function listGuards(tree: PhpTree, node: PhpNode, parent: PhpNode): readonly Guard[] {
  if (BLOCKS.test(parent.type)) {
    const earlier = parent.children.slice(0, parent.children.indexOf(node));
    return earlier.flatMap((statement) => listGuardsAfter(tree, statement)).reverse();
  }
  if (node.field === 'body' && parent.type !== 'do_statement' && parent.type !== 'match_expression')
    return [[fieldOf(parent, 'condition'), true]];
  if (node.field === 'alternative') return [[fieldOf(parent, 'condition'), false]];
  if (node.field === 'right' && isAnd(parent)) return [[fieldOf(parent, 'left'), true]];
  if (node.field === 'right' && isOr(parent)) return [[fieldOf(parent, 'left'), false]];
  if (node.field !== 'return_expression') return [];
  const isMatchOfTrue = /^match\s*\(\s*true\s*\)/.test(sourceOf(tree, parent.parent?.parent ?? parent));
  const tests = fieldOf(parent, 'conditional_expressions')?.children ?? [];
  return isMatchOfTrue && tests.length === 1 ? [[tests[0], true]] : [];
}

/** Returns what holds after `assert(…);`, and after `if (…) { continue; }`. */
function listGuardsAfter(tree: PhpTree, statement: PhpNode): readonly Guard[] {
  if (statement.type === 'if_statement')
    return endsInJump(fieldOf(statement, 'body')) ? [[fieldOf(statement, 'condition'), false]] : [];
  const [call] = statement.children;
  if (call === undefined || !/^\\?assert\(/.test(sourceOf(tree, call))) return [];
  return [[fieldOf(call, 'arguments')?.children[0]?.children.at(-1), true]];
}

function endsInJump(node: PhpNode | undefined): boolean {
  if (node === undefined) return false;
  if (BLOCKS.test(node.type) || node.type === 'expression_statement') return endsInJump(node.children.at(-1));
  return JUMPS.test(node.type);
}

function findGuardedType(context: Context, variable: string, [test, result]: Guard): TypeFact | null {
  if (test === undefined) return null;
  const [first, second, third] = test.children;
  if (test.type === 'parenthesized_expression') return findGuardedType(context, variable, [first, result]);
  if (first?.type === '!') return findGuardedType(context, variable, [second, !result]);
  if (second?.type === 'instanceof') {
    const isOfVariable = sourceOf(context.file.tree, first) === variable;
    const namesClass = third?.type === 'name' || third?.type === 'qualified_name';
    return result && isOfVariable && namesClass ? classType(context, classAt(context, third)) : null;
  }
  if (!isAnd(test) && !isOr(test)) return null;
  const left = findGuardedType(context, variable, [first, result]);
  const right = findGuardedType(context, variable, [third, result]);
  const holdsForBoth = isAnd(test) === result;
  if (holdsForBoth) return right ?? left;
  return left === null || right === null ? null : unionOf([left, right]);
}

function isAnd({ children }: PhpNode): boolean {
  return children[1]?.type === '&&' || children[1]?.type === 'and';
}

function isOr({ children }: PhpNode): boolean {
  return children[1]?.type === '||' || children[1]?.type === 'or';
}

/** Whether some code assigns a variable, also in a list, or binds its name in a `foreach` or an arrow function. */
function mayAssign(code: string, variable: string): boolean {
  const name = String.raw`\$${variable.slice(1)}\b`;
  const assignment = String.raw`${name}(?:[\s,$\w]*[\])])?\s*=(?![=>])`;
  const binding = String.raw`\b(?:as\s|fn\s*\()[^)]*${name}`;
  return new RegExp(`${assignment}|${binding}`).test(code);
}
