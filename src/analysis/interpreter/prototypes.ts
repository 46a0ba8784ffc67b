// Works out `this` and bound arguments for functions that are not declared as methods.
import { dotted, visitExpression } from '../../ir/visit.js';
import type { FunctionValue, Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import type { ClassRef, Program } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

const indexes = new WeakMap<Program, ReadonlyMap<string, readonly ClassRef[]>>();

/** Returns the classes that use a plain function as a method: `Order.prototype.place = place`, or the field `place = wrap(async (request) => …)`. */
export function classesUsingAsMethod({ program }: InterpreterState, file: string, id: number): readonly ClassRef[] {
  return indexes.getOrInsertComputed(program, buildIndex).get(functionKey(file, id)) ?? [];
}

/** Maps each function's key to the classes that have it in an instance field. Prototype assignments count as fields. */
function buildIndex(program: Program): Map<string, ClassRef[]> {
  const index = new Map<string, ClassRef[]>();
  const classes = [...program.files.values()].flatMap(({ file, classes: own }) =>
    own.map(({ id, fields }) => ({ file, id, fields })),
  );
  for (const { file, id, fields } of classes)
    for (const { value, isStatic } of fields) {
      if (value === null || isStatic) continue;
      const add = (key: string): void => {
        index.set(key, [...(index.get(key) ?? []), { file, id }]);
      };
      const name = dotted(value);
      const symbol = name === null ? null : program.lookup(file, name);
      if (symbol?.kind === 'function') add(functionKey(symbol.file, symbol.id));
      visitExpression(value, (e) => {
        if (e.kind === 'function' && program.functionFact(file, e.id).isArrow) add(functionKey(file, e.id));
      });
    }
  return index;
}

/** Binds a function's `this` to the receiver, unless it is already bound. */
export function asMethod({ program }: InterpreterState, value: Value, self: Value): Value {
  if (value.kind !== 'function') return value;
  const { isArrow, classId, isOfObject } = program.functionFact(value.file, value.id);
  return isArrow || (classId !== null && !isOfObject) || value.self.kind === 'instance' || value.preset !== undefined
    ? value
    : withSelf(value, self);
}

function withSelf(value: FunctionValue, self: Value): FunctionValue {
  return { ...value, self };
}

/** Returns a function with its leading arguments bound. */
export function bound(fn: Extract<Value, { kind: 'function' | 'method' }>, preset: readonly Value[]): Value {
  if (preset.length === 0) return fn;
  return { ...fn, preset: [...(fn.preset ?? []), ...preset] };
}
