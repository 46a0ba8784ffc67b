/** State outside the database that code changes after a write. It changes at once, while the write now waits for the commit. */
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, isFunctionNode, unwrap, type FunctionNode } from '../../../editing/ast.js';
import type { Code } from '../trace/code.js';
import {
  accessOf,
  holdsLock,
  isTakenInPlace,
  recordsProgress,
  releasesLock,
  waitsOf,
  type StateAccess,
} from './lock-shapes.js';
import { findChain } from '../trace/queries.js';
import { describe } from '../trace/trace.js';

export interface SharedChanges {
  /** The first release of a lock. */
  readonly release: ts.Node | null;
  /** Records of progress, which a retry would believe although the write was rolled back. */
  readonly marks: readonly Change[];
  /** Calls whose names say the same. They matter only if they leave the process. */
  readonly markingCalls: readonly Change[];
}

interface Change {
  readonly node: ts.Node;
  /** The calls that lead to it. */
  readonly calls: readonly ts.Node[];
}

type Event =
  | { readonly kind: 'write' }
  | (Change & { readonly kind: 'release' | 'mark' })
  | (Change & { readonly kind: 'access'; readonly access: StateAccess });

const WRITE: Event = { kind: 'write' };
/** Where a function runs a callback, which writes for some of its callers. */
const CALLBACK_WRITE: Event = { kind: 'write' };
const MAX_DEPTH = 12;

/** Looks through the nodes of a function that will run in one transaction, and through what they call. `writes` adds to those that the scan knows, and `deferred` calls run after the commit. */
export function findSharedChanges(
  code: Code,
  roots: readonly ts.Node[],
  writes: ReadonlySet<ts.Node> = new Set(),
  deferred: readonly ts.Node[] = [],
): SharedChanges {
  const [first] = roots;
  if (first === undefined) return { release: null, marks: [], markingCalls: [] };
  const reader = new EventReader(code, writes, deferred);
  const host = enclosingFunction(first);
  const isShared = (event: Event): boolean =>
    event.kind !== 'access' || event.access.owner === null || event.access.owner !== host;
  const seen = reader.read(nodesBefore(first)).flatMap((event) => (event.kind === 'access' ? [event.access] : []));
  const [marks, markingCalls]: [Change[], Change[]] = [[], []];
  /** What was done before the latest write. Null before the first. */
  let guarding: readonly StateAccess[] | null = null;
  for (const event of reader.read(roots).filter(isShared)) {
    if (event.kind === 'write') guarding = [...seen];
    if (event.kind === 'access') seen.push(event.access);
    if (event.kind === 'write' || guarding === null) continue;
    const kind = event.kind === 'access' ? roleOf(event.access, guarding) : event.kind;
    if (kind === 'release') return { release: event.node, marks, markingCalls };
    if (kind === 'mark') (event.kind === 'access' ? marks : markingCalls).push(event);
  }
  return { release: null, marks, markingCalls };
}

/** What an access after a write means, given those before that write. */
function roleOf({ action, state, key }: StateAccess, guarding: readonly StateAccess[]): 'release' | 'mark' | null {
  const earlier = guarding.filter((each) => each.state === state);
  if (action === 'wait') return null;
  if (action !== 'test' && earlier.some((each) => each.action === 'wait')) return 'release';
  if (action === 'drop') return earlier.some((each) => each.action === 'take') ? 'release' : null;
  const isTested = key !== '' && earlier.some((each) => each.action === 'test' && each.key === key);
  return action !== 'test' && isTested ? 'mark' : null;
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

/** Lists the events of code in the order in which they happen. */
class EventReader {
  private readonly summaries = new Map<FunctionNode, readonly Event[]>();
  private depth = 0;

  constructor(
    private readonly code: Code,
    private readonly writes: ReadonlySet<ts.Node>,
    private readonly deferred: readonly ts.Node[],
  ) {}

  read(nodes: readonly ts.Node[]): readonly Event[] {
    const events: Event[] = [];
    this.visitAll(nodes, events);
    return events;
  }

  private visitAll(nodes: readonly ts.Node[], events: Event[]): void {
    for (const node of nodes) this.visit(node, events);
    for (const node of nodes.filter(holdsLock)) events.push({ kind: 'release', node, calls: [] });
  }

  /** A function that is written in place counts as running there. */
  private visit(node: ts.Node, events: Event[]): void {
    if (ts.isFunctionDeclaration(node) || ts.isClassLike(node) || ts.isTypeNode(node)) return;
    if (isFunctionNode(node) && ts.isVariableDeclaration(node.parent)) return;
    if (this.deferred.includes(node) || (ts.isCallExpression(node) && this.code.generatedName(node) === 'afterCommit'))
      return;
    if (ts.isBlock(node)) return this.visitAll(node.statements, events);
    const start = events.length;
    node.forEachChild((child) => this.visit(child, events));
    if (!events.slice(start).some(({ kind }) => kind === 'write'))
      for (const access of waitsOf(node)) events.push({ kind: 'access', node, calls: [], access });
    if (this.writes.has(node)) return void events.push(WRITE);
    if (ts.isCallExpression(node)) return this.visitCall(node, events);
    const access = accessOf(node);
    if (access !== null) events.push({ kind: 'access', node, calls: [], access });
  }

  private visitCall(node: ts.CallExpression, events: Event[]): void {
    const { code } = this;
    if (code.generatedName(node) !== null) return;
    const { callee, effects } = code.resolved(node) ?? {};
    const functions =
      callee?.kind === 'project' ? callee.functions.flatMap(({ span }) => code.functionAt(span) ?? []) : [];
    // The analysis lists every callback that a function is ever given. Those given here have been visited.
    const inner = functions.flatMap((fn) => (ts.isCallExpression(fn.parent) ? [] : this.summaryOf(fn)));
    for (const event of effects?.write === true ? inner : lastingEvents(inner))
      events.push(event.kind === 'write' ? event : { ...event, calls: [node, ...event.calls] });
    if (passesRelease(node)) return void events.push({ kind: 'release', node, calls: [] });
    if (effects?.write === true) {
      if (callee?.kind !== 'project') events.push(WRITE);
      else if (functions.some((fn) => ts.isCallExpression(fn.parent))) events.push(CALLBACK_WRITE);
      return;
    }
    if (effects?.read === true || findChain(code, node) !== null) return;
    const access = accessOf(node);
    if (releasesLock(node)) events.push({ kind: 'release', node, calls: [] });
    else if (recordsProgress(node)) events.push({ kind: 'mark', node, calls: [] });
    else if (access !== null) events.push({ kind: 'access', node, calls: [], access });
  }

  private summaryOf(fn: FunctionNode): readonly Event[] {
    const known = this.summaries.get(fn);
    if (known !== undefined || fn.body === undefined || this.depth >= MAX_DEPTH) return known ?? [];
    this.summaries.set(fn, []);
    this.depth += 1;
    const all = [
      ...this.read([fn.body]),
      ...decoratorsOf(fn)
        .filter(holdsLock)
        .map((node) => ({ kind: 'release' as const, node, calls: [] })),
    ];
    this.depth -= 1;
    // Each call of the function has variables of its own.
    const summary = condense(all.filter((event) => event.kind !== 'access' || event.access.owner !== fn));
    this.summaries.set(fn, summary);
    return summary;
  }
}

/**
 * What a call that writes nothing means to its caller. A lock that it takes and releases protects something else, and what it
 * both looks up and fills in is a cache.
 */
function lastingEvents(events: readonly Event[]): readonly Event[] {
  const accesses = events.flatMap((event) => (event.kind === 'access' ? [event.access] : []));
  return events.flatMap((event): readonly Event[] => {
    if (event.kind === 'release') return isTakenInPlace(event.node) ? [] : [event];
    if (event.kind !== 'access') return event === CALLBACK_WRITE ? [] : [event];
    const has = (...actions: readonly StateAccess['action'][]): boolean =>
      accesses.some(({ action, state }) => state === event.access.state && actions.includes(action));
    if (has('wait')) return event.access.action === 'wait' ? [event] : [];
    // A lock that it only takes may drop an expired holder first.
    if (has('take') && accesses.findLast(({ state }) => state === event.access.state)?.action === 'drop') return [];
    if (event.access.action === 'drop') return has('take') ? [] : [event];
    return has('test') && has('put', 'take') ? [{ ...event, access: { ...event.access, key: '' } }] : [event];
  });
}

/** Keeps the first and the last time of each event, and one write between any two. */
function condense(events: readonly Event[]): readonly Event[] {
  const nodes = events.map((event) =>
    event.kind === 'write'
      ? null
      : event.kind === 'access' && event.access.action === 'wait'
        ? event.access.state
        : event.node,
  );
  return events
    .filter(
      (_, at) =>
        nodes[at] === null || nodes.indexOf(nodes[at] ?? null) === at || nodes.lastIndexOf(nodes[at] ?? null) === at,
    )
    .filter((event, at, kept) => event.kind !== 'write' || kept[at - 1] !== event);
}

/** `save().finally(release)` */
function passesRelease({ expression, arguments: [given] }: ts.CallExpression): boolean {
  const callee = unwrap(expression);
  return (
    ts.isPropertyAccessExpression(callee) &&
    /^(?:finally|then)$/.test(callee.name.text) &&
    given !== undefined &&
    ts.isIdentifier(given) &&
    /release|unlock/i.test(given.text)
  );
}
