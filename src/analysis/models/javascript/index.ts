import type { CallFact, Expression } from '../../../ir/facts.js';
import { isUnread, unreadModule } from '../../../ir/modules.js';
import { dotted } from '../../../ir/visit.js';
import { alternatives, mayVary, union, type Value } from '../../domain/values.js';
import { evaluateCall } from '../../interpreter/calls.js';
import { handOver } from '../../interpreter/closures.js';
import { itemsOf } from '../../interpreter/collections.js';
import { definitionOf } from '../../interpreter/definitions.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { modulesByName, specifiersLike, withSimilarModules } from '../../interpreter/folders.js';
import { mapOf } from '../../interpreter/maps.js';
import type { Construction, Model } from '../../interpreter/model.js';
import { valueOfSymbol } from '../../interpreter/modules.js';
import { newPromise } from '../../interpreter/promises.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { MAPS, typeValue } from '../../interpreter/typing.js';
import { declarationOf } from '../../symbols/declarations.js';
import { callUnknown } from './calls.js';
import { proxyOf } from './reflection.js';
import { awaitThenables } from './thenables.js';

/** JavaScript's built-ins. It also takes every call that could not be resolved, and runs its callbacks. */
export const javascriptModel: Model = {
  specialForm(state, frame, fact) {
    const direct = asMethodCall(state, frame, fact);
    if (direct !== null) return evaluateCall(state, frame, direct);
    const modules = loadedModules(state, frame, fact);
    if (modules.length === 0) return unknownModule(state, frame, fact);
    return union(...modules.map((module) => valueOfSymbol(state, state.program.moduleOrUnread(frame.file, module))));
  },
  call: (state, frame, target, call) =>
    target.kind === 'unknown' ? callUnknown(state, frame, target.object, call) : null,
  construction: newBuiltIn,
  await: (state, frame, operand, value) => awaitThenables(state, frame, { operand, value }),
};

/** Evaluates `new` for `Promise`, `Map`, `Set` and `Proxy`, and for a class of a module that could not be read. Otherwise null. */
function newBuiltIn(
  state: InterpreterState,
  frame: Frame,
  { kind, expression, callee, args }: Construction,
): Value | null {
  if (callee.kind === 'unknown' && isUnread(callee.foreign ?? '')) return callee;
  if (kind !== 'built-in' || expression.callee.kind !== 'name') return null;
  const { name } = expression.callee;
  // Bluebird is often imported under this name.
  if (name === 'Promise' && (callee.kind === 'unknown' || callee.kind === 'symbol'))
    return newPromise(state, frame, expression, args);
  if (state.program.lookup(frame.file, name) !== null) return null;
  if (MAPS.has(name)) return newMap(state, frame, expression);
  if (name === 'Set')
    return args[0]?.kind === 'array' || args[0]?.kind === 'map' ? itemsOf(args[0]) : { kind: 'array', items: [] };
  return name === 'Proxy' ? proxyOf(state, frame, args) : null;
}

/** Returns a map that holds the values of its initial pairs and of its type argument. */
function newMap(
  state: InterpreterState,
  frame: Frame,
  { args: [pairs], typeArgs }: Extract<Expression, { kind: 'new' }>,
): Value {
  const values = typeArgs.slice(1).map((type) => typeValue(state, frame.file, type));
  collect(frame, () => {
    for (const pair of pairs?.kind === 'array' ? pairs.items : [])
      if (pair.kind === 'array' && pair.items[1] !== undefined) values.push(evaluate(state, frame, pair.items[1]));
  });
  handOver(state, values);
  return mapOf(values);
}

/** Returns the specifiers that a `require` or `import()` may load, also through a template whose parts are known. */
function loadedModules(
  state: InterpreterState,
  frame: Frame,
  { callee, args: [specifier] }: CallFact,
): readonly string[] {
  if (callee.kind !== 'name' || (callee.name !== 'require' && callee.name !== 'import')) return [];
  if (specifier?.kind === 'string') return [specifier.value];
  if (specifier?.kind !== 'template') return [];
  const parts = specifier.parts.map((part) => alternatives(evaluate(state, frame, part)));
  const texts = parts.map((part) => part.flatMap((each) => (each.kind === 'string' ? each.value : [])));
  if (texts.some((each) => each.length === 0)) return specifiersLike(state, frame.file, specifier.text);
  const specifiers = texts.reduce(
    (beginnings, endings) => beginnings.flatMap((beginning) => endings.map((ending) => beginning + ending)),
    [''],
  );
  return parts.some((part) => part.some(mayVary)) ? withSimilarModules(state, frame.file, specifiers) : specifiers;
}

/** Returns an unknown module for a specifier computed at run time. A call into it may write. */
function unknownModule(state: InterpreterState, frame: Frame, fact: CallFact): Value | null {
  const {
    callee,
    args: [specifier],
  } = fact;
  if (callee.kind !== 'name' || (callee.name !== 'require' && callee.name !== 'import')) return null;
  if (specifier === undefined || modulesByName(state, frame.file, fact) !== null) return null;
  const foreign = unreadModule(specifier.kind === 'template' ? specifier.text : `\${${dotted(specifier) ?? ''}}`);
  if (foreign === null) return null;
  evaluate(state, frame, specifier);
  return { kind: 'unknown', foreign };
}

/** Returns `list.slice(1)` for `Array.prototype.slice.call(list, 1)` or `[].slice.call(list, 1)`, and otherwise null. */
function asMethodCall({ program }: InterpreterState, { file, scope }: Frame, fact: CallFact): CallFact | null {
  const { callee } = fact;
  const [object, ...args] = fact.args;
  if (callee.kind !== 'member' || callee.name !== 'call' || object === undefined) return null;
  // `var slice = Array.prototype.slice`
  const method =
    callee.object.kind === 'name'
      ? (definitionOf(scope, callee.object.name) ?? declarationOf(program.facts(file), callee.object.name)?.value)
      : callee.object;
  if (method?.kind !== 'member' || (method.object.kind !== 'array' && dotted(method.object) !== 'Array.prototype'))
    return null;
  return { ...fact, callee: { ...callee, object, name: method.name }, args };
}
