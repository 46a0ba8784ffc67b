import { SYNTAX } from '../../../ir/php.js';
import type { CallFact } from '../../../ir/facts.js';
import { mayBeStatement } from '../../domain/strings.js';
import { alternatives, external, NOTHING, THERE, union, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { resolveClassNames } from '../../interpreter/late-binding.js';
import { methodOf } from '../../interpreter/members.js';
import type { Model } from '../../interpreter/model.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { ancestorsOf } from './classes.js';
import { append, callFunction, callLibrary, phpArrayElements, runCallable } from './functions.js';
import { decideTypeGuards } from './type-guards.js';

/** PHP's own syntax and functions, and the fallback for every call that no other model knows. */
export const phpModel: Model = {
  specialForm,
  decideTests: decideTypeGuards,
  widen: (_state, args) => args.map((arg) => (affectsSummary(arg) ? arg : UNKNOWN)),
  instance: (_state, instance) => ({ ...instance, isExact: true }),
  construction: (_state, _frame, { kind, callee, args }) => {
    if (kind !== 'library' || callee.kind !== 'symbol') return null;
    if (/^(?:ArrayIterator|ArrayObject)$|\\ArrayCollection$/.test(callee.module))
      return { kind: 'array', items: phpArrayElements(args) };
    return external(callee.module, callee.name, { isMade: true });
  },
  call(state, frame, target, call) {
    if (target.kind === 'export' && target.name.endsWith('()')) return callFunction(state, frame, target.name, call);
    const object = target.kind === 'unknown' ? target.object : UNKNOWN;
    if (object.kind === 'instance' && call.method === null && methodOf(state, object.ref, '__invoke') !== null)
      return runCallable(state, frame, object, call);
    if (object.kind === 'array') return callCollection(state, frame, object, call);
    callLibrary(state, frame, call);
    return UNKNOWN;
  },
};

/** Whether an argument can affect a function's summary. SQL and identifiers can; prose and arrays of plain data only multiply the calling contexts. */
function affectsSummary(value: Value, depth = 0): boolean {
  switch (value.kind) {
    case 'string':
      return mayBeStatement(value) || (depth === 0 && /^[\w.:\\-]+$/.test(value.value));
    case 'template':
      return mayBeStatement(value);
    case 'union':
      return value.of.some((each) => affectsSummary(each, depth));
    case 'array':
    case 'object':
      return depth < 2 && phpArrayElements([value]).some((each) => affectsSummary(each, depth + 1));
    case 'symbol':
      return depth === 0;
    default:
      return value.kind !== 'unknown';
  }
}

/** Evaluates a method call on a list, which must be a Doctrine collection. */
function callCollection(
  state: InterpreterState,
  frame: Frame,
  list: Extract<Value, { kind: 'array' }>,
  call: Call,
): Value {
  const method = call.method ?? '';
  if (method === 'add') append(state, frame, list, call);
  const result = callLibrary(state, frame, call, list);
  if (method === 'map') return { kind: 'array', items: [result] };
  if (/^(?:first|last|get|current|findFirst)$/.test(method)) return union(...list.items);
  return /^(?:toArray|getValues|filter|slice|matching|getIterator)$/.test(method) ? list : UNKNOWN;
}

/** Evaluates the pseudo-calls that stand for PHP syntax, such as `(append)` for `$list[] = $item`. Returns null for real calls. */
function specialForm(state: InterpreterState, frame: Frame, fact: CallFact): Value | null {
  if (fact.callee.kind !== 'name' || !fact.callee.name.startsWith('(')) return null;
  const [first = UNKNOWN, second = UNKNOWN, key] = fact.args.map((arg) => evaluate(state, frame, arg));
  switch (fact.callee.name) {
    case SYNTAX.append:
      append(state, frame, first, { args: [second], fact });
      if (first.kind === 'object' && key?.kind === 'string') first.fields.set(key.value, second);
      return second;
    case SYNTAX.instanceOf: {
      const [subject] = fact.args;
      const position = subject?.kind === 'name' ? frame.scope.parameters.get(subject.name) : undefined;
      if (position === undefined || second.kind !== 'string') return UNKNOWN;
      const type = state.program.functionAt(frame.ref.span)?.parameters[position]?.type;
      return isInstanceOf(state, first, { name: second.value, isNullable: type == null || type.isNullable === true });
    }
    case SYNTAX.except: {
      const isExcluded = (each: Value): boolean =>
        each.kind === 'instance' && second.kind === 'string' && ancestorsOf(state, each.ref).has(second.value);
      // The last `$x` in `$x instanceof A ? … : $x`. Return copies: the originals also stand for unlisted classes of the declared type.
      return union(...alternatives(first).flatMap((each) => (isExcluded(each) ? [] : { ...each })));
    }
    case SYNTAX.namedClass:
      return resolveClassNames(state, frame, first);
    case SYNTAX.isTestEnvironment:
      return NOTHING; // certainly false
    case SYNTAX.throw:
      frame.nodes.push({ kind: 'exit', by: 'throw' });
      return UNKNOWN;
    default:
      return UNKNOWN;
  }
}

/** Evaluates `instanceof` to `THERE` (true), `NOTHING` (false) or unknown. A declared type may allow null and subclasses; an object whose `new` was seen has an exact class. */
function isInstanceOf(
  state: InterpreterState,
  value: Value,
  { name, isNullable }: { name: string; isNullable: boolean },
): Value {
  const answers = new Set(
    alternatives(value).map((each) => {
      if (each.kind !== 'instance' || each.isGuess) return UNKNOWN;
      if (ancestorsOf(state, each.ref).has(name)) return each.isExact === true || !isNullable ? THERE : UNKNOWN;
      // A library's class may extend anything but a class of the project.
      return each.isExact === true && isInProject(state, each.ref.file, name) ? NOTHING : UNKNOWN;
    }),
  );
  return answers.size === 1 ? ([...answers][0] as Value) : UNKNOWN;
}

function isInProject({ program }: InterpreterState, file: string, name: string): boolean {
  return program.exportOfModule(file, name, name)?.kind !== 'external';
}
