import { childrenOfType, fieldOf, sourceOf, visitNodes, type PhpNode } from '../../php/syntax.js';
import { entriesOf, type ConfigMap, type ConfigValue } from '../config-value.js';
import { evaluateData, type Evaluation } from './expressions.js';

/** Returns the tags that a class registers for an interface or an attribute, each as a `services` section with `_instanceof`. */
export function autoconfiguredTags(state: Evaluation): readonly ConfigMap[] {
  return callsIn(state, state.tree.root, /^register(?:Attribute)?ForAutoconfiguration$/).flatMap((registration) => {
    const type = argumentOf(state, registration, 0);
    if (typeof type !== 'string') return [];
    // The tags are added in a chain on the call, or in the closure that it is given.
    const tags = callsIn(state, chainAround(registration), /^addTag$/).flatMap((call): ConfigMap[] => {
      const name = argumentOf(state, call, 0);
      return typeof name === 'string' ? [new Map([...entriesOf(argumentOf(state, call, 1)), ['name', name]])] : [];
    });
    return [new Map([['_instanceof', new Map([[type, new Map([['tags', tags]])]])]])];
  });
}

function callsIn({ tree }: Evaluation, root: PhpNode, method: RegExp): readonly PhpNode[] {
  const calls: PhpNode[] = [];
  visitNodes(root, (node) => {
    if (node.type === 'member_call_expression' && method.test(sourceOf(tree, fieldOf(node, 'name')))) calls.push(node);
  });
  return calls;
}

function chainAround(call: PhpNode): PhpNode {
  return call.field === 'object' && call.parent !== null ? chainAround(call.parent) : call;
}

function argumentOf(state: Evaluation, call: PhpNode, position: number): ConfigValue {
  return evaluateData(state, childrenOfType(fieldOf(call, 'arguments'), 'argument')[position]?.children.at(-1));
}
