import type { Place } from '../../../core/place.js';
import { joinPath } from '../../../workspace/paths.js';
import { shortName } from '../../../ir/php.js';
import { classNameOf, nameScopeAt } from '../../php/names.js';
import { childrenOfType, fieldOf, lineOf, sourceOf, visitNodes, type PhpNode, type PhpTree } from '../../php/syntax.js';
import { isUnknown, UNKNOWN_KEY, type ConfigMap, type ConfigValue } from '../config-value.js';
import { callFunction } from './functions.js';
import { isConfigurator, type Arguments, type PhpValue } from './values.js';

/** The state of evaluating one function of a configuration file. Paths are absolute, with the project root as `/`. */
export interface Evaluation {
  readonly file: string;
  readonly tree: PhpTree;
  readonly variables: Map<string, PhpValue>;
  /** Returns the value of `App\Queues::MAIL`; undefined if it is unknown. */
  readonly constant: (name: string) => ConfigValue | undefined;
  /** Called for code that may configure something and is not understood. */
  readonly giveUp: (node: PhpNode) => void;
}

export function placeOf({ file, tree }: Evaluation, node: PhpNode): Place {
  return { file, line: lineOf(tree, node.start) };
}

/** Evaluates an expression as far as constants and Symfony's configurators tell. */
export function evaluate(state: Evaluation, node: PhpNode | undefined): PhpValue {
  if (node === undefined) return null;
  const value = evaluateKnown(state, node);
  return value === undefined ? { unknownAt: placeOf(state, node) } : value;
}

/** Evaluates an expression that is used as data. */
export function evaluateData(state: Evaluation, node: PhpNode | undefined): ConfigValue {
  const value = evaluate(state, node);
  if (node === undefined || !isConfigurator(value)) return isConfigurator(value) ? null : value;
  if (value.toValue !== undefined) return value.toValue();
  // Whoever gets the configurator can configure anything.
  state.giveUp(node);
  return { unknownAt: placeOf(state, node) };
}

/** Passes over code: what it assigns becomes unknown, and its use of a configurator is reported. */
export function skip(state: Evaluation, code: PhpNode): undefined {
  let usesConfigurator = false;
  visitNodes(code, (node) => {
    if (node.type !== 'variable_name') return;
    const name = sourceOf(state.tree, node);
    if (isConfigurator(state.variables.get(name))) usesConfigurator ||= name !== '$this';
    else if (isAssigned(node)) state.variables.delete(name);
  });
  if (usesConfigurator) state.giveUp(code);
  return undefined;
}

function isAssigned(node: PhpNode): boolean {
  const { parent } = node;
  if (parent?.type === 'subscript_expression') return parent.children[0] === node && isAssigned(parent);
  return parent?.type === 'unset_statement' || (node.field === 'left' && parent?.type.includes('assignment') === true);
}

/** PHP's truth of a value; null if it is unknown. */
export function truthOf(value: PhpValue): boolean | null {
  if (isUnknown(value)) return null;
  return Array.isArray(value) ? value.length > 0 : Boolean(value) && value !== '0';
}

function evaluateKnown(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const text = sourceOf(state.tree, node);
  switch (node.type) {
    case 'string':
      return text.slice(1, -1).replace(/\\(['\\])/g, '$1');
    case 'string_content':
      return text;
    case 'escape_sequence':
      return /^\\[\\$"]$/.test(text) ? text.slice(1) : undefined;
    case 'encapsed_string':
      return concatenate(node.children.map((part) => evaluateData(state, part)));
    case 'integer':
    case 'float':
      return Number(text.replaceAll('_', ''));
    case 'boolean':
      return text.toLowerCase() === 'true';
    case 'null':
      return null;
    case 'name':
      if (text === '__NAMESPACE__') return nameScopeAt(state.tree, node.start).namespace;
      return text === '__DIR__' ? joinPath('/', state.file, '..') : undefined;
    case 'variable_name':
      return state.variables.get(text);
    case 'parenthesized_expression':
      return evaluate(state, node.children[0]);
    case 'cast_expression':
      return /^\(\s*string/.test(text) ? concatenate([evaluateData(state, fieldOf(node, 'value'))]) : undefined;
    case 'array_creation_expression':
      return evaluateArray(state, node);
    case 'class_constant_access_expression':
      return evaluateConstant(state, node);
    case 'member_access_expression':
      return evaluateProperty(state, node);
    case 'subscript_expression':
      return evaluateSubscript(state, node);
    case 'assignment_expression':
      return assign(state, node);
    case 'unary_op_expression':
      return text.startsWith('!') ? not(truthOf(evaluate(state, fieldOf(node, 'argument')))) : undefined;
    case 'binary_expression':
      return evaluateBinary(state, node);
    case 'conditional_expression':
      return evaluateConditional(state, node);
    case 'function_call_expression':
    case 'member_call_expression':
    case 'scoped_call_expression':
      return evaluateCall(state, node);
    default:
      return skip(state, node);
  }
}

function not(truth: boolean | null): boolean | undefined {
  return truth === null ? undefined : !truth;
}

function concatenate(parts: readonly ConfigValue[]): string | undefined {
  return parts.every((part) => typeof part === 'string' || typeof part === 'number') ? parts.join('') : undefined;
}

function evaluateArray(state: Evaluation, node: PhpNode): ConfigValue {
  const map: ConfigMap = new Map();
  const items: ConfigValue[] = [];
  for (const element of node.children) {
    const [first, second] = element.children;
    if (first?.type === 'variadic_unpacking') {
      const spread = evaluateData(state, first.children[0]);
      if (spread instanceof Map) spread.forEach((value, key) => map.set(key, value));
      else if (Array.isArray(spread)) items.push(...spread);
      else return { unknownAt: placeOf(state, element) };
    } else if (second === undefined) items.push(evaluateData(state, first));
    else {
      const key = concatenate([evaluateData(state, first)]);
      if (key === undefined) map.set(UNKNOWN_KEY, { unknownAt: placeOf(state, element) });
      else map.set(key, evaluateData(state, second));
    }
  }
  return map.size === 0 ? items : new Map([...items.map((item, index) => [String(index), item] as const), ...map]);
}

function evaluateConstant(state: Evaluation, node: PhpNode): ConfigValue | undefined {
  const [scope, name] = node.children;
  const member = sourceOf(state.tree, name);
  if (scope?.type === 'relative_scope') return constantInFile(state, member);
  if (scope === undefined || !/^(?:qualified_|relative_)?name$/.test(scope.type)) return undefined;
  const constant = `${classNameOf(state.tree, scope)}::${member}`;
  const value = state.constant(constant);
  return value === undefined ? { unknownAt: placeOf(state, node), constant } : value;
}

/** Returns the value of a class constant or an enum case that the file declares once. */
export function constantInFile(state: Evaluation, name: string): ConfigValue | undefined {
  const key = `self::${name}`;
  const initializers: (PhpNode | undefined)[] = [];
  visitNodes(state.tree.root, ({ type, children }) => {
    const isDeclaration = type === 'const_element' || type === 'enum_case';
    if (isDeclaration && sourceOf(state.tree, children.at(-2)) === name) initializers.push(children.at(-1));
  });
  // The entry among the variables ends a constant that refers to itself.
  if (initializers.length !== 1 || state.variables.has(key)) return undefined;
  const value = evaluateData({ ...state, variables: new Map(state.variables).set(key, null) }, initializers[0]);
  return isUnknown(value) ? undefined : value;
}

function evaluateProperty(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const object = fieldOf(node, 'object');
  const name = sourceOf(state.tree, fieldOf(node, 'name'));
  // An enum's case is read as its value.
  if (object?.type === 'class_constant_access_expression' && name === 'value') return evaluate(state, object);
  return state.variables.get(`${sourceOf(state.tree, object)}->${name}`);
}

function evaluateSubscript(state: Evaluation, node: PhpNode): ConfigValue | undefined {
  const [array, key] = node.children.map((child) => evaluateData(state, child));
  if (typeof key !== 'string' && typeof key !== 'number') return undefined;
  if (array instanceof Map) return array.get(String(key));
  return Array.isArray(array) ? array[Number(key)] : undefined;
}

function assign(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const target = fieldOf(node, 'left');
  if (target?.type !== 'variable_name') return skip(state, node);
  const value = evaluate(state, fieldOf(node, 'right'));
  state.variables.set(sourceOf(state.tree, target), value);
  return value;
}

function evaluateBinary(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const operator = fieldOf(node, 'operator')?.type;
  const left = evaluateData(state, fieldOf(node, 'left'));
  if (operator === '&&' || operator === '||') {
    const decisive = operator === '||';
    if (truthOf(left) === decisive) return decisive;
    if (truthOf(left) === null) return skip(state, node);
    return truthOf(evaluate(state, fieldOf(node, 'right'))) ?? undefined;
  }
  const right = evaluateData(state, fieldOf(node, 'right'));
  if (operator === '.') return concatenate([left, right]);
  if (typeof left !== 'string' || typeof right !== 'string') return undefined;
  if (operator === '===' || operator === '==') return left === right;
  return operator === '!==' || operator === '!=' ? left !== right : undefined;
}

function evaluateConditional(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const condition = evaluate(state, fieldOf(node, 'condition'));
  const truth = truthOf(condition);
  if (truth === null) return skip(state, node);
  const branch = fieldOf(node, truth ? 'body' : 'alternative');
  return branch === undefined ? condition : evaluate(state, branch);
}

function evaluateCall(state: Evaluation, node: PhpNode): PhpValue | undefined {
  const receiver = evaluate(state, fieldOf(node, 'object'));
  const args = evaluateArguments(state, node);
  const name = sourceOf(state.tree, fieldOf(node, 'name') ?? fieldOf(node, 'function'));
  if (node.type === 'function_call_expression') {
    const [needle, list] = args.all;
    const isDecided = typeof needle === 'string' && Array.isArray(list) && !list.some(isUnknown);
    return shortName(name) === 'in_array' && isDecided ? list.includes(needle) : callFunction(shortName(name), args);
  }
  if (node.type === 'scoped_call_expression') {
    const isAppConfig = name === 'config' && shortName(sourceOf(state.tree, fieldOf(node, 'scope'))) === 'App';
    return isAppConfig ? args.at(0) : undefined;
  }
  if (!isConfigurator(receiver)) return undefined;
  const result = receiver.call(name, args);
  if (result === undefined) state.giveUp(node);
  return result;
}

function evaluateArguments(state: Evaluation, call: PhpNode): Arguments {
  const written = childrenOfType(fieldOf(call, 'arguments'), 'argument').map((argument) => ({
    name: sourceOf(state.tree, fieldOf(argument, 'name')),
    value: evaluateData(state, argument.children.at(-1)),
  }));
  return {
    place: placeOf(state, fieldOf(call, 'name') ?? call),
    all: written.map(({ value }) => value),
    at(position, name) {
      const positional = written[position];
      const isPositional = positional?.name === '' || name === undefined;
      return (isPositional ? positional : written.find((argument) => argument.name === name))?.value;
    },
  };
}
