// Runs a method through the project's own decorators and interceptors, such as Nest's `intercept(context, next) { return next.handle(); }`.
// A `KeptList` is an array that outlives a call, such as `this.events`: a handler may fill it, and an interceptor publish the items.
import type { DecoratorFact, FunctionFact } from '../../ir/facts.js';
import { hasKind, kindsIn, type Node } from '../domain/effects.js';
import { valueKey } from '../domain/keys.js';
import { apart, isFilled, ownList, type KeptList } from '../domain/lists.js';
import {
  alternatives,
  externalOf,
  givenTo,
  OF_THE_LANGUAGE,
  UNKNOWN,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { decoratorValueOf } from './composed-decorators.js';
import { interceptorContextOf } from './decorator-metadata.js';
import { interceptorsOf, takesResult } from './interceptors.js';
import { homeOf, type InterpreterState, type Summary } from './state.js';
import { summarizeFunction, type Run } from './summaries.js';
import { isScopeDecorator } from '../symbols/scope-decorator.js';

/** Cache of the wrappers of each method, filled on demand. */
export type WrapperCache = Map<string, Wrappers | null>;

/** The project's decorators and interceptors that wrap a method. */
interface Wrappers {
  /** The function that decorators replace the method with; null if they do not. */
  readonly decorated: FunctionValue | null;
  /** Methods that a framework calls in place of the handler, innermost first. */
  readonly interceptors: readonly Interceptor[];
}

interface Interceptor {
  readonly value: FunctionValue;
  /** The interceptor's first argument: the framework's execution context. */
  readonly context: Value;
  /** The method of its second argument that calls the handler: `handle`. */
  readonly next: string;
  /** True if it ignores the handler's result. */
  readonly ignoresResult: boolean;
  /** The lists that it reads. It may publish what the handler added to them: `events.flush()`. */
  readonly listsRead: readonly KeptList[];
  /** True if it has no relevant effects when those lists are empty. */
  readonly isIdle: boolean;
}

/** A method with its receiver. */
interface Method {
  readonly value: FunctionValue;
  readonly fact: FunctionFact;
}

/** Returns the summary of a method with its wrappers, or null if it has no wrapper with relevant effects. */
export function runWrapped(state: InterpreterState, run: Run, fact: FunctionFact): Summary | null {
  if (
    !state.isJavaScript ||
    fact.decorators.every(isScopeDecorator) ||
    fact.classId === null ||
    run.value.isBare === true
  )
    return null;
  const key = `${functionKey(run.value.file, run.value.id)}(${valueKey(run.value.self)})`;
  let around = state.arounds.get(key);
  if (around === undefined) {
    state.arounds.set(key, null); // recursive calls run unwrapped
    state.arounds.set(key, (around = findWrappers(state, { value: run.value, fact })));
  }
  if (around === null) return null;
  const { decorated, interceptors } = around;
  if (run.isEntry === true && interceptors.length > 0) return runIntercepted(state, run, fact, around);
  return decorated === null
    ? null
    : summarizeFunction(state, { ...run, value: decorated, args: givenTo(decorated, run.args) });
}

/** Summarizes an entry point as the framework calls it: through its interceptors. */
function runIntercepted(
  state: InterpreterState,
  run: Run,
  fact: FunctionFact,
  { decorated, interceptors }: Wrappers,
): Summary {
  const handlerArgs = fact.parameters.map((_, index) => run.args[index] ?? UNKNOWN);
  // Nests the calls from the handler outwards. `isBare` keeps a method from being wrapped again; `preset` binds its arguments.
  let value: FunctionValue = { ...(decorated ?? run.value), isBare: true, preset: handlerArgs };
  let args: readonly Value[] = handlerArgs;
  const filledLists = listsFilledBy(
    state,
    { ...run, value: { ...value, preset: [] }, args: handlerArgs, isEntry: false },
    interceptors,
  );
  for (const { value: interceptor, context, next, ignoresResult, listsRead, isIdle } of interceptors) {
    const readsFilled = listsRead.some((list) => filledLists.has(list));
    if (isIdle && !readsFilled) continue;
    // Items that other handlers added do not count for this one.
    args = [context, nextOf({ ...value, isUnseen: !readsFilled && (ignoresResult || listsRead.some(isFilled)) }, next)];
    value = { ...interceptor, isBare: true, preset: args };
  }
  return summarizeFunction(state, { ...run, value: { ...value, preset: [] }, args, isEntry: false });
}

/** Returns the lists that the handler adds to and an interceptor reads. The interceptor then sees only this request's items. */
function listsFilledBy(
  state: InterpreterState,
  handler: Run,
  interceptors: readonly Interceptor[],
): ReadonlySet<KeptList> {
  const lists = new Set(interceptors.flatMap(({ listsRead }) => listsRead));
  if (lists.size === 0) return lists;
  const puts = apart(state.lists, () => summarizeFunction(state, handler).lists?.puts ?? []);
  const filled = new Set(puts.flatMap(({ list, values }) => (values.length > 0 && lists.has(list) ? [list] : [])));
  for (const list of filled) ownList(state.lists, list);
  return filled;
}

/** Builds an interceptor's `next` argument: `{ handle: value }`. */
function nextOf(value: Value, method: string): Value {
  return { kind: 'object', fields: new Map([[method, value]]), id: `next:${valueKey(value)}` };
}

/** Returns the decorators and interceptors of a method that may have relevant effects, or null if there are none. */
function findWrappers(state: InterpreterState, method: Method): Wrappers | null {
  const { value, fact } = method;
  const bare: FunctionValue = { ...value, isBare: true };
  let current = bare;
  for (const decorator of fact.decorators.toReversed()) {
    const applied = ownDecorator(state, value.file, decorator);
    if (applied === null || !wrapperHasEffects(state, method, applied)) continue;
    current = applyDecorator(state, method, applied, current) ?? current;
  }
  const interceptors = interceptorsOf(state, value.file, fact).flatMap(
    ({ value: interceptor, matcher }): Interceptor[] => {
      const home = homeOf(state, interceptor.file, state.program.functionFact(interceptor.file, interceptor.id));
      // Runs the interceptor around a handler that does nothing: `OF_THE_LANGUAGE` stands for a built-in without effects.
      const runEmpty = (gives: Value): Summary =>
        summarizeFunction(state, { value: interceptor, args: [gives, nextOf(OF_THE_LANGUAGE, matcher.next)], home });
      if (isEmptySummary(runEmpty(externalOf(matcher.gives)))) return []; // no effects, whatever the handler
      const gives = externalOf(matcher.gives, { extra: interceptorContextOf(state, value, fact, matcher) });
      const empty = runEmpty(gives);
      const one: Interceptor = {
        value: interceptor,
        context: gives,
        next: matcher.next,
        ignoresResult: !takesResult(state, interceptor, matcher.next),
        listsRead: [...(empty.lists?.reads.keys() ?? [])],
        isIdle: !hasRelevantEffects(empty.nodes),
      };
      return isEmptySummary(empty) ? [] : [one];
    },
  );
  return current === bare && interceptors.length === 0
    ? null
    : { decorated: current === bare ? null : current, interceptors };
}

/** Returns the project function that implements a decorator, or null. */
function ownDecorator(state: InterpreterState, file: string, decorator: DecoratorFact): FunctionValue | null {
  return alternatives(decoratorValueOf(state, file, decorator)).find((value) => value.kind === 'function') ?? null;
}

/** True if a decorator's wrapper writes, publishes or opens a transaction. Most only log, validate or measure. */
function wrapperHasEffects(state: InterpreterState, method: Method, applied: FunctionValue): boolean {
  const wrapped = applyDecorator(state, method, applied, OF_THE_LANGUAGE);
  if (wrapped === null) return false;
  const { nodes } = summarizeFunction(state, {
    value: wrapped,
    args: [],
    home: homeOf(state, method.value.file, method.fact),
    isEntry: true,
  });
  return hasRelevantEffects(nodes);
}

function isEmptySummary({ nodes, lists }: Summary): boolean {
  return lists === undefined && !hasRelevantEffects(nodes);
}

function hasRelevantEffects(nodes: readonly Node[]): boolean {
  const kinds = kindsIn(nodes);
  return (['write', 'publish', 'store', 'transaction', 'undo'] as const).some((kind) => hasKind(kinds, kind));
}

/** Applies a decorator to `current`. Returns the replacement method, from the decorator's result or from `descriptor.value`; null if none. */
function applyDecorator(
  state: InterpreterState,
  { value, fact }: Method,
  decorator: FunctionValue,
  current: Value,
): FunctionValue | null {
  const decoratorFact = state.program.functionFact(decorator.file, decorator.id);
  const home = homeOf(state, decorator.file, decoratorFact);
  const isStandard = decoratorFact.parameters.length === 2 && decoratorFact.parameters.every(({ rest }) => !rest); // legacy TypeScript decorators take three
  const id = `around:${functionKey(decorator.file, decorator.id)}:${functionKey(value.file, value.id)}(${valueKey(value.self)})${current.kind}`;
  const descriptor: Value = { kind: 'object', fields: new Map([['value', current]]), id };
  const args = isStandard
    ? [current, UNKNOWN]
    : [value.self, { kind: 'string', value: fact.name ?? '' } as const, descriptor];
  const { value: returned } = summarizeFunction(state, { value: decorator, args, home });
  const results = [
    ...alternatives(returned).map((each) => (each.kind === 'object' ? (each.fields.get('value') ?? UNKNOWN) : each)),
    ...(isStandard ? [] : [descriptor.fields.get('value') ?? UNKNOWN]),
  ];
  const found = results.flatMap(alternatives).find((each) => each.kind === 'function' && each !== current);
  return found?.kind === 'function'
    ? { ...found, self: state.program.functionFact(found.file, found.id).isArrow ? found.self : value.self }
    : null;
}
