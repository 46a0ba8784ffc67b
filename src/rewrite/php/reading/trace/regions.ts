/** Chooses the statements of a handler that each scope wraps, from the writes and publishes of its findings. */
import {
  transactionsOf,
  type Finding,
  type Publish,
  type TransactionSite,
  type Write,
} from '../../../../core/finding.js';
import { oncePerObject } from '../../../../core/memo.js';
import { isSameSpan, isWithin, type Span } from '../../../../core/place.js';
import { sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { isExclusive } from '../source/flow.js';
import { ancestorsOf, bodyOf, contains, findAll, isCall, nameOf, spanOf, type Located } from '../source/nodes.js';
import { findRegion, mergeRegions, type Region } from '../source/region.js';
import type { PhpCode } from './code.js';
import { levelsOf, picking, publishesAmong, rootOf, type Level, type TraceStep } from './steps.js';
import { traceBody } from './traces.js';

/** Returns the call in the handler that leads to a write or a publish. */
export function anchorOf(code: PhpCode, handler: Located, { path, span }: Publish | Write): PhpNode | undefined {
  const site = [...path.map((each) => each.span), span].find((each) => isWithin(each, spanOf(handler)));
  const node = site === undefined ? undefined : code.project.locate(site)?.node;
  if (node === undefined) return undefined;
  if (!bodyOf(handler.node).some((each) => contains(each, node))) return undefined;
  return node;
}

/**
 * Whether a transaction is always open before a handler starts: that of the middleware, or of each caller. An 'ambient'
 * transaction is opened around the code, as by `doctrine_transaction`. A write's `order` is its state at the publish.
 */
export function hasOuterTransaction(
  handler: Located,
  findings: readonly Finding[],
  survey: readonly TraceStep[],
): boolean {
  const body = bodyOf(handler.node).map((node) => spanOf({ file: handler.file, node }));
  const isInBody = ({ span }: TransactionSite): boolean => body.some((each) => isWithin(span, each));
  let places: readonly Span[] | undefined;
  // True for a transaction that the handler opens itself, in a function that it calls.
  const isBelow = ({ span }: TransactionSite): boolean =>
    (places ??= placesOf(survey)).some((each) => isSameSpan(each, span));
  return findings.every(({ publish, writes }) => {
    // A project's `CommandBus::dispatch()` may both start the handler, under the middleware, and be called by it. Its
    // site then lies on the write's own path too, and only the write's order shows that the transaction was open before.
    // A path through `messenger` leads into another handler, whose middleware has a transaction of its own.
    const isAroundPublish = (site: TransactionSite): boolean =>
      site.style === 'ambient' &&
      publish.path.every(({ bus }) => bus !== 'messenger') &&
      writes.some(({ order }) => order === 'pending') &&
      writes.every(({ order }) => order !== 'committed');
    // Whether a write's transaction, at `site`, was opened before the handler started and not on the way to the write.
    const isOuter = (write: Write, site: TransactionSite | null): boolean => {
      if (site === null || isInBody(site)) return false;
      // The scope of a helper that has been rewritten.
      const wrapsCall = [...write.path, write].some(
        ({ span }) => isWithin(span, site.span) && !isSameSpan(span, site.span),
      );
      if (wrapsCall && !body.some((each) => isWithin(each, site.span))) return false;
      const isOnTheWay = [...write.path, write].some(({ span }) => isSameSpan(span, site.span));
      if (site.style !== 'ambient') return write.order !== 'committed' && !isOnTheWay && !isBelow(site);
      if (isAroundPublish(site)) return true;
      return !isOnTheWay && !isBelow(site) && write.path.every(({ bus }) => bus !== 'messenger');
    };
    return writes.every((write) => transactionsOf(write).every((site) => isOuter(write, site)));
  });
}

/** The spans of some steps and of the calls that lead to them, each once. */
function placesOf(steps: readonly TraceStep[]): readonly Span[] {
  const levels = new Map<PhpNode, Level>();
  for (const step of steps)
    for (let level: Level | null = step; level !== null; level = level.frame.caller) levels.set(level.node, level);
  return [...levels.values()].map(spanOf);
}

/**
 * Returns one region for each group of writes and publishes that belong together, or null if some group cannot be
 * wrapped.
 */
export function findRegions(code: PhpCode, handler: Located, findings: readonly Finding[]): readonly Region[] | null {
  const survey = traceBody(code, handler);
  // `doctrine_transaction` holds the whole handler, so only the dispatch needs a scope.
  const isUnderMiddleware =
    hasOuterTransaction(handler, findings, survey) &&
    findings.every(({ writes }) => writes.flatMap(transactionsOf).some((site) => site?.style === 'ambient'));
  const regions = findings.flatMap((finding) => {
    const writes = isUnderMiddleware ? [] : finding.writes;
    const anchors = writes.flatMap((write) => anchorOf(code, handler, write) ?? []);
    return publishAnchors(code, handler, finding, survey).map((publish) => {
      const related = anchors.filter((write) => !isExclusive(...inOrder(write, publish)));
      return findRegion(handler.file, withOwnTransactions(handler, [publish, ...related], survey), publish);
    });
  });
  const isComplete = findings.every(({ publish }) => anchorOf(code, handler, publish) !== undefined);
  if (!isComplete) return null;
  if (!regions.every((region) => region !== null)) return null;
  return mergeRegions(regions);
}

function inOrder(a: PhpNode, b: PhpNode): readonly [PhpNode, PhpNode] {
  return a.start <= b.start ? [a, b] : [b, a];
}

/**
 * Returns all calls in the handler that lead to a finding's publish. The finding shows only one, and the handler may
 * call the same helper in other places too.
 */
export function publishAnchors(
  code: PhpCode,
  handler: Located,
  { publish }: Finding,
  survey: readonly TraceStep[],
): readonly PhpNode[] {
  const shown = anchorOf(code, handler, publish);
  if (shown === undefined) return [];
  const rest: readonly Span[] = [...publish.path.slice(1).map(({ span }) => span), publish.span];
  const twins = publishesAmong(survey).flatMap((step) => {
    // The handler's own call, and the calls below it down to the publish.
    const [root, ...below] = levelsOf(step);
    if (root === undefined) return [];
    const isSameWay =
      below.length === rest.length && below.every((each, at) => isSameSpan(spanOf(each), rest[at] as Span));
    // Two calls of a thin wrapper, as in `$this->events->publish(new Paid())`, take the same way with any message. They
    // send the same one if they name its class, or if they create none and a helper further down does.
    const text = sourceOf(root.file, root.node);
    const isSameMessage =
      publish.destination !== null && new RegExp(`\\b${publish.destination.replace(/\W/g, '.')}\\b`).test(text);
    const isMadeByHelper = rest.length > 1 && !/\bnew\s/.test(text);
    if (isSameWay && (isSameMessage || isMadeByHelper)) return root.node;
    return [];
  });
  return [...new Set([shown, ...twins])];
}

/**
 * Adds to the anchors the calls that begin and end the handler's own transactions around them. The scope then goes
 * around those transactions, so that its messages are sent right after the commit.
 */
export function withOwnTransactions(
  handler: Located,
  anchors: readonly PhpNode[],
  survey: readonly TraceStep[],
): readonly PhpNode[] {
  const { file, node: fn } = handler;
  const runners = anchors
    .flatMap((anchor) => ancestorsOf(anchor, fn))
    .filter((node) => isCall(node) && /^(?:wrapInTransaction|transactional)$/.test(nameOf(file, node)));
  const openings = [...groupOpenings(survey)]
    .filter(([root]) => anchors.some((anchor) => contains(anchor, root)))
    .flatMap(([, nodes]) => [...nodes])
    .filter((node) => !isInboxCall(handler, node));
  const controls = controlsAmong(survey).map((step) => ({
    kind: step.kind,
    node: rootOf(step).node,
    isNested: step.transactions.length > 0,
  }));
  // The commits and rollbacks of each `beginTransaction()`, up to the next outermost one.
  const ends = openings.flatMap((opening) => {
    // A transaction that a callback runs in has no calls that end it.
    if (!controls.some(({ node }) => node === opening)) return [];
    const later = controls.slice(controls.findIndex(({ node, kind }) => node === opening && kind === 'begin') + 1);
    const next = later.findIndex(({ kind, isNested }) => kind === 'begin' && !isNested);
    return next === -1 ? later : later.slice(0, next);
  });
  return [...anchors, ...runners, ...openings, ...ends.map(({ node }) => node)];
}

const controlsAmong = picking('begin', 'commit', 'rollback');

/** Maps each root to the roots that open the outermost transactions around its steps. */
const groupOpenings = oncePerObject((survey: readonly TraceStep[]) => {
  const openings = new Map<PhpNode, Set<PhpNode>>();
  for (const step of survey) {
    const [outermost] = step.transactions;
    if (outermost !== undefined)
      openings.getOrInsertComputed(rootOf(step).node, () => new Set<PhpNode>()).add(rootOf(outermost).node);
  }
  return openings;
});

function isInboxCall({ file }: Located, node: PhpNode): boolean {
  return nameOf(file, node) === 'handleOnce';
}

/** Whether the inbox's transaction is open around a region. */
export function isInInbox({ file, statements: [first] }: Region): boolean {
  return first !== undefined && ancestorsOf(first).some((node) => isInboxCall({ file, node }, node) && isCall(node));
}

/** Returns the calls of these methods of the outbox in a function. */
export function findOutboxCalls({ file, node }: Located, names: RegExp): readonly PhpNode[] {
  return findAll([node], (each) => each.type === 'member_call_expression' && names.test(nameOf(file, each)));
}
