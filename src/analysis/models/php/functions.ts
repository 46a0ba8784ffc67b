import { putInto } from '../../domain/lists.js';
import { alternatives, mayVary, union, UNKNOWN, type Value } from '../../domain/values.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import { callMember, type Call } from '../../interpreter/calls.js';
import { resolveCalledName } from '../../interpreter/late-binding.js';
import { pushRisk } from '../../interpreter/push-calls.js';
import { functionRef, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { pushDeferredPublish, pushLater } from '../bus/deferred-publishes.js';

/** PHP functions by what they return: items of their array arguments, one such item, or roughly their string argument. */
const SAME_ITEMS =
  /^(?:array_(?:values|filter|unique|reverse|slice|splice|merge|replace|diff\w*|intersect\w*)|iterator_to_array)\(\)$/;
const ONE_ITEM = /^(?:array_(?:shift|pop|first|last|find)|reset|end|current|next)\(\)$/;
const SAME_TEXT = /^(?:trim|ltrim|rtrim|strtr)\(\)$/;

/** Returns the elements of all PHP arrays among the values. */
export function phpArrayElements(values: readonly Value[]): Value[] {
  return values.flatMap(alternatives).flatMap((each) => {
    if (each.kind === 'object') return [...each.fields.values()];
    return each.kind === 'array' ? each.items : [];
  });
}

/** Evaluates a call of a built-in or library function, and returns its result. In the facts, function names end with `()`. */
export function callFunction(state: InterpreterState, frame: Frame, name: string, call: Call): Value {
  const [first = UNKNOWN, ...rest] = call.args;
  if (name === 'clone()') return first;
  if (name === 'get_called_class()') return resolveCalledName(state, frame);
  if (name === 'get_class()' && call.fact.args[0]?.kind === 'this') return resolveCalledName(state, frame);
  if (name === 'call_user_func()') return runCallable(state, frame, first, { ...call, args: rest });
  if (name === 'call_user_func_array()')
    return runCallable(state, frame, first, { ...call, args: phpArrayElements(rest) });
  if (name === 'register_shutdown_function()') return runLater(state, frame, first, call) ?? UNKNOWN;
  if (name === 'array_push()' || name === 'array_unshift()') append(state, frame, first, { ...call, args: rest });
  if (name === 'sprintf()' || name === 'vsprintf()') return formatted(first, rest);
  if (SAME_TEXT.test(name)) return first.kind === 'string' ? { kind: 'template', text: first.value } : first;
  if (ONE_ITEM.test(name)) return union(...phpArrayElements([first]));
  const result = callLibrary(state, frame, call);
  if (name === 'array_map()') return { kind: 'array', items: [result] };
  if (name === 'array_chunk()') return { kind: 'array', items: [first] };
  return SAME_ITEMS.test(name) ? { kind: 'array', items: phpArrayElements(call.args) } : UNKNOWN;
}

/** Evaluates an unmodelled call. It may throw, and may call its closure arguments with the items of its array arguments. */
export function callLibrary(state: InterpreterState, frame: Frame, call: Call, list: Value = UNKNOWN): Value {
  pushRisk(state, frame, call);
  const closures = call.args.flatMap(alternatives).filter(({ kind }) => kind === 'function' || kind === 'method');
  if (closures.length === 0) return UNKNOWN;
  const items = phpArrayElements([list, ...call.args]);
  const results: Value[] = [];
  const body = collect(frame, () => {
    for (const closure of closures)
      results.push(runCallable(state, frame, closure, { ...call, args: [union(...items)] }));
  });
  if (body.length > 0) frame.nodes.push({ kind: 'loop', body, rows: null, hasItems: true });
  return union(...results);
}

/** Runs a closure, a library's method, or an object with `__invoke`. */
export function runCallable(state: InterpreterState, frame: Frame, callable: Value, call: Call): Value {
  return union(
    ...alternatives(callable).map((each) => {
      if (each.kind === 'function') return runInPlace(state, frame, each, call, call.args);
      if (each.kind === 'method')
        return callMember(state, frame, each.object, { ...call, receiver: null, method: each.name }).value;
      return each.kind === 'instance' ? callMember(state, frame, each, { ...call, method: '__invoke' }).value : UNKNOWN;
    }),
  );
}

/** Evaluates the registration of a closure, which runs after the caller's writes. Returns null for other callables. */
export function runLater(state: InterpreterState, frame: Frame, callback: Value, call: Call): Value | null {
  if (callback.kind !== 'function') return null;
  const ref = functionRef(state, callback.file, state.program.functionFact(callback.file, callback.id));
  const body = collect(frame, () => {
    runCallable(state, frame, callback, { ...call, args: [UNKNOWN] });
  });
  pushLater(frame, call.fact, { ref, body, isBehind: true });
  return UNKNOWN;
}

/** Adds a call's arguments to a list. If other code publishes that list's items later, this also counts as a publish. */
export function append(state: InterpreterState, frame: Frame, list: Value, call: Pick<Call, 'args' | 'fact'>): void {
  for (const each of alternatives(list)) {
    if (each.kind !== 'array') continue;
    pushDeferredPublish(state, frame, each, call);
    putInto(state.lists, each, call.args);
  }
}

/** Evaluates `sprintf` to a template, in which `${}` stands for each argument that is unknown or padded. */
function formatted(format: Value, args: readonly Value[]): Value {
  const text = format.kind === 'string' ? format.value : format.kind === 'template' ? format.text : null;
  if (text === null) return UNKNOWN;
  let next = 0;
  return {
    kind: 'template',
    text: text.replace(/%%|%(?:(\d+)\$)?([-+\d.]*)[a-z]/gi, (all: string, position?: string, padding?: string) => {
      if (all === '%%') return '%';
      const arg = args[position === undefined ? next++ : Number(position) - 1];
      return arg?.kind === 'string' && !mayVary(arg) && padding === '' ? arg.value : '${}';
    }),
  };
}
