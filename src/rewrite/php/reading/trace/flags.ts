/**
 * Follows boolean arguments into a callee, so that a trace skips the branches which they rule out. After
 * `save($order, flush: false)`, the flush in `if ($flush) { $em->flush(); }` does not count. A frame's `flags` are the
 * parameters that are known to be true or false in it.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentsOf,
  contains,
  findAll,
  nameOf,
  oncePerNode,
  parametersOf,
  unwrap,
  type Located,
} from '../source/nodes.js';
import type { TraceFrame } from './steps.js';

/** Returns the parameters that a call fixes to `true` or `false`, as in `save($order, flush: false)`. */
export function flagsOf(callee: Located, call: Located, outer: TraceFrame['flags']): TraceFrame['flags'] {
  const known = passed.getOrInsertComputed(call.node, () => new Map<PhpNode, readonly Passed[]>());
  let flags: Map<string, boolean> | undefined;
  for (const [name, given] of known.getOrInsertComputed(callee.node, () => readPassed(callee, call))) {
    const value = typeof given === 'string' ? outer.get(given) : given;
    if (value !== undefined && !changedVariables(callee).has(name)) (flags ??= new Map()).set(name, value);
  }
  return flags ?? NO_FLAGS;
}

const NO_FLAGS: TraceFrame['flags'] = new Map();

/** A parameter with its value, or with the caller's variable that it is given. */
type Passed = readonly [name: string, given: boolean | string];

/** By call, and then by callee. */
const passed = new WeakMap<PhpNode, Map<PhpNode, readonly Passed[]>>();

/** Returns the parameters that get a boolean literal or a variable, from an argument or from their default. */
function readPassed(callee: Located, call: Located): readonly Passed[] {
  const given = argumentsOf(call.node);
  // Only a direct call passes these arguments: a bus passes its own.
  const isDirect = nameOf(call.file, call.node).toLowerCase() === nameOf(callee.file, callee.node).toLowerCase();
  if (!isDirect || given.some((each) => sourceOf(call.file, each).startsWith('...'))) return [];
  return parametersOf(callee.node).flatMap((parameter, index): Passed[] => {
    const name = nameOf(callee.file, parameter);
    const atIndex = given[index];
    const isPositional = atIndex !== undefined && fieldOf(atIndex, 'name') === undefined;
    const argument = isPositional ? atIndex : given.find((each) => `$${nameOf(call.file, each)}` === name);
    const defaultText = sourceOf(callee.file, fieldOf(parameter, 'default_value'));
    const text = argument === undefined ? defaultText : sourceOf(call.file, argument.children.at(-1));
    if (/^(?:true|false)$/i.test(text)) return [[name, /^t/i.test(text)]];
    if (argument?.children.at(-1)?.type !== 'variable_name') return [];
    return [[name, text]];
  });
}

const READERS = /^(?:parenthesized_expression|unary_op_expression|binary_expression|conditional_expression|argument)$/;

/** The variables that a function may do more with than read them. */
const changedVariables = oncePerNode(({ file, node: fn }): ReadonlySet<string> => {
  const body = fn.children.filter(({ field }) => field === 'body');
  const mayChange = ({ type, field, parent }: PhpNode): boolean =>
    type === 'variable_name' && field !== 'right' && !READERS.test(parent?.type ?? '');
  return new Set(findAll(body, mayChange).map((node) => sourceOf(file, node)));
});

/** Whether the frame's flags rule out the branch that a node is in. */
export function isSwitchedOff(frame: TraceFrame, node: PhpNode): boolean {
  if (frame.flags.size === 0) return false;
  return ancestorsOf(node, frame.fn).some((statement) => {
    const [condition, body] = [fieldOf(statement, 'condition'), fieldOf(statement, 'body')];
    if (statement.type !== 'if_statement' || condition === undefined || body === undefined) return false;
    if (contains(condition, node)) return false;
    const isInElse = !contains(body, node);
    return evaluate(frame, condition) === isInElse;
  });
}

/** Returns the value of a condition, as far as the frame's flags decide it. */
function evaluate(frame: TraceFrame, written: PhpNode | undefined): boolean | 'unknown' {
  if (written === undefined) return 'unknown';
  const node = unwrap(written);
  const text = sourceOf(frame.file, node);
  if (node.type === 'boolean') return /^t/i.test(text);
  if (node.type === 'variable_name') return frame.flags.get(text) ?? 'unknown';
  const operator = fieldOf(node, 'operator')?.type;
  const left = evaluate(frame, fieldOf(node, 'left') ?? fieldOf(node, 'argument'));
  const right = evaluate(frame, fieldOf(node, 'right'));
  if (operator === '!') return left === 'unknown' ? 'unknown' : !left;
  if (operator === '&&' && (left === false || right === false)) return false;
  if (operator === '||' && (left === true || right === true)) return true;
  if (operator !== '===') return 'unknown';
  if (left === 'unknown' || right === 'unknown') return 'unknown';
  return left === right;
}
