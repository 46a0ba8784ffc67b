import type { Expression } from '../../ir/facts.js';
import {
  allAlternatives,
  alternatives,
  OF_THE_LANGUAGE,
  union,
  UNKNOWN,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { hasSeveralAllocationSites, siteKey } from './allocation-sites.js';
import { handOver } from './closures.js';
import { constructorReturnValue, newInstance, pushConstruction } from './constructions.js';
import { evaluate } from './evaluate.js';
import { copiesInexactReceiver, resolveCreatedClass } from './late-binding.js';
import { withConstructorHandles } from './own-handles.js';
import type { Frame, InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';
import { tableArgument } from './table-arguments.js';
import { holdsHandle } from './transaction-handles.js';
import { withNewTypeArgs } from './type-arguments.js';

/** Evaluates a `new` expression: of a project class, of a plain function, or, through the models, of a built-in or library class. */
export function newValue(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'new' }>): Value {
  const callee = resolveCreatedClass(state, frame, e);
  const args = e.args.map((arg) => evaluate(state, frame, arg));
  const builtIn = state.model.construction(state, frame, { kind: 'built-in', expression: e, callee, args });
  if (builtIn !== null) return builtIn;
  const isGlobal = e.callee.kind === 'name' && state.program.lookup(frame.file, e.callee.name) === null;
  handOver(state, args); // the new object may call closures among them at any time
  return union(
    ...alternatives(callee).map((value): Value => {
      if (value.kind === 'class') {
        const made = withNewTypeArgs(
          state,
          frame.file,
          constructInstance(state, withAllocationSite(state, value.ref, siteKey(frame.file, e), args), args),
          e.typeArgs,
        );
        pushConstruction(state, frame, { ref: value.ref, self: made, args }, e);
        if (!state.isJavaScript && copiesInexactReceiver(frame, e, value.ref)) return frame.self;
        return constructorReturnValue(state, frame, { ref: value.ref, self: made, args }) ?? made;
      }
      if (value.kind === 'function') return constructFunction(state, frame, value, { e, args });
      const made = state.model.construction(state, frame, { kind: 'library', expression: e, callee: value, args });
      return made ?? (isGlobal && value.kind === 'unknown' ? OF_THE_LANGUAGE : UNKNOWN); // unknown, but built in: `new Date()`
    }),
  );
}

/** Adds the allocation site to a class that is constructed in several places with functions as arguments. */
function withAllocationSite(state: InterpreterState, ref: ClassRef, madeAt: string, args: readonly Value[]): ClassRef {
  const isFunction = ({ kind }: Value): boolean => kind === 'function';
  return args.some((arg) => isFunction(arg) || (arg.kind === 'object' && [...arg.fields.values()].some(isFunction))) &&
    hasSeveralAllocationSites(state.program, ref)
    ? { ...ref, madeAt }
    : ref;
}

/** Evaluates `new` on a plain function. The result is what it returns, or else `this`. */
function constructFunction(
  state: InterpreterState,
  frame: Frame,
  fn: FunctionValue,
  { e, args }: { readonly e: Extract<Expression, { kind: 'new' }>; readonly args: readonly Value[] },
): Value {
  const created: Value = { kind: 'object', fields: new Map(), id: `new:${frame.file}:${e.start}` };
  const { value } = summarizeFunction(state, { value: { ...fn, self: created }, args, home: frame.home });
  state.called.add(functionKey(fn.file, fn.id));
  handOver(state, [created]);
  return value.kind === 'unknown' || value.kind === 'undefined' ? created : value;
}

/** Returns a new instance that remembers the table name, functions and transaction handle passed to its constructor. */
function constructInstance(state: InterpreterState, ref: ClassRef, args: readonly Value[]): Value {
  const handle = args
    .flatMap(alternatives)
    .find((arg) => (arg.kind === 'external' || arg.kind === 'instance') && arg.transaction.kind !== 'none');
  const instance = newInstance(state, ref);
  const refined = state.model.instance(state, instance) ?? instance;
  const table = tableArgument(state, ref, args);
  const withTable = table === null ? refined : { ...refined, table };
  const functions = allAlternatives(args).flatMap((arg) =>
    arg.kind === 'function' ? functionKey(arg.file, arg.id) : [],
  );
  const withFunctions = functions.length > 0 ? { ...withTable, functions } : withTable;
  const made = args.some((arg) => holdsHandle(state, arg))
    ? withConstructorHandles(state, withFunctions, args)
    : withFunctions;
  return handle !== undefined && 'transaction' in handle ? { ...made, transaction: handle.transaction } : made;
}
