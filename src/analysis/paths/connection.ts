// One connection with nested transactions, as Doctrine DBAL has it, and the generated scopes that capture what is sent in them.
import type { Capture, Node, PublishEffect, StoreEffect, Transaction } from '../domain/effects.js';
import type { Commit, Occurrence, Pair } from '../domain/occurrences.js';
import type { State } from './path-state.js';
import type { Context } from './walk-context.js';

/** A scope of the generated code that a walk is in. */
export interface OpenCapture extends Capture {
  /** Length of the call stack at the scope. */
  readonly depth: number;
  readonly end: Commit;
}

/** Returns the transaction that decides whether a write on the connection is committed: the outermost one. */
export function outermostTransaction({ open }: Pick<State, 'open'>): Transaction | null {
  for (const transaction of open) if (transaction.isDispatch !== true) return transaction;
  return null;
}

/** Returns the transaction that a commit or rollback ends. */
export function endedBy(node: Extract<Node, { kind: 'open' | 'commit' | 'rollback' }>, { open }: State): Transaction {
  const begun =
    node.endsInnermost === true ? [...open].findLast(({ site }) => site.style === 'query-runner') : undefined;
  return begun ?? node.transaction;
}

/** Returns the context inside a scope. */
export function insideScope(node: Extract<Node, { kind: 'scope' }>, outer: Context): Context {
  const isTransaction =
    node.isOfConnection === true && node.capture?.protection === undefined && node.transaction.isDispatch !== true;
  const context = isTransaction ? { ...outer, isInTransaction: true } : outer;
  if (node.flushes !== true && node.capture === undefined) return context;
  if (node.capture?.classes === 'call' && !context.captures.some(listsClientCall)) return context;
  const end = { span: node.transaction.site.span, line: node.line, isEnd: true };
  const opened = node.capture === undefined ? [] : [{ ...node.capture, depth: context.stack.length, end }];
  return { ...context, flushes: context.flushes || node.flushes === true, captures: [...context.captures, ...opened] };
}

const CLIENT_CALL = 'ClientCall';

function listsClientCall({ classes }: Capture): boolean {
  return typeof classes !== 'string' && classes.some((name) => name.endsWith(`\\${CLIENT_CALL}`));
}

/** What the scopes around a publish do with it. */
export interface Captured {
  /** It is sent only after this commit. */
  readonly end: Commit;
  readonly store: Omit<Occurrence<StoreEffect>, 'transaction'> | null;
  readonly isSent: boolean;
  /** The scope of one write that stores it. */
  readonly defaultScope?: Capture | undefined;
}

/** Returns null for a publish that the scopes do not see: one on a broker's own client, unless it goes through a port. */
export function capturedBy(effect: PublishEffect, { captures, stack }: Context): Captured | null {
  const [outermost] = captures;
  const isOfPort = captures.some(({ classes }) => classes === 'all');
  const isOfCall = !isOfPort && captures.some(({ classes }) => classes === 'call');
  if (outermost === undefined || (effect.messageClasses === undefined && !isOfPort && !isOfCall)) return null;
  const scope = isOfCall
    ? captures.findLast(listsClientCall)
    : captures.findLast(({ stage, classes }) => stage !== null && (isOfPort || listsAll(classes, effect)));
  if (scope === undefined) return effect.joins === undefined ? { end: outermost.end, store: null, isSent: true } : null;
  const { span, line } = stack[scope.depth] ?? effect;
  // A gap can lose the event at either stage, so its publish stays a finding.
  const isSent = scope.stage === 'dual-publish' || scope.protection === 'gap';
  const store: StoreEffect = {
    kind: 'store',
    span,
    line,
    awaited: true,
    event: null,
    type: isOfCall ? CLIENT_CALL : effect.destination,
    transaction: { kind: 'connection' },
    isAlsoSent: isSent,
    protection: scope.protection,
  };
  return {
    end: outermost.end,
    store: { effect: store, stack: stack.slice(0, scope.depth) },
    isSent,
    defaultScope: scope.protection && scope,
  };
}

/** Whether a scope lists the messages of a deferred dispatch: it stores them without waiting for the current bus. */
export function isStoredAtOnce(nodes: readonly Node[], context: Context): boolean {
  const isStored = (node: Node): boolean =>
    node.kind === 'choice'
      ? node.arms.flat().every(isStored)
      : node.kind === 'publish' &&
        (capturedBy(node, context)?.store != null ||
          (node.joins !== undefined && context.captures.some(({ joinsDeferred }) => joinsDeferred)));
  return context.captures.length > 0 && nodes.every(isStored);
}

/** A message of unknown class is taken to be listed if anything is: whoever wrote the list has said what it is. */
function listsAll(listed: Capture['classes'], { messageClasses = [] }: PublishEffect): boolean {
  return listed.length > 0 && messageClasses.every(({ ancestors }) => ancestors.some((name) => listed.includes(name)));
}

interface Walked {
  readonly pairs: readonly Pair[];
  readonly publishes: readonly Occurrence<PublishEffect>[];
}

/** Drops the messages that a scope only stores, unless no write on their path is in the scope's transaction: then the row is a second write. */
export function withoutStored({
  pairs,
  publishes,
  onlyStored,
}: Walked & { readonly onlyStored: ReadonlySet<Occurrence<PublishEffect>> }): Walked {
  const pairsOf = Map.groupBy(pairs, ({ publish }) => publish);
  const isKept = (publish: Occurrence<PublishEffect>): boolean =>
    !onlyStored.has(publish) || pairsOf.get(publish)?.every(({ isStored }) => isStored !== true) === true;
  const kept = new Set(publishes.filter(isKept));
  return { publishes: [...kept], pairs: pairs.filter(({ publish }) => kept.has(publish)) };
}
