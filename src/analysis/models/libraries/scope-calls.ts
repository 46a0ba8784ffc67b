/** Evaluates and records calls of the runtime that outboxify generates. A "scope" is one call of `dualPublish`, `storeOnly` or `withOutbox`. */
import type { Protection } from '../../../core/outcome.js';
import { isWithin, type Span } from '../../../core/place.js';
import { findImpliedStage } from '../../../core/scope-names.js';
import type { Expression, FunctionFact } from '../../../ir/facts.js';
import { alternatives, union, UNKNOWN, type Value } from '../../domain/values.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState, ScopeFunction } from '../../interpreter/state.js';
import { spanKey, spanOf } from '../../symbols/keys.js';
import { isScopeDecorator } from '../../symbols/scope-decorator.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { moduleFrame } from '../../interpreter/modules.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { enclosingLoopSpan } from './scope-rounds.js';

/** A call that opens a scope, a method with its decorator, or the `store` of an outbox event. */
export interface ScopeCall {
  readonly span: Span;
  readonly line: number;
  /** The migration stage, such as `dual-publish`. Null if it is computed. */
  readonly stage: string | null;
  readonly events: readonly { readonly type: string | null; readonly transport: string | null }[];
  /** True if the callback returns the name of a `return`, `break` or `continue` to execute after the scope. */
  readonly handsOverExit: boolean;
  /** Set only for a scope of one write: the `protection` option, or else `all-writes`. */
  readonly protection?: Protection | undefined;
  /** Set if that option states one for each type. `protection` is then `gap`. */
  readonly protectionByType?: ReadonlyMap<string, Protection> | undefined;
  /** For a scope in a loop: the span of the calls in one iteration. */
  readonly round?: Span | undefined;
}

/** The calls seen so far, keyed by span. */
export interface ScopeCalls {
  readonly scopes: Map<string, ScopeCall>;
  /** Calls of `withInbox`. */
  readonly inboxes: Map<string, Span>;
  /** Calls of `skipDuplicates`. */
  readonly claims: Map<string, Span>;
  /** Calls of `withOutbox` and `withInbox` that may have `keep: true`. */
  readonly keeping: Map<string, Span>;
  /** Calls of `commitSoFar`. */
  readonly commits: Map<string, Span>;
  readonly enlisted: Map<string, Span>;
  /** Calls of `capture` and `captureCall`. */
  readonly captured: Map<string, Span>;
  /** The `captureCall` whose block is running, with the expressions in its `args`. */
  activeCapture: { readonly span: Span; readonly args: readonly Expression[] } | null;
}

export const scopeCallsOf = modelState<ScopeCalls>(() => ({
  scopes: new Map(),
  inboxes: new Map(),
  claims: new Map(),
  keeping: new Map(),
  commits: new Map(),
  enlisted: new Map(),
  captured: new Map(),
  activeCapture: null,
}));

/** Records a call of the runtime, runs its callback in place, and returns its result. Functions that only wrap a value return that value. */
export function callScopeFunction(state: InterpreterState, frame: Frame, kind: ScopeFunction, call: Call): Value {
  const span = spanOf(frame.file, call.fact);
  const { scopes, keeping, commits, enlisted, captured } = scopeCallsOf(state);
  const [first = UNKNOWN, second = UNKNOWN, third = UNKNOWN] = call.args;
  const run = (callback: Value, values: readonly Value[]): Value =>
    union(
      ...alternatives(callback).map((fn) =>
        fn.kind === 'function' ? runInPlace(state, frame, fn, call, values) : UNKNOWN,
      ),
    );
  if ((kind === 'with-outbox' || kind === 'with-inbox') && mayKeep(first)) keeping.set(spanKey(span), span);
  switch (kind) {
    case 'commit-so-far':
      // Its options are for scopes of one write.
      if (call.fact.args.length === 0) commits.set(spanKey(span), span);
      return UNKNOWN;
    case 'dual-publish':
    case 'outbox-only':
    case 'with-outbox': {
      const stage = kind === 'with-outbox' ? null : kind;
      const scope = {
        span,
        round: enclosingLoopSpan(state.program.facts(frame.file), span),
        line: call.fact.line,
        events: eventsOf(stage === null ? fieldOf(first, 'events') : first),
        ...readOptions(stage, call.fact.args[0], stage === null ? first : second),
      };
      // Insert before the callback runs, so that an outer scope precedes nested ones in the map.
      scopes.set(spanKey(span), scopes.get(spanKey(span)) ?? { ...scope, handsOverExit: false });
      const result = run(call.args.at(-1) ?? UNKNOWN, []);
      const handsOverExit = scopes.get(spanKey(span))?.handsOverExit === true || namesExit(result);
      scopes.set(spanKey(span), { ...scope, handsOverExit });
      return result;
    }
    case 'with-inbox':
      scopeCallsOf(state).inboxes.set(spanKey(span), span);
      return run(second, []);
    case 'claim':
      scopeCallsOf(state).claims.set(spanKey(span), span);
      return run(call.args.at(-1) ?? UNKNOWN, []);
    case 'enlist':
      enlisted.set(spanKey(span), span);
      return first;
    case 'capture':
      captured.set(spanKey(span), span);
      return second;
    case 'capture-call': {
      captured.set(spanKey(span), span);
      const outer = scopeCallsOf(state).activeCapture;
      scopeCallsOf(state).activeCapture = { span, args: argumentExpressions(call) };
      const value = run(third, itemsOf(fieldOf(second, 'args')));
      scopeCallsOf(state).activeCapture = outer;
      return value;
    }
    case 'join-pool':
    case 'note-send':
    case 'wait-for':
      return first;
    case 'send-as':
      return run(second, []);
    case 'after-commit':
    case 'harmless':
      return run(first, []);
  }
}

/** Records the scope of a method with a decorator such as `@DualPublish`. */
export function noteDecoratedScope(state: InterpreterState, { file, home }: Frame, fact: FunctionFact): void {
  const decorator = fact.decorators.find(isScopeDecorator);
  if (decorator?.args[0] === undefined) return;
  const symbol = state.program.lookup(file, decorator.name);
  if (symbol?.kind !== 'function' || !state.isScopeRuntime(symbol.file)) return;
  const stage = findImpliedStage(decorator.name);
  const [first = UNKNOWN, second = UNKNOWN] = decorator.args.map((each) =>
    evaluate(state, moduleFrame(state, file), each),
  );
  const options = stage === null ? first : second;
  const value = stage === null ? fieldOf(first, 'events') : first;
  const events = value.kind === 'function' ? eventsOf(summarizeFunction(state, { value, args: [], home }).value) : [];
  const span = { file, start: decorator.start, end: fact.end };
  const { scopes, keeping } = scopeCallsOf(state);
  scopes.set(spanKey(span), {
    span,
    line: decorator.line,
    events,
    handsOverExit: false,
    ...readOptions(stage, decorator.args[0], options),
  });
  if (mayKeep(options)) keeping.set(spanKey(span), span);
}

export function eventsOf(routes: Value): ScopeCall['events'] {
  return (routes.kind === 'object' ? [routes] : itemsOf(routes)).map((route) => ({
    type: textOf(fieldOf(route, 'type')),
    transport: textOf(fieldOf(route, 'transport')),
  }));
}

function namesExit(result: Value): boolean {
  return alternatives(result)
    .flatMap((each) => [each, ...alternatives(fieldOf(each, 'exit'))])
    .some((each) => /^(?:return|break|continue)/.test(textOf(each) ?? ''));
}

/** Returns the source expressions in the `args` option of a `captureCall`. */
function argumentExpressions({
  fact: {
    args: [, described],
  },
}: Call): readonly Expression[] {
  const list =
    described?.kind === 'object' ? described.properties.find(({ name }) => name === 'args')?.value : undefined;
  return list?.kind === 'array' ? list.items : [];
}

/** Reads `channel.publish(...args)` in the block of a `captureCall` as if the expressions of its `args` stood there. */
export function withCapturedArguments(
  state: InterpreterState,
  file: string,
  call: Pick<Call, 'fact' | 'args'>,
): Pick<Call, 'fact' | 'args'> {
  const { activeCapture } = scopeCallsOf(state);
  const { fact } = call;
  if (
    activeCapture === null ||
    activeCapture.args.length !== fact.args.length ||
    !isWithin(spanOf(file, fact), activeCapture.span)
  )
    return call;
  const isForwarded = fact.args.every((arg) => arg.kind === 'spread' && arg.of.kind === 'name');
  return isForwarded ? { ...call, fact: { ...fact, args: activeCapture.args } } : call;
}

/** The interpreter does not evaluate booleans, so `quiet` is read from the source of the first argument. */
function readOptions(
  impliedStage: string | null,
  source: Expression | undefined,
  options: Value,
): Pick<ScopeCall, 'stage' | 'protection' | 'protectionByType'> {
  const quiet = source?.kind === 'object' ? source.properties.find(({ name }) => name === 'quiet')?.value : undefined;
  const isDefault = impliedStage !== null || (quiet?.kind === 'boolean' && quiet.value);
  return {
    stage: impliedStage ?? textOf(fieldOf(options, 'stage')),
    protection: isDefault ? protectionOf(options) : undefined,
    protectionByType: protectionByTypeOf(options),
  };
}

export function protectionOf(options: Value): Protection {
  const stated = textOf(fieldOf(options, 'protection'));
  if (protectionByTypeOf(options) !== undefined) return 'gap';
  return stated === 'gap' || stated === 'conditional' || stated === 'last-write' ? stated : 'all-writes';
}

function protectionByTypeOf(options: Value): ScopeCall['protectionByType'] {
  const stated = fieldOf(options, 'protection');
  if (stated.kind !== 'object') return undefined;
  const toProtection = (text: string | null): Protection =>
    text === 'all-writes' || text === 'last-write' || text === 'conditional' ? text : 'gap';
  return new Map([...stated.fields].map(([type, value]) => [type, toProtection(textOf(value))]));
}

function mayKeep(options: Value): boolean {
  const keep = options.kind === 'object' ? options.fields.get('keep') : undefined;
  return keep !== undefined && !(keep.kind === 'boolean' && !keep.value);
}

function fieldOf(value: Value, name: string): Value {
  return value.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
}

function itemsOf(value: Value): readonly Value[] {
  return value.kind === 'array' ? value.items : [];
}

function textOf(value: Value): string | null {
  return value.kind === 'string' ? value.value : null;
}
