import { ts } from '../../../core/typescript.js';
import { isAsync, isInside } from '../../../editing/ast.js';
import { referencedNames } from '../../../editing/scope.js';
import { methodOf } from './external-calls.js';
import { ancestorsOf, levelsOf, type Frame, type Level } from './trace.js';
import { alwaysFails, hasExit, isTail, useOf, type Use } from './uses.js';

export interface Detached extends Level {
  readonly callback?: ts.Node;
}

/** What becomes of a step's promise, error and result on the way up to the span. */
export interface Flow {
  /** Calls whose promise nobody awaits. `waitFor` can wrap each of them, or for `forEach` its callback. */
  readonly detached: readonly Detached[];
  /** Where the promise is dropped or passed on in a way that cannot be followed. */
  readonly lost: Level | null;
  /** Whether the code that started the step goes on without it. */
  readonly isUnawaited: boolean;
  /** The `try` statements and calls that swallow its error, innermost first. */
  readonly swallowers: readonly Level[];
  /** Where its result is read. */
  readonly reader: Level | null;
}

export function flowOf(step: Level, startsAsPromise: boolean): Flow {
  const detached: Detached[] = [];
  const swallowers: Level[] = [];
  let lost: Level | null = null;
  let reader: Level | null = null;
  let isUnawaited = false;
  let isPromise = startsAsPromise;
  let hasResult = true;
  for (const level of levelsOf(step)) {
    const { frame } = level;
    const use = endAt(frame.chain, useOf(level.node));
    const kind = kindIn(frame, use);
    if (hasResult) {
      const rest = kind === 'awaited' && use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
      if (use.isRead || rest === 'value' || (rest === 'returned' && frame.parent === null)) reader ??= level;
      hasResult = rest === 'returned' && reader === null;
    }
    if (isPromise) swallowers.push(...use.swallowers.map((node) => ({ frame, node })));
    if (!isPromise || kind === 'awaited')
      swallowers.push(...swallowingTries({ frame, node: isPromise ? use.node : level.node }));
    if (isPromise && kind === 'discarded') detached.push(level);
    if (isPromise && kind === 'value') lost ??= level;
    const isLeft = isPromise && kind !== 'awaited' && kind !== 'returned';
    isUnawaited ||= isLeft;
    // Past the place where it is left, an error no longer reaches anybody.
    isPromise = isAsync(frame.fn) || (isPromise && kind === 'returned') || !RUNS_AT_ONCE.has(frame.kind);
    if (frame.parent === null || frame.site === null) continue;
    const site = { frame: frame.parent, node: frame.site };
    if (frame.kind === 'retry' || frame.kind === 'awaited-listener') swallowers.push(site);
    if (frame.kind === 'for-each' || frame.kind === 'listener') {
      const isTracked = useOf(frame.fn).kind === 'tracked';
      if (isPromise && !isTracked && isForEach(frame.site)) detached.push({ ...site, callback: frame.fn });
      else if (isPromise && !isTracked) lost ??= site;
      isUnawaited ||= isPromise || frame.kind === 'listener';
      isPromise = hasResult = false;
    }
  }
  return { detached, lost, isUnawaited, swallowers, reader };
}

/** `forEach` calls its callback at once and ignores the result, so `waitFor` can wrap that callback. */
function isForEach(site: ts.Expression): boolean {
  return ts.isCallExpression(site) && methodOf(site) === 'forEach';
}

const RUNS_AT_ONCE: ReadonlySet<Frame['kind']> = new Set(['call', 'map', 'for-each', 'listener']);

/** What follows the returned part of a chain gets the result or the error of the whole scope. */
function endAt(chain: ts.Node | undefined, use: Use): Use {
  if (chain === undefined || !isInside(chain, use.node)) return use;
  return { ...use, kind: 'returned', node: chain, swallowers: use.swallowers.filter((each) => isInside(each, chain)) };
}

function kindIn(frame: Frame, use: Use): Use['kind'] {
  // The promise is kept in a variable, and awaited only after the span.
  if (frame.statements?.some((statement) => isInside(use.node, statement)) === false) return 'value';
  // `new Promise((resolve, reject) => { query.then(resolve).catch(reject); })`
  const resolve = frame.fn.parameters[0]?.name.getText() ?? 'resolve';
  const settles = frame.kind === 'executor' && use.kind === 'discarded' && referencedNames(use.node).has(resolve);
  return settles && isTail(use.node, frame.fn) ? 'returned' : use.kind;
}

function swallowingTries(level: Level): readonly Level[] {
  return ancestorsOf(level)
    .filter(ts.isTryStatement)
    .filter(({ tryBlock }) => isInside(level.node, tryBlock))
    .filter(
      ({ catchClause, finallyBlock }) =>
        (catchClause && !alwaysFails(catchClause.block)) || (finallyBlock && hasExit(finallyBlock)),
    )
    .map((node) => ({ frame: level.frame, node }));
}
