// Resolves project decorators that are built from a library's: `const Audited = () => applyDecorators(UseInterceptors(Audit))`.
import { oncePerObject } from '../../core/memo.js';
import type { DecoratorFact, Expression, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { alternatives, externalOf, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { symbolKey } from '../symbols/program.js';
import { valueAt } from './allocation-sites.js';
import { markConstant } from './constants.js';
import { evaluate } from './evaluate.js';
import { memberValue } from './members.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import { homeOf, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';
import { isScopeDecorator } from '../symbols/scope-decorator.js';

/** A library decorator and its arguments. */
interface LibraryDecorator {
  readonly name: string;
  readonly args: readonly Value[];
}

const decoratorValues = oncePerObject<InterpreterState, Map<DecoratorFact, Value>>(() => new Map());

/** Evaluates a project decorator, calling it if it is a factory. Returns the decorator function, or a library's composed decorator. */
export function decoratorValueOf(state: InterpreterState, file: string, decorator: DecoratorFact): Value {
  let value = decoratorValues(state).get(decorator);
  if (value === undefined) {
    decoratorValues(state).set(decorator, UNKNOWN); // a cycle ends here
    decoratorValues(state).set(decorator, (value = evaluateDecorator(state, file, decorator)));
  }
  return value;
}

function evaluateDecorator(state: InterpreterState, file: string, decorator: DecoratorFact): Value {
  if (isScopeDecorator(decorator)) return UNKNOWN;
  const named = namedValue(state, file, decorator.name);
  const fn = alternatives(named).find((each): each is FunctionValue => each.kind === 'function');
  if (!decorator.isCalled || fn === undefined) return named;
  const frame = moduleFrame(state, file);
  const args = decorator.args.map((arg) => evaluate(state, frame, arg));
  return summarizeFunction(state, {
    value: fn,
    args,
    home: homeOf(state, fn.file, state.program.functionFact(fn.file, fn.id)),
  }).value;
}

/** Resolves a project name or static member, such as `Tx.required`. Unknown for a library's. */
function namedValue(state: InterpreterState, file: string, name: string): Value {
  const symbol = state.program.lookup(file, name);
  const dot = name.lastIndexOf('.');
  const owner = symbol === null && dot > 0 ? state.program.lookup(file, name.slice(0, dot)) : null;
  if (owner?.kind === 'class')
    return memberValue(state, moduleFrame(state, file), valueOfSymbol(state, owner), name.slice(dot + 1));
  return symbol === null || symbol.kind === 'external' ? UNKNOWN : valueOfSymbol(state, symbol);
}

/** Returns the library decorators that a decorator is or is composed of, with their arguments. */
export function decoratorsIn(
  state: InterpreterState,
  file: string,
  decorator: DecoratorFact,
): readonly LibraryDecorator[] {
  const symbol = state.program.lookup(file, decorator.name);
  if (symbol?.kind !== 'external') return libraryDecoratorsOf(state, decoratorValueOf(state, file, decorator));
  const name = symbolKey(symbol);
  if (!state.catalog.makesDecorator(name)) return [];
  const frame = moduleFrame(state, file);
  return libraryDecoratorsOf(
    state,
    externalOf(name, {
      extra: new Map(
        decorator.args.map((arg, index) => [
          String(index),
          markConstant(state, frame, arg, evaluate(state, frame, arg)),
        ]),
      ),
    }),
  );
}

/** Returns the library decorators in a decorator's value. A library decorator keeps its arguments in `extra`, under `'0'`, `'1'` and so on. */
function libraryDecoratorsOf(state: InterpreterState, value: Value): readonly LibraryDecorator[] {
  return alternatives(value).flatMap((each) => {
    if (each.kind === 'function') return appliedBy(state, each);
    if (each.kind !== 'external') return [];
    const name = `${each.module}:${each.type}`;
    const args = [...(each.extra?.values() ?? [])];
    if (state.catalog.isComposer(name)) return args.flatMap((arg) => libraryDecoratorsOf(state, arg));
    return state.catalog.makesDecorator(name) ? [{ name, args }] : [];
  });
}

const appliedIn = oncePerObject<InterpreterState, Map<FunctionFact, readonly LibraryDecorator[]>>(() => new Map());

/** Returns the library decorators that a project decorator applies: `(target, key, descriptor) => UseInterceptors(Audit)(target, key, descriptor)`. */
function appliedBy(state: InterpreterState, { file, id }: FunctionValue): readonly LibraryDecorator[] {
  const fact = state.program.functionFact(file, id);
  const found = appliedIn(state).get(fact);
  if (found !== undefined) return found;
  appliedIn(state).set(fact, []); // a cycle ends here
  const target = fact.parameters[0]?.binding;
  const callees: Expression[] = [];
  if (target?.kind === 'name')
    visitSteps(fact.body, (e) => {
      if (e.kind === 'call' && e.args[0]?.kind === 'name' && e.args[0].name === target.name) callees.push(e.callee);
    });
  const result = callees.flatMap((callee) => libraryDecoratorsOf(state, valueAt(state, file, fact, callee)));
  appliedIn(state).set(fact, result);
  return result;
}
