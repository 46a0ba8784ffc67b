// Finds a handler's interceptors: Nest's `@UseInterceptors(Audit)` makes the framework call `Audit.intercept(context, next)` instead.
import type { InterceptorMatcher } from '../../adapters/wiring.js';
import type { DecoratorFact, FunctionFact } from '../../ir/facts.js';
import { visitExpression, visitSteps } from '../../ir/visit.js';
import { alternatives, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { symbolKey } from '../symbols/program.js';
import { decoratorsIn } from './composed-decorators.js';
import { instanceOf } from './instances.js';
import { methodOf } from './members.js';
import type { InterpreterState } from './state.js';

/** A method of the project that a framework calls in place of a handler. */
interface Interceptor {
  readonly value: FunctionValue;
  readonly matcher: InterceptorMatcher;
}

/** RxJS operators and observer keys whose callback receives an error: `catchError((error) => …)`, `tap({ error: (error) => … })`. */
const ERRORS = /^(?:catchError|error|retryWhen)$/;

/** True if an interceptor uses the handler's result: `map((order) => …)`, `const order = await lastValueFrom(next.handle())`. */
export function takesResult({ program }: InterpreterState, { file, id }: FunctionValue, next: string): boolean {
  const { functions } = program.facts(file);
  const inside = functions.filter((fact) => isNestedIn(functions, fact, id));
  const errorCallbacks = new Set<number>();
  let isWaitedFor = false;
  for (const { body } of inside) {
    visitSteps(body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'name' && ERRORS.test(e.callee.name))
        for (const arg of e.args) if (arg.kind === 'function') errorCallbacks.add(arg.id);
      if (e.kind === 'object')
        for (const { name, value } of e.properties)
          if (name !== null && ERRORS.test(name) && value.kind === 'function') errorCallbacks.add(value.id);
      if (e.kind === 'await')
        visitExpression(e.of, (part) => {
          isWaitedFor ||= part.kind === 'member' && part.name === next;
        });
    });
  }
  return (
    isWaitedFor || inside.some((fact) => fact.id !== id && fact.parameters.length > 0 && !errorCallbacks.has(fact.id))
  );
}

/** True if `fact` is the function `id` or is nested in it. */
function isNestedIn(functions: readonly FunctionFact[], fact: FunctionFact, id: number): boolean {
  return fact.id === id || (fact.parent !== null && isNestedIn(functions, functions[fact.parent] as FunctionFact, id));
}

/** Returns a handler's interceptors, innermost first: the method's, the class's, then the global ones. */
export function interceptorsOf(state: InterpreterState, file: string, fact: FunctionFact): readonly Interceptor[] {
  if (state.catalog.interceptors.length === 0) return [];
  const ofClass = fact.classId === null ? [] : state.program.classFact({ file, id: fact.classId }).decorators;
  const named = [fact.decorators, ofClass].flatMap((decorators) =>
    decorators.flatMap((decorator) => interceptorsListedBy(state, file, decorator)).toReversed(),
  );
  return isHandler(state, file, fact)
    ? [
        ...named,
        ...state.catalog.interceptors.flatMap((matcher) =>
          alternatives(state.model.inject(state, file, { kind: 'token', token: matcher.token }) ?? UNKNOWN).flatMap(
            (value) => methodIn(state, value, matcher),
          ),
        ),
      ]
    : named;
}

function isHandler(state: InterpreterState, file: string, { decorators }: FunctionFact): boolean {
  return decorators.some(({ name }) => {
    const symbol = state.program.lookup(file, name);
    return symbol?.kind === 'external' && state.catalog.entry(symbolKey(symbol)) !== undefined;
  });
}

/** Returns the interceptors that one decorator lists. */
function interceptorsListedBy(state: InterpreterState, file: string, decorator: DecoratorFact): readonly Interceptor[] {
  return decoratorsIn(state, file, decorator).flatMap(({ name, args }) => {
    const matcher = state.catalog.interceptor(name);
    return matcher === undefined ? [] : args.flatMap(alternatives).flatMap((value) => methodIn(state, value, matcher));
  });
}

/** Returns the intercepting method of a class or instance; empty if it has none. */
function methodIn(state: InterpreterState, value: Value, matcher: InterceptorMatcher): Interceptor[] {
  const self = value.kind === 'class' ? instanceOf(value.ref) : value;
  const method = self.kind === 'instance' ? methodOf(state, self.ref, matcher.method) : null;
  return method === null ? [] : [{ value: { kind: 'function', ...method, self, scope: null }, matcher }];
}
