/**
 * Finds a publish in a callback that may run after its scope or its transaction has ended. The tracer lists the steps of
 * a closure where it is written, which is right only for one that runs at once.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentsOf,
  contains,
  describe,
  enclosingFunction,
  findAll,
  isCall,
  isClosure,
  nameOf,
  parametersOf,
  type Located,
} from '../reading/source/nodes.js';
import { RUNS_TRANSACTION } from '../reading/trace/actions.js';
import type { PhpCode } from '../reading/trace/code.js';
import { isInside, levelsOf, rootOf, writesAmong, type Level, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from './plan-state.js';

/** PHP's functions that keep a callback. Its others call it before they return. */
const KEEPING_FUNCTIONS =
  /^(?:register_|set_|pcntl_signal|spl_autoload_register|header_register_|ob_start|array_(?:push|unshift))/;

/** The methods of packages that call a callback before they return, such as those of a collection or a cache. */
const CALLING_METHODS =
  /^(?:map|filter|forAll|exists|reduce|partition|findFirst|each|walk|get|call|run|execute|retry|synchronized|skipDuplicates|afterCommit)$/;

/** A callback is followed through so many variables and functions. */
const MAX_DEPTH = 6;

/** Refuses a publish in a callback that may run later. */
export function checkCallbacks(plan: ScopePlan, publish: TraceStep): void {
  const callback = findLaterCallback(plan, publish);
  if (callback !== undefined)
    plan.verdict.refuse(
      'publish-in-closure',
      `${describe(publish)} is in a callback that may run after its write has committed. Publish it directly: the scope waits for the commit.`,
    );
}

/** A callback around the whole scope is fine if it makes the write too. */
export function findLaterCallback({ code, region, steps }: ScopePlan, publish: TraceStep): Level | undefined {
  const leavesScope = (callback: Level): boolean =>
    contains(region, rootOf(callback).node) || !writesAmong(steps).some((write) => isInside(write, callback));
  return levelsOf(publish)
    .flatMap(listCallbacksAround)
    .find((callback) => leavesScope(callback) && mayRunLater(code, callback, 0));
}

/** Returns the closures around a call in its frame, and the call itself if it only makes one: `$this->announce(...)`. */
function listCallbacksAround({ frame, file, node }: Level): readonly Level[] {
  const closures = ancestorsOf(node, frame.caller === null ? null : frame.fn).filter(isClosure);
  const isCallable = fieldOf(node, 'arguments')?.children[0]?.type === 'variadic_placeholder';
  return [...closures, ...(isCallable ? [node] : [])].map((each) => ({ frame, file, node: each }));
}

/** Whether the callback that an expression yields may be kept, and not only called. */
function mayRunLater(code: PhpCode, { file, node }: Located, depth: number): boolean {
  const { parent } = node;
  if (parent === null || depth > MAX_DEPTH) return true;
  if (parent.type === 'parenthesized_expression') return mayRunLater(code, { file, node: parent }, depth);
  if (node.field === 'function') return false;
  if (node.field === 'object') return !/^(?:call|__invoke)$/.test(nameOf(file, parent));
  if (parent.type === 'argument') return isKeptByCall(code, { file, node: parent }, depth);
  const variable = parent.type === 'assignment_expression' ? fieldOf(parent, 'left') : undefined;
  if (variable?.type !== 'variable_name') return true;
  return isKeptIn(code, { file, node: variable }, depth);
}

function isKeptByCall(code: PhpCode, { file, node: argument }: Located, depth: number): boolean {
  const call = argument.parent?.parent;
  if (call == null || !isCall(call) || call.type === 'object_creation_expression') return true;
  const name = nameOf(file, call);
  if (RUNS_TRANSACTION.test(name)) return false;
  const callee = code.resolved({ file, node: call })?.callee;
  const functions = (callee?.kind === 'project' ? callee.functions : []).filter((each) => !code.isGenerated(each.file));
  if (functions.length === 0)
    return call.type === 'function_call_expression' ? KEEPING_FUNCTIONS.test(name) : !CALLING_METHODS.test(name);
  const label = fieldOf(argument, 'name');
  return functions.some(({ span }) => {
    const fn = code.project.functionAt(span);
    if (fn === null) return true;
    const parameter = parametersOf(fn.node).find((each, at) =>
      label === undefined ? argumentsOf(call)[at] === argument : nameOf(fn.file, each) === `$${sourceOf(file, label)}`,
    );
    return (
      parameter?.type !== 'simple_parameter' ||
      isKeptIn(code, { file: fn.file, node: fieldOf(parameter, 'name') ?? parameter }, depth)
    );
  });
}

/** Whether a function may keep the callback in one of its variables, also through a closure that calls it. */
function isKeptIn(code: PhpCode, { file, node: name }: Located, depth: number): boolean {
  const [fn, variable] = [enclosingFunction(name) ?? file.root, sourceOf(file, name)];
  const uses = findAll(
    [fieldOf(fn, 'body') ?? fn],
    (each) => each.type === 'variable_name' && sourceOf(file, each) === variable,
  );
  const isKept = (node: PhpNode): boolean => mayRunLater(code, { file, node }, depth + 1);
  return uses.filter(passesValueOn).some((use) => isKept(use) || ancestorsOf(use, fn).filter(isClosure).some(isKept));
}

/** False for the target of an assignment, a capture, and a test such as `null !== $callback`. */
function passesValueOn({ field, parent }: PhpNode): boolean {
  const isTest =
    parent?.type === 'unary_op_expression' ||
    parent?.field === 'condition' ||
    (parent?.type === 'binary_expression' && parent.children.some(({ type }) => type === 'null'));
  const isTarget = field === 'left' && parent?.type === 'assignment_expression';
  return !isTest && !isTarget && !/^(?:anonymous_function_use_clause|by_ref)$/.test(parent?.type ?? '');
}
