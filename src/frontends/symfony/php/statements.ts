import { fieldOf, sourceOf, visitNodes, type PhpNode } from '../../php/syntax.js';
import { UNKNOWN_KEY } from '../config-value.js';
import { evaluate, evaluateData, skip, truthOf, type Evaluation } from './expressions.js';

/** Runs statements, and returns the `return` statement that ended them, if any. Its value is not evaluated. */
export function runStatements(state: Evaluation, statements: readonly PhpNode[]): PhpNode | undefined {
  for (const statement of statements) {
    const end = runStatement(state, statement);
    if (end !== undefined) return end;
  }
  return undefined;
}

function runStatement(state: Evaluation, node: PhpNode | undefined): PhpNode | undefined {
  switch (node?.type) {
    case undefined:
      return undefined;
    case 'return_statement':
      return node;
    case 'compound_statement':
    case 'colon_block':
      return runStatements(state, node.children);
    case 'namespace_definition':
      return runStatement(state, fieldOf(node, 'body'));
    case 'expression_statement':
      evaluate(state, node.children[0]);
      return undefined;
    case 'if_statement':
      return runIf(state, node);
    case 'foreach_statement':
      return runForeach(state, node);
    default:
      return node === undefined || /_(?:declaration|definition)$/.test(node.type)
        ? undefined
        : skipStatement(state, node);
  }
}

function runIf(state: Evaluation, node: PhpNode): PhpNode | undefined {
  for (const branch of [node, ...node.children.filter(({ field }) => field === 'alternative')]) {
    const condition = fieldOf(branch, 'condition');
    const truth = condition === undefined ? true : truthOf(evaluate(state, condition));
    if (truth === null) return skipStatement(state, node);
    if (truth) return runStatement(state, fieldOf(branch, 'body'));
  }
  return undefined;
}

function runForeach(state: Evaluation, node: PhpNode): PhpNode | undefined {
  const [subject, target] = node.children;
  const items = evaluateData(state, subject);
  const [key, item] = target?.type === 'pair' ? target.children : [undefined, target];
  const isKnown = Array.isArray(items) || (items instanceof Map && !items.has(UNKNOWN_KEY));
  if (!isKnown || item?.type !== 'variable_name' || contains(node, /^(?:break|continue)_statement$/))
    return skipStatement(state, node);
  for (const [name, value] of items.entries()) {
    state.variables.set(sourceOf(state.tree, key), name).set(sourceOf(state.tree, item), value);
    const end = runStatement(state, fieldOf(node, 'body'));
    if (end !== undefined) return end;
  }
  return undefined;
}

function skipStatement(state: Evaluation, node: PhpNode): undefined {
  // Whether the rest of the file runs is unknown, too.
  if (contains(node, /^return_statement$/)) state.giveUp(node);
  return skip(state, node);
}

function contains(root: PhpNode, type: RegExp): boolean {
  let found = false;
  visitNodes(root, (node) => {
    found ||= type.test(node.type);
  });
  return found;
}
