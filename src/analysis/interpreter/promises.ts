// Models `new Promise(…)`. A `resolver` value is the executor's `resolve`; its `given` collects the values that it is called with.
import { oncePerObject } from '../../core/memo.js';
import type { CallFact, Expression, FunctionFact } from '../../ir/facts.js';
import { allSteps, visitSteps } from '../../ir/visit.js';
import { hasKind, kindsOfCall, type Node } from '../domain/effects.js';
import { addItem, alternatives, union, UNKNOWN, type FunctionValue, type Scope, type Value } from '../domain/values.js';
import { runCallbacks } from './callbacks.js';
import type { Call } from './calls.js';
import type { Frame, InterpreterState } from './state.js';
import { collect } from './steps.js';
import { summarizeFunction } from './summaries.js';

type Resolver = Extract<Value, { kind: 'resolver' }>;

let resolversMade = 0;

/** Evaluates `new Promise((resolve) => …)`, or Bluebird's and the like, to its resolved value. The executor runs at once, in the caller's frame. */
export function newPromise(
  state: InterpreterState,
  frame: Frame,
  e: Extract<Expression, { kind: 'new' }>,
  args: readonly Value[],
): Value {
  const fact: CallFact = {
    ...e,
    kind: 'call',
    awaited: true,
    waited: true,
    discarded: false,
    kept: null,
    tagged: false,
  };
  return resolvedBy((resolver) => {
    const body = collect(frame, () =>
      runCallbacks(state, frame, { fact, args, receiver: null, method: null }, [resolver, UNKNOWN]),
    );
    frame.nodes.push(...untilResolved(body));
  });
}

/** Runs an executor with a new `resolve` function, and returns the values passed to `resolve`, or unknown if they are plain data. */
export function resolvedBy(execute: (resolver: Value) => void): Value {
  const resolver: Resolver = { kind: 'resolver', given: [], id: (resolversMade += 1) };
  execute(resolver);
  return resolver.given.some(isTracked) ? union(...resolver.given) : UNKNOWN;
}

/** True for a value that may have methods to call. Plain data is ignored, since the promise may resolve to other values too. */
function isTracked({ kind }: Value): boolean {
  return kind !== 'unknown' && kind !== 'undefined' && kind !== 'string' && kind !== 'template' && kind !== 'boolean';
}

/** Records the argument of a call such as `resolve(channel)`. */
export function resolve({ given }: Resolver, { args: [value] }: Call): void {
  for (const each of value === undefined ? [] : alternatives(value)) addItem(given, each);
}

/** Interprets listeners that resolve a promise, `client.on('ready', () => resolve(client))`, or set a module variable, `() => { connection = client; }`, to learn those values. Their effects happen later, and are not added here. */
export function resolveLater(state: InterpreterState, frame: Frame, { args }: Call): void {
  for (const value of args.flatMap(alternatives)) {
    if (value.kind !== 'function') continue;
    const { parameters } = state.program.functionFact(value.file, value.id);
    if (!seesResolver(value.scope) && !storesOutsideValue(state, value)) continue;
    summarizeFunction(state, { value, args: parameters.map(() => UNKNOWN), home: frame.home, isInline: true });
  }
}

/** Maximum depth of nested closures to search in a listener. */
const MAX_DEPTH = 4;

/** True if a listener or a nested closure assigns a module variable or field a value that does not come from the listener's parameters: `channel = connection.createChannel()`, or `connection.exchange('orders', (exchange) => { orders = exchange; })`. */
function storesOutsideValue({ program }: InterpreterState, { file, id, scope, self }: FunctionValue): boolean {
  const isCaptured = (name: string): boolean => {
    for (let at = scope; at !== null; at = at.parent) if (at.names.has(name)) return true;
    return false;
  };
  const listenerParameters = namesOf(program.functionFact(file, id).parameters);
  const stores = (fact: FunctionFact, around: ReadonlySet<string>, depth: number): boolean => {
    const declared = allSteps(fact.body).flatMap((step) =>
      step.kind === 'declare' && step.binding.kind === 'name' ? [step.binding.name] : [],
    );
    const locals = new Set([...around, ...namesOf(fact.parameters), ...declared]);
    let found = false;
    visitSteps(fact.body, (e) => {
      if (e.kind === 'function' && depth < MAX_DEPTH)
        found ||= stores(program.functionFact(file, e.id), locals, depth + 1);
      if (e.kind !== 'assign') return;
      const outlivesListener =
        e.target.kind === 'name'
          ? !locals.has(e.target.name) && !isCaptured(e.target.name)
          : e.target.kind === 'member' && e.target.object.kind === 'this' && self.kind === 'instance';
      const from = e.value.kind === 'new' ? '' : sourceOf(e.value); // `''`: a new object, which comes from no parameter
      found ||= outlivesListener && from !== null && !listenerParameters.includes(from);
    });
    return found;
  };
  return stores(program.functionFact(file, id), new Set(), 0);
}

function namesOf(parameters: FunctionFact['parameters']): readonly string[] {
  return parameters.flatMap(({ binding }) => (binding.kind === 'name' ? [binding.name] : []));
}

/** Returns the root of a name or call chain: `connection` for `await connection.createChannel()`. Null for other expressions. */
function sourceOf(e: Expression): string | null {
  let at = e.kind === 'await' ? e.of : e;
  if (at.kind !== 'name' && at.kind !== 'call') return null;
  while (at.kind === 'call' || at.kind === 'member') at = at.kind === 'call' ? at.callee : at.object;
  return at.kind === 'name' ? at.name : at.kind === 'this' ? 'this' : null;
}

/** Whether a variable in the scope chain holds a promise's `resolve`. */
function seesResolver(scope: Scope | null): boolean {
  return (
    scope !== null && ([...scope.names.values()].some(({ kind }) => kind === 'resolver') || seesResolver(scope.parent))
  );
}

/** Marks the work that an executor starts as awaited, since the promise usually resolves when that work is done. */
export function untilResolved(nodes: readonly Node[]): readonly Node[] {
  return nodes.flatMap((node): readonly Node[] => {
    if (node.kind === 'unawaited') return node.until === null ? untilResolved(node.body) : [node];
    if (node.kind === 'inline') return [{ ...node, body: untilResolved(node.body) }];
    if (node.kind === 'call' && node.hasCallback === true) return [{ ...node, body: untilCalledBack(node.body) }];
    if (node.kind === 'chain') return [{ ...node, fulfilled: untilResolved(node.fulfilled) }];
    if (node.kind === 'try') return [{ ...node, block: untilResolved(node.block) }];
    if (node.kind === 'choice') return [{ ...node, arms: node.arms.map(untilResolved) }];
    return [node.kind === 'write' ? { ...node, awaited: true } : node];
  });
}

/** Applies `untilResolved` to a callee that takes a callback, if it writes. Memoized, since callers share the bodies of calls. */
const untilCalledBack = oncePerObject((body: readonly Node[]): readonly Node[] =>
  hasKind(kindsOfCall(body), 'write') ? untilResolved(body) : body,
);
