/**
 * Decides which steps of a region others can observe. None of those may overtake a send, and waits.ts tells
 * which of them end a hold.
 *
 * The tracer lists plain outside calls, such as HTTP, as `external` steps. This file adds less obvious ones, such as
 * `lock.release()`, and rules out harmless ones, such as a read of a cache. An `external` step has the role `broker` if
 * it connects or disconnects, and `other` if it has no special role.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isAssignment, isInside } from '../../../editing/ast.js';
import { bindingNames } from '../../../editing/scope.js';
import { mayGuess } from '../../engine/guesses.js';
import { effectsOf, isCallOnLocalValue } from '../reading/calls/outside-effects.js';
import { findChain, isInvocation } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { isOneWriteScope, findFrameScope } from '../reading/code/scope-syntax.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import {
  isPublish,
  isQuery,
  isUnder,
  isWrite,
  nodeIn,
  isStoredCall,
  type ExternalStep,
  type TraceFrame,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { findCacheChanges } from '../rules/cache-changes.js';
import { holdsLock } from '../rules/lock-shapes.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { findSharedChanges } from '../rules/shared-state.js';
import type { StateChange } from '../rules/state-sites.js';
import { commonFrameOf } from '../reading/trace/branches.js';
import { usesOtherPool } from '../reading/trace/separate-work.js';
import { framesOf, indexOf } from '../reading/trace/step-index.js';
import { keyOf } from '../reading/values/origins.js';
import { findHiddenWrite } from '../rules/blind-reads.js';
import { classifyCursor } from '../rules/cursors.js';
import { withAcknowledgements } from '../rules/deliveries.js';
import { isFirstUse } from '../rules/first-use.js';
import { describeObservableReadHook } from './hook-effects.js';
import { cannotBeMarked } from '../rules/marker-places.js';
import type { Wait } from '../rules/waits.js';

/**
 * Returns the steps with those added that a trace does not list: the release of a lock, a change to a cache in memory, and a
 * scope that is no scope of one write. A read becomes an outside call if it goes through another data layer, if its client may time it out,
 * if it would miss the writes of other replicas, if it opens a MongoDB cursor on the write, or if it runs a hook that reaches outside.
 */
export function withSharedState(state: PlanState): readonly TraceStep[] {
  const { code, region, steps } = state;
  const writes = steps.filter(isWrite);
  const { releases, marks } = findSharedChanges(code, region.statements, new Set(writes.map(({ node }) => node)));
  const frames = [...framesOf(steps.filter((step) => isWrite(step) || isPublish(step)))];
  // What a stored call changes follows the commit anyway.
  const stored = new Set<ts.Node>(
    steps
      .filter(isPublish)
      .filter(isStoredCall)
      .map(({ call }) => call),
  );
  const place = (change: StateChange): readonly Level[] =>
    change.calls.some((call) => stored.has(call)) ? [] : locate(change, frames);
  // A getter that keeps its clients in a map fills no cache that depends on a write.
  const cacheChanges = findCacheChanges(state).flatMap(place);
  // Without that guess, any change to shared state may release a lock.
  const mayRelease = cacheChanges.length > 0 && !mayGuess(code.context, 'unshared-state');
  const added = [
    ...releases.flatMap(place).map((level) => ({ ...toOutsideCall(level, 'none'), isRelease: true })),
    ...marks.flatMap(place).map((level) => toOutsideCall(level, 'none')),
    ...cacheChanges
      .map((level) => ({ ...toOutsideCall(level, 'none'), isRelease: mayRelease }))
      .filter((step) => !getsClient(steps, step)),
    ...frames
      .filter(isOneTransactionScope)
      .map((frame) => toOutsideCall({ frame, node: frame.fn.body ?? frame.fn }, 'certain')),
  ];
  const classifyRead = (step: QueryStep): Wait => {
    if (step.action !== 'read' || writes.length === 0) return 'none';
    const chain = isInvocation(step.node) ? findChain(code, step.node) : null;
    if (chain !== null && usesOtherPool(code, chain)) return 'certain';
    if (writes.every(({ orm }) => orm !== step.orm)) return 'possible';
    const own =
      mayTimeOut(code, step) || findHiddenWrite(state, step) !== undefined
        ? 'certain'
        : classifyCursor(code, steps, step);
    const wait = own === 'none' && describeObservableReadHook(state, step) !== null ? 'possible' : own;
    return wait !== 'none' && isUndoneWith(state, step, step) ? 'none' : wait;
  };
  const all = steps.map((step): TraceStep => {
    const wait = isQuery(step) ? classifyRead(step) : 'none';
    if (isQuery(step) && wait !== 'none')
      return { ...toOutsideCall(step, wait), read: step, isBlind: findHiddenWrite(state, step) !== undefined };
    const isSetUp = step.kind === 'external' && (getsClient(steps, step) || isFirstUse(code, steps, step));
    if (isSetUp) return { ...step, role: 'broker' };
    return step.kind === 'external' ? withAcknowledgements(code, step) : step;
  });
  for (const step of added) if (!isFirstUse(code, steps, step)) all.splice(findPosition(all, step), 0, step);
  return all;
}

/** Returns where an added step belongs: a scope before its first step, and a change after the steps that end before it. */
function findPosition(steps: readonly TraceStep[], level: Level): number {
  const isScope = level.node === level.frame.fn.body;
  if (isScope) return steps.findIndex((step) => isUnder(step, level));
  return steps.findLastIndex((step) => endsFirst(step, level)) + 1;
}

/** A timeout on one query: `.timeout(500)`, `.maxTimeMS(500)`, or an option such as `query_timeout: 500`. */
const OWN_TIMEOUT = /\.(?:timeout|maxTimeMS)\(|\b(?:query_timeout|timeout|timeoutMS|maxTimeMS)\s*:/;

/** True for a property that gets a value, unless that is a word, a list, or turns the option off. */
function setsOption(name: ts.Identifier): boolean {
  const { parent } = name;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === name && isAssignment(parent.parent);
  // A list of exports sets no option.
  if (ts.isShorthandPropertyAssignment(parent)) return !parent.parent.parent.getText().startsWith('module.exports');
  if (!ts.isPropertyAssignment(parent) && !ts.isPropertyDeclaration(parent)) return false;
  return parent.name === name && !/^(?:['"`][a-z]|\[|(?:null|false)$)/.test(parent.initializer?.getText() ?? '');
}

/** Whether an option gives all statements of a pool a timeout. Beside a statement's text, it is that statement's own. */
const hasPoolTimeout = oncePerService((code, _: null): boolean => {
  const names = /\b(?:query_timeout|enableQueryTimeout|timeoutMS)\b/;
  const isOfStatement = (node: ts.Node): boolean =>
    ts.isObjectLiteralExpression(node) && node.properties.some((each) => keyOf(each) === 'text');
  const isOption = (node: ts.Node): node is ts.Identifier =>
    ts.isIdentifier(node) && names.test(node.text) && setsOption(node);
  return findInSources(code, names, isOption).some(({ parent }) => !isOfStatement(parent.parent));
});

/**
 * True if the client may time a read out. The runtime commits before such a read, since the client would abandon the
 * connection that holds the write.
 */
export function mayTimeOut(code: Code, { node }: Pick<Level, 'node'>): boolean {
  return OWN_TIMEOUT.test(node.getText()) || hasPoolTimeout(code, null);
}

/** True for `const producer = await this.getProducer()`, if a message is then published through `producer`. */
function getsClient(steps: readonly TraceStep[], { frame, node, role }: ExternalStep): boolean {
  const { parent } = useOf(node).node;
  if (role !== 'other' || !ts.isVariableDeclaration(parent)) return false;
  const names = bindingNames(parent.name);
  return indexOf(steps).publishes.all.some((publish) =>
    names.includes(/^[\w$]+(?=[?!]?\.)/.exec(nodeIn(publish, frame)?.getText() ?? '')?.[0] ?? ''),
  );
}

function toOutsideCall({ frame, node }: Level, wait: Wait): ExternalStep {
  return { kind: 'external', role: 'other', frame, node: node as ts.Expression, wait };
}

/** Returns where a change happens, in the innermost function that also writes or publishes. */
function locate({ node, calls }: StateChange, frames: readonly TraceFrame[]): readonly Level[] {
  // A lock that a decorator or `using` holds is released when its function returns.
  const chain = holdsLock(node) && calls.length > 0 ? calls : [...calls, node];
  for (const site of chain.toReversed()) {
    const containing = frames.filter(({ fn, statements = [fn] }) =>
      statements.some((top) => top.getSourceFile() === site.getSourceFile() && isInside(site, top)),
    );
    const direct = containing.filter(({ fn }) => fn === enclosingFunction(site));
    const found = direct.length > 0 ? direct : containing;
    if (found.length > 0) return found.map((frame) => ({ frame, node: holdsLock(site) ? site.parent : site }));
  }
  return [];
}

/** True if a step ends no later than `level`, compared in the innermost function that runs both. */
function endsFirst(step: TraceStep, level: Level): boolean {
  const [one, other] = commonFrameOf(step, level) ?? [];
  return one !== undefined && other !== undefined && one.node.end <= other.node.end;
}

/** True for a scope inside the region that is no scope of one write. */
function isOneTransactionScope(frame: TraceFrame): boolean {
  const scope = findFrameScope(frame);
  return scope !== null && !isOneWriteScope(scope);
}

/**
 * True for an outside call that others can observe. False for a read of a cache, if the marker
 * `harmless` can let it through, and for a call on the function's own data, such as `order.addLine(line)` on an object whose class is
 * not known.
 */
export function isObservable(state: PlanState, step: TraceStep): step is ExternalStep {
  const { code } = state;
  if (step.kind !== 'external') return false;
  if (step.wait !== undefined) return true;
  if (readsCache(code, step)) return guardsEviction(state, step) || cannotBeMarked(code, state.steps, step);
  const isLocal = isCallOnLocalValue(code, step) && useOf(step.node).kind !== 'returned' && !isRelease(step);
  return !isLocal;
}

export function readsCache(code: Code, step: ExternalStep): boolean {
  const effects = effectsOf(code, step);
  return step.role === 'other' && effects.length > 0 && effects.every((each) => each === 'cache-read');
}

/** In `if (await cache.has(key)) await cache.del(key)`, another request could fill in the old row between the read and the commit. */
function guardsEviction({ code, steps }: PlanState, read: ExternalStep): boolean {
  const { node, frame } = read;
  const isMarked = frame.site !== null && code.generatedName(frame.site) === 'harmless';
  const { fn } = (isMarked ? frame.parent : null) ?? frame;
  const rest = node.getSourceFile().text.slice(node.end, fn.end);
  const receiver = /^(.+?)\.\w+\(/.exec(node.getText())?.[1];
  return (
    ['del', 'delete', 'unlink'].some((method) => rest.includes(`${receiver ?? ''}.${method}(`)) ||
    indexOf(steps)
      .externals.after(read)
      .some((each) => effectsOf(code, each).includes('cache-clear'))
  );
}

/**
 * True for `release()`, `lock.unlock()` or `socket.send(…)`: calls on local variables that others can still observe.
 */
function isRelease({ node, parts = [node] }: ExternalStep): boolean {
  return parts.some((part) => /^[\w$]+\(|\.(?:emit|send|write|end|close|release|unlock)\w*\(/.test(part.getText()));
}
