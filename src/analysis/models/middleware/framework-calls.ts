/** Models a framework's calls of middlewares and hooks, so that a handler's write can be paired with their publishes. */
import type { FunctionRef } from '../../../core/finding.js';
import {
  childrenOf,
  hasKind,
  kindsIn,
  type CallNode,
  type Node,
  type PublishEffect,
  type Transaction,
} from '../../domain/effects.js';
import type { Commit, Pair } from '../../domain/occurrences.js';
import { givenTo, NOTHING, type FunctionValue, type Value } from '../../domain/values.js';
import { guarded } from '../../interpreter/budget.js';
import { functionRef, homeOf, type InterpreterState } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { spanKey } from '../../symbols/keys.js';
import type { At } from './middlewares.js';

/** A handler and its effects, including those of its middlewares and hooks. */
export interface HandlerEffects {
  readonly value: FunctionValue;
  readonly nodes: readonly Node[];
}

/** A middleware's effects, and its publishes that concern the handler, keyed by call path. */
export interface MiddlewareEffects {
  readonly body: readonly Node[];
  readonly publishes: ReadonlyMap<string, PublishEffect>;
}

/** An event id that tags the value that the handler set. A publish with this `event` has that value as its message. */
const HANDLER_VALUE = 'left by the handler';
/** Maximum number of publishes examined per middleware. */
const MAX_PUBLISHES = 200;

/** The call nodes built by `toFrameworkCall`. `isBehind`: the middleware runs after the handler. */
const frameworkCalls = new WeakMap<CallNode, MiddlewareEffects & { readonly isBehind: boolean }>();

/** Returns the effects of a function that a framework calls with these arguments. */
export function runWithArgs(state: InterpreterState, value: FunctionValue, args: readonly Value[]): readonly Node[] {
  return summarizeFunction(state, {
    value,
    args: givenTo(value, args),
    home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
    isEntry: true,
  }).nodes;
}

/** Like `runWithArgs`, but with a fresh step budget. Returns no effects if the analysis fails. */
export function runAsEntry(state: InterpreterState, value: FunctionValue, args: readonly Value[]): readonly Node[] {
  return guarded(state, value.file, () => runWithArgs(state, value, args), []);
}

/** Indexes the publishes in an effect tree by call path. */
export function indexPublishes(body: readonly Node[]): MiddlewareEffects {
  const ways = new Map<string, PublishEffect>();
  let remaining = MAX_PUBLISHES;
  const visit = (nodes: readonly Node[], path: string): void => {
    for (const node of nodes) {
      if (remaining <= 0 || !hasKind(kindsIn([node]), 'publish')) continue;
      if (node.kind === 'publish') {
        ways.set(`${path}${spanKey(node.span)}>`, node);
        remaining -= 1;
      }
      for (const inner of childrenOf(node)) visit(inner, node.kind === 'call' ? `${path}${spanKey(node.span)}>` : path);
    }
  };
  visit(body, '');
  return { body, publishes: ways };
}

/**
 * Runs a middleware with and without a value that the handler set (`res.locals.event`). Returns the publishes that send the
 * value, need it to run, or change destination with it. Unconditional ones, such as an access log, are dropped.
 */
export function findDependentPublishes(left: Value, run: (left: Value) => readonly Node[]): MiddlewareEffects {
  const without = indexPublishes(run(NOTHING)).publishes;
  const isData = left.kind === 'object' || left.kind === 'unknown' || left.kind === 'written';
  const { body, publishes } = indexPublishes(run(isData ? { kind: 'event', id: HANDLER_VALUE, of: left } : left));
  return {
    body,
    publishes: new Map(
      [...publishes].filter(
        ([way, { event, destination }]) => event === HANDLER_VALUE || without.get(way)?.destination !== destination,
      ),
    ),
  };
}

/** Builds the node for a framework's call of a middleware, at `span`: the route's assignment, or the hook's registration. */
export function toFrameworkCall(
  state: InterpreterState,
  { file, id }: FunctionValue,
  {
    span,
    line,
    caller,
    ...effects
  }: At & MiddlewareEffects & { readonly caller: FunctionRef; readonly isBehind: boolean },
): Node {
  const callee = functionRef(state, file, state.program.functionFact(file, id));
  const call: CallNode = {
    kind: 'call',
    span,
    line,
    caller,
    callee,
    home: callee,
    detached: false,
    body: effects.body,
    isGuess: false,
    bus: 'the framework',
    result: 'dropped',
    args: [],
  };
  frameworkCalls.set(call, effects);
  return { kind: 'inline', body: [call] };
}

/** Keeps only the pairs of a handler's write and a middleware's publish. */
export function pairsThroughFramework(nodes: readonly Node[], pairs: readonly Pair[]): Pair[] {
  return pairs.flatMap((pair): Pair[] => {
    const {
      write,
      publish: { stack, effect },
      order,
    } = pair;
    const at = stack.findIndex((call) => frameworkCalls.has(call));
    const middleware = stack[at] === undefined ? undefined : frameworkCalls.get(stack[at]);
    if (middleware === undefined || write.stack.some((call) => frameworkCalls.has(call))) return [];
    const path = [...stack.slice(at + 1), effect].map(({ span }) => `${spanKey(span)}>`).join('');
    if (![...middleware.publishes.keys()].some((each) => path.startsWith(each))) return [];
    if (!middleware.isBehind || order === 'committed' || !write.effect.awaited) return [pair];
    // The middleware runs after the handler's commit, even if its call node sits at an assignment inside the transaction.
    const commit = write.transaction === null ? null : findCommit(nodes, write.transaction);
    return [commit === undefined ? pair : { ...pair, order: 'committed', commit }];
  });
}

function findCommit(nodes: readonly Node[], transaction: Transaction): Commit | undefined {
  // Iterating over a set also visits the items added meanwhile.
  const lists = new Set([nodes]);
  for (const list of lists) {
    for (const node of list) {
      if ((node.kind === 'commit' || node.kind === 'scope') && node.transaction === transaction)
        return { span: node.span ?? transaction.site.span, line: node.line, isEnd: node.kind === 'scope' };
      if (node.kind !== 'call' || !frameworkCalls.has(node)) childrenOf(node).forEach((inner) => lists.add(inner));
    }
  }
  return undefined;
}
