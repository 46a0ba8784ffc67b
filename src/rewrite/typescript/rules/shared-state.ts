/**
 * Finds lock releases and progress marks that follow a write. After the rewrite they would precede its commit:
 *
 *   await save(order);
 *   lock.release();      // the next holder would not see the order yet
 *   seen.add(order.id);  // a mark: it would survive a rollback, and a retry would skip the order
 *
 * The search lists writes and accesses to shared state as events, in execution order and through calls. It then
 * classifies each access after a write by the accesses before that write.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, type FunctionNode } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import { describe } from '../reading/code/steps.js';
import { isAcquiredInSameFunction, type StateAccess } from './lock-shapes.js';
import {
  CALLBACK_WRITE,
  releasesAfter,
  sitesIn,
  sitesOfFunction,
  WRITE,
  type StateChange,
  type Event,
  type Site,
} from './state-sites.js';

export interface SharedChanges {
  /** The releases of locks. */
  readonly releases: readonly StateChange[];
  /** Progress recorded outside the database, such as `seen.add(id)`. It survives a rollback, so a retry would skip the write. */
  readonly marks: readonly StateChange[];
  /** Calls whose names suggest that they record progress. They matter only if they leave the process. */
  readonly markingCalls: readonly StateChange[];
}

const MAX_DEPTH = 12;

/**
 * Searches `roots`, the code that will share a transaction, and its callees. `writes` are further nodes to count as
 * writes. `deferred` are nodes to skip, because they run after the commit.
 */
export function findSharedChanges(
  code: Code,
  roots: readonly ts.Node[],
  writes: ReadonlySet<ts.Node> = new Set(),
  deferred: readonly ts.Node[] = [],
): SharedChanges {
  const [first] = roots;
  if (first === undefined) return { releases: [], marks: [], markingCalls: [] };
  const reader = new EventReader(code, writes, deferred);
  const host = enclosingFunction(first);
  const isShared = (event: Event): boolean =>
    event.kind !== 'access' || event.access.owner === null || event.access.owner !== host;
  const seen = reader.read(nodesBefore(first)).flatMap((event) => (event.kind === 'access' ? [event.access] : []));
  const [releases, marks, markingCalls]: [StateChange[], StateChange[], StateChange[]] = [[], [], []];
  /** The state accesses before the latest write. Null until the first write. */
  let beforeWrite: readonly StateAccess[] | null = null;
  for (const event of reader.read(roots).filter(isShared)) {
    if (event.kind === 'write') beforeWrite = [...seen];
    if (event.kind === 'access') seen.push(event.access);
    if (event.kind === 'write' || beforeWrite === null) continue;
    const kind = event.kind === 'access' ? roleOf(event.access, beforeWrite) : event.kind;
    if (kind === 'release') releases.push(event);
    if (kind !== 'mark') continue;
    if (event.kind === 'access') marks.push(event);
    else markingCalls.push(event);
  }
  return { releases, marks, markingCalls };
}

/** Classifies an access after a write by those before it: `busy.add(id)` … `busy.delete(id)` releases; `seen.has(id)` … `seen.add(id)` marks. */
function roleOf({ action, state, key }: StateAccess, beforeWrite: readonly StateAccess[]): 'release' | 'mark' | null {
  const earlier = beforeWrite.filter((each) => each.state === state);
  if (action === 'wait') return null;
  // Changing state that other requests `wait` on lets them continue.
  if (action !== 'test' && earlier.some((each) => each.action === 'wait')) return 'release';
  if (action === 'drop') return earlier.some((each) => each.action === 'take') ? 'release' : null;
  const isTested = key !== '' && earlier.some((each) => each.action === 'test' && each.key === key);
  if (action === 'test' || !isTested) return null;
  return 'mark';
}

export function releaseMessage(release: ts.Node): string {
  return `${describe(release)} releases a lock after the write, which would no longer be committed by then: the next request would get the lock and not see the write. Hold the lock until after the publish, in the function that does both.`;
}

export function markMessage(mark: ts.Node): string {
  return `${describe(mark)} records progress outside the database. After a rollback it would stay, and a retry would skip the write. Keep the progress in the database, or record it after all writes and publishes.`;
}

/** The statements that run before a node in its function, and in the functions around that. */
function nodesBefore(node: ts.Node): readonly ts.Node[] {
  const found: ts.Node[] = [];
  for (let each = node; enclosingFunction(each) !== null; each = each.parent)
    if (ts.isBlock(each.parent)) found.unshift(...each.parent.statements.filter(({ end }) => end <= each.pos));
    else if (ts.isIfStatement(each.parent)) found.unshift(each.parent.expression);
  return found;
}

/** Lists writes, lock releases and state accesses in execution order, following calls. Memoizes a summary per function. */
class EventReader {
  private readonly summaries = new Map<FunctionNode, readonly Event[]>();
  private depth = 0;

  constructor(
    private readonly code: Code,
    private readonly writes: ReadonlySet<ts.Node>,
    private readonly deferred: readonly ts.Node[],
  ) {}

  read(nodes: readonly ts.Node[]): readonly Event[] {
    return this.visit([...nodes.flatMap((node) => sitesIn(this.code, node)), ...releasesAfter(nodes)], []);
  }

  private visit(sites: readonly Site[], events: Event[]): readonly Event[] {
    for (const { node, inner, waits, callees, event } of sites) {
      if (this.deferred.includes(node)) continue;
      const start = events.length;
      if (inner.length > 0) this.visit(inner, events);
      if (waits.length > 0 && !events.slice(start).some(({ kind }) => kind === 'write'))
        for (const access of waits) events.push({ kind: 'access', node, calls: [], access });
      if (this.writes.has(node)) {
        events.push(WRITE);
        continue;
      }
      if (callees.length > 0) this.visitCall(node, callees, events);
      if (event !== null) events.push(event);
    }
    return events;
  }

  private visitCall(node: ts.Node, callees: readonly FunctionNode[], events: Event[]): void {
    const inner: Event[] = [];
    for (const fn of callees) inner.push(...this.summaryOf(fn));
    if (inner.length === 0) return;
    const isWriting = this.code.resolved(node)?.effects.write === true;
    const relevant = isWriting ? inner : eventsForCaller(inner);
    for (const event of relevant)
      events.push(event.kind === 'write' ? event : { ...event, calls: [node, ...event.calls] });
  }

  private summaryOf(fn: FunctionNode): readonly Event[] {
    const known = this.summaries.get(fn);
    if (known !== undefined || fn.body === undefined || this.depth >= MAX_DEPTH) return known ?? [];
    // The empty summary ends a recursive call.
    this.summaries.set(fn, []);
    this.depth += 1;
    const all = this.visit(sitesOfFunction(this.code, fn), []);
    this.depth -= 1;
    if (all.length === 0) return all;
    // Accesses to the function's local variables are dropped: no other call shares those.
    const summary = condense(all.filter((event) => event.kind !== 'access' || event.access.owner !== fn));
    this.summaries.set(fn, summary);
    return summary;
  }
}

/**
 * Returns the events of a non-writing callee that matter to its caller. A lock that it both takes and releases protects
 * something else, and state that it both reads and fills is a cache.
 */
function eventsForCaller(events: readonly Event[]): readonly Event[] {
  const byState = Map.groupBy(
    events.filter((event) => event.kind === 'access'),
    ({ access }) => access.state,
  );
  return events.flatMap((event): readonly Event[] => {
    if (event.kind === 'release') return isAcquiredInSameFunction(event.node) ? [] : [event];
    if (event.kind !== 'access') return event === CALLBACK_WRITE ? [] : [event];
    const accesses = byState.get(event.access.state) ?? [];
    const has = (...actions: readonly StateAccess['action'][]): boolean =>
      accesses.some(({ access }) => actions.includes(access.action));
    if (has('wait')) return event.access.action === 'wait' ? [event] : [];
    // A last `drop` releases what the callee took. An earlier one may only remove an expired holder, so the `take` still counts.
    if (has('take') && accesses.at(-1)?.access.action === 'drop') return [];
    if (event.access.action === 'drop') return has('take') ? [] : [event];
    // For a cache, the key is blanked, so that `roleOf` finds no progress mark.
    return has('test') && has('put', 'take') ? [{ ...event, access: { ...event.access, key: '' } }] : [event];
  });
}

/** Shortens a summary: keeps the first and last occurrence of each event, and merges consecutive writes. */
function condense(events: readonly Event[]): readonly Event[] {
  const keys = events.map((event) => {
    if (event.kind === 'write') return null;
    if (event.kind === 'access' && event.access.action === 'wait') return event.access.state;
    return event.node;
  });
  return events
    .filter(
      (_, at) =>
        keys[at] === null || keys.indexOf(keys[at] ?? null) === at || keys.lastIndexOf(keys[at] ?? null) === at,
    )
    .filter((event, at, kept) => event.kind !== 'write' || kept[at - 1] !== event);
}
