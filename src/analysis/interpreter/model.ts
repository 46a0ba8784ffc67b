import type { Entry, FunctionRef } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { CallFact, DecoratorFact, Expression, FunctionFact, Range, TypeFact } from '../../ir/facts.js';
import type { Node } from '../domain/effects.js';
import {
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Options,
  type InstanceValue,
  type Value,
} from '../domain/values.js';
import type { ClassRef } from '../symbols/program.js';
import type { Call } from './calls.js';
import type { WrittenQuery } from './queries.js';
import type { Frame, InterpreterState, SpecialFunction } from './state.js';
import { typeValue } from './typing.js';

/**
 * A plug-in that models code outside the project: the language's built-ins, an ORM, a bus, a container. The interpreter
 * asks all models in order. A hook that returns a value returns null to leave the question to the next model.
 */
export interface Model {
  /** Runs once, before any code is interpreted. */
  readonly setup?: (state: InterpreterState) => void;
  /** Evaluates a call that is recognised by its syntax, before its arguments are evaluated: `require('./orders')`. */
  readonly specialForm?: (state: InterpreterState, frame: Frame, fact: CallFact) => Value | null;
  /** Replaces the evaluated arguments of a call. */
  readonly arguments?: (state: InterpreterState, frame: Frame, call: Arguments) => Arguments | null;
  /** Adds the effects of a call to the frame, and returns its result. */
  readonly call?: (state: InterpreterState, frame: Frame, target: CallTarget, call: Call) => Value | null;
  /** Runs before a function of the project is entered. Returns true if calling it counts as a publish. */
  readonly enter?: (state: InterpreterState, frame: Frame, fn: FunctionValue, call: Call) => true | null;
  /** Returns the results of the callee's `if` conditions that this call determines, keyed by `testKey`. */
  readonly decideTests?: (state: InterpreterState, frame: Frame, fn: FunctionValue, call: Call) => Options | null;
  /** Replaces the arguments of a function of the project with less precise ones, so that more calls share a summary. */
  readonly widen?: (state: InterpreterState, args: readonly Value[]) => readonly Value[] | null;
  /** Runs after the body of a function, and may replace the frame's effects. */
  readonly finish?: (state: InterpreterState, frame: Frame, fact: FunctionFact) => void;
  /** Reads a member of a library's object, before its adapter is consulted. */
  readonly member?: (state: InterpreterState, frame: Frame, object: ExternalValue, name: string) => Value | null;
  /** Reads a member of a library's object that its adapter does not describe. */
  readonly unknownMember?: (state: InterpreterState, frame: Frame, object: ExternalValue, name: string) => Value | null;
  /** Sees an assignment to a member of a library's object. */
  readonly assignment?: (state: InterpreterState, frame: Frame, assignment: Assignment) => void;
  /** Evaluates `new` for a class that is not in the project. */
  readonly construction?: (state: InterpreterState, frame: Frame, construction: Construction) => Value | null;
  /** Refines a new instance of a class of the project. */
  readonly instance?: (state: InterpreterState, instance: InstanceValue) => InstanceValue | null;
  /** Sees an object literal after its fields are evaluated. */
  readonly objectLiteral?: (
    state: InterpreterState,
    frame: Frame,
    literal: Expression,
    object: Extract<Value, { kind: 'object' }>,
  ) => void;
  /** Sees the items that a loop iterates over. */
  readonly loop?: (state: InterpreterState, frame: Frame, items: Value) => void;
  /** Returns the result of awaiting an operand. */
  readonly await?: (state: InterpreterState, frame: Frame, operand: Expression, value: Value) => Value | null;
  /** Returns what a container provides to code in a file. */
  readonly inject?: (state: InterpreterState, file: string, request: InjectionRequest) => Value | null;
  /** Returns the arguments with which a container calls a function or constructor. */
  readonly injectArguments?: (state: InterpreterState, file: string, fact: FunctionFact) => readonly Value[] | null;
  /** Returns how a framework calls a function whose effects are `nodes`. */
  readonly entry?: (state: InterpreterState, fn: FunctionValue, nodes: readonly Node[]) => FrameworkEntry | null;
  /** Returns a phrase for a message, saying who may call the function besides its known callers. */
  readonly outsideCaller?: (state: InterpreterState, fn: FunctionRef) => string | null;
  /** Returns true if a framework calls a function when a request has ended. */
  readonly runsAtEnd?: (state: InterpreterState, fn: FunctionValue) => true | null;
  /** Returns every message dispatch seen, whatever its outcome, since the scan must account for each. */
  readonly dispatches?: (state: InterpreterState) => readonly SeenDispatch[] | null;
  /** Runs once, after every function was interpreted. */
  readonly conclude?: (state: InterpreterState) => void;
  /** Returns the classes of the objects that a call passes, where a bus's own client only sees bytes. */
  readonly passedClasses?: (state: InterpreterState, call: Span) => readonly string[] | null;
}

/** How a framework calls a function that is an entry point. */
export interface FrameworkEntry {
  readonly entry: Entry;
  /** The function's effects, with what the framework does around them. */
  readonly nodes: readonly Node[];
  /** The framework flushes the unit of work after it. */
  readonly isFlushed?: boolean;
  /** The function is an entry point even if the project calls it too. */
  readonly isAlways: boolean;
}

export interface SeenDispatch {
  readonly span: Span;
  readonly line: number;
  readonly bus: string;
  /** `handled`: always handled in-process. `untyped`: the message's class is unknown. `not-run`: never evaluated as a dispatch. */
  readonly outcome: 'sent' | 'handled' | 'untyped' | 'not-run';
}

type Arguments = Pick<Call, 'fact' | 'args'>;

export type CallTarget =
  /** A method of a library's object. */
  | { readonly kind: 'method'; readonly receiver: ExternalValue }
  /** A function that a package exports. */
  | { readonly kind: 'export'; readonly module: string; readonly name: string }
  /** A method that continues a query builder's write. */
  | { readonly kind: 'query'; readonly query: WrittenQuery }
  /** `super(…)` in a class that may extend a library's. */
  | { readonly kind: 'super' }
  /** Generated outbox code, or a wrapper that the configuration names. */
  | { readonly kind: 'special'; readonly special: SpecialFunction }
  /** A built-in, or a callee that could not be resolved. `object` is the receiver, or else the callee. */
  | { readonly kind: 'unknown'; readonly object: Value };

export interface Assignment {
  readonly object: ExternalValue;
  readonly name: string;
  readonly value: Value;
  readonly at: Range;
}

export interface Construction {
  readonly expression: Extract<Expression, { kind: 'new' }>;
  readonly callee: Value;
  readonly args: readonly Value[];
  /** `built-in` is asked first, before the arguments escape. `library` is asked for each value that the callee may have. */
  readonly kind: 'built-in' | 'library';
}

export type InjectionRequest =
  /** A parameter or field, by its type and decorators. */
  | {
      readonly kind: 'declaration';
      readonly type: TypeFact | null;
      readonly decorators: readonly DecoratorFact[];
      readonly evaluate: (file: string, expression: Expression) => Value;
    }
  /** A token that a package exports, such as Nest's `APP_INTERCEPTOR`. */
  | { readonly kind: 'token'; readonly token: string }
  /** A class used as the key of a service, as in Effect: `yield* Orders`. */
  | { readonly kind: 'tag'; readonly ref: ClassRef };

/** Returns one model that asks each of these in order, until one returns a value. */
export function combineModels(models: readonly Model[]): Required<Model> {
  const ask = <Args extends readonly unknown[], Result>(
    hookOf: (model: Model) => ((...args: Args) => Result) | undefined,
  ): ((...args: Args) => Result | null) => {
    const hooks = models.flatMap((model) => hookOf(model) ?? []);
    const [only] = hooks;
    if (only !== undefined && hooks.length === 1) return only;
    return (...args) => {
      for (const hook of hooks) {
        const result = hook(...args);
        if (result !== null && result !== undefined) return result;
      }
      return null;
    };
  };
  return {
    setup: ask(({ setup }) => setup),
    specialForm: ask(({ specialForm }) => specialForm),
    arguments: ask((model) => model.arguments),
    call: ask(({ call }) => call),
    enter: ask(({ enter }) => enter),
    decideTests: ask(({ decideTests }) => decideTests),
    widen: ask(({ widen }) => widen),
    finish: ask(({ finish }) => finish),
    member: ask(({ member }) => member),
    unknownMember: ask(({ unknownMember }) => unknownMember),
    assignment: ask(({ assignment }) => assignment),
    construction: ask(({ construction }) => construction),
    instance: ask(({ instance }) => instance),
    objectLiteral: ask(({ objectLiteral }) => objectLiteral),
    loop: ask(({ loop }) => loop),
    await: ask((model) => model.await),
    inject: ask(({ inject }) => inject),
    injectArguments: ask(({ injectArguments }) => injectArguments),
    entry: ask(({ entry }) => entry),
    outsideCaller: ask(({ outsideCaller }) => outsideCaller),
    runsAtEnd: ask(({ runsAtEnd }) => runsAtEnd),
    dispatches: ask(({ dispatches }) => dispatches),
    conclude: ask(({ conclude }) => conclude),
    passedClasses: ask(({ passedClasses }) => passedClasses),
  };
}

/** Passes a call to the models. Its result is unknown if none of them takes it. */
export function callModel(state: InterpreterState, frame: Frame, target: CallTarget, call: Call): Value {
  return state.model.call(state, frame, target, call) ?? UNKNOWN;
}

/** Returns what a container injects into a parameter or field, or else a value of its declared type. */
export function injectedInto(
  state: InterpreterState,
  file: string,
  { type, decorators }: { readonly type: TypeFact | null; readonly decorators: readonly DecoratorFact[] },
  evaluate: (file: string, expression: Expression) => Value,
): Value {
  return (
    state.model.inject(state, file, { kind: 'declaration', type, decorators, evaluate }) ?? typeValue(state, file, type)
  );
}
