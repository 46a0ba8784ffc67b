/**
 * Decides where one scope of one write commits. The scope holds its last write uncommitted until the message is stored. The
 * rewrite commits before each barrier:
 *   $em->flush(); $this->outbox->commitSoFar(); $http->request(…);
 * A publish commits too, unless the scope stores several messages together and sends them when it ends.
 */
import { childrenOfType, type PhpNode } from '../../../frontends/php/syntax.js';
import { alwaysFollows } from '../rules/flushes.js';
import type { ScopePlan } from '../rules/plan-state.js';
import type { Captures } from '../reading/source/closure.js';
import { ancestorsOf, contains, findAll } from '../reading/source/nodes.js';
import type { Region } from '../reading/source/region.js';
import { assignedProperty } from '../reading/trace/entity-changes.js';
import { listensToSends } from '../reading/trace/middleware.js';
import {
  isInside,
  isWrite,
  levelsOf,
  loopsAround,
  mayPrecede,
  rootOf,
  triesAround,
  type Level,
  type TraceStep,
} from '../reading/trace/steps.js';
import { isUnresolved } from '../rules/barriers.js';
import { isResultUsed } from '../rules/failed-sends.js';
import { leadsTo } from '../rules/order.js';
import { sendsInPlace, statementOf, type Pairing } from './pairings.js';

export interface Commits {
  readonly region: Region;
  readonly pairings: readonly Pairing[];
  /** Whether the messages are stored together, and sent when the scope ends. */
  readonly isTogether: boolean;
  /** The statements before which `commitSoFar()` goes. */
  readonly statements: readonly PhpNode[];
  /** Each barrier that needs a commit, with the statement before which the write has committed. */
  readonly commits: readonly { readonly barrier: TraceStep; readonly statement: PhpNode }[];
  /** A barrier before which no commit can go, so that the scope holds no write at all. */
  readonly obstacle: TraceStep | undefined;
}

/** Plans the commits of the scope around `region`. `plan` and `all` cover the whole handler. */
export function planCommits(
  plan: ScopePlan,
  region: Region,
  all: { readonly pairings: readonly Pairing[]; readonly barriers: readonly TraceStep[]; readonly captures: Captures },
): Commits {
  const pairings = all.pairings.filter(({ publish }) => isIn(region, publish));
  // In a transaction that is always open already, the writes are uncommitted at a barrier today, too.
  const barriers = plan.isAlwaysInTransaction ? [] : all.barriers.filter((step) => isIn(region, step));
  const writes = plan.steps.filter((step) => isIn(region, step) && (isWrite(step) || isUnresolved(plan, step)));
  const senders = pairings.filter((pairing) => sendsInPlace(plan, pairing));
  // The runtime would delay another publish too, if its class is among those that the scope stores.
  const isTogether =
    !listensToSends(plan.code) &&
    !barriers.some(({ kind }) => kind === 'publish') &&
    senders.some((pairing) => repeats(pairing) || pairings.some((next) => leadsTo(pairing.publish, next.publish))) &&
    senders.every(({ publish }) =>
      canWait(plan, { region, captures: all.captures }, publish, [...barriers, ...writes]),
    );
  const needed = barriers.flatMap((barrier) => {
    const isOpen = toOpenWriteTest(region, senders, barrier);
    if (!writes.some(isOpen)) return [];
    const statement = statementOf(barrier, region.fn);
    // Whether a `commitSoFar()` before the barrier's statement would commit all of them.
    const isCommitEnough =
      statement !== undefined && !writes.some((write) => isHeldWithin(statement, write, barrier) && isOpen(write));
    return { barrier, statement: isCommitEnough ? statement : undefined };
  });
  const obstacle = needed.find(({ statement }) => statement === undefined)?.barrier;
  const statements = obstacle === undefined ? [...new Set(needed.flatMap(({ statement }) => statement ?? []))] : [];
  // An earlier commit in the same block is enough if nothing is written in between.
  const isCovered = (statement: PhpNode): boolean =>
    statements.some(
      (other) =>
        other.parent === statement.parent &&
        other.start < statement.start &&
        !writes.some((write) => contains({ start: other.start, end: statement.start }, rootOf(write).node)),
    );
  const commits = needed.flatMap(({ barrier, statement }) => (statement === undefined ? [] : { barrier, statement }));
  return { region, pairings, isTogether, statements: statements.filter((each) => !isCovered(each)), commits, obstacle };
}

/** Returns a test for the writes before a barrier that no publish has committed by then. */
export function toOpenWriteTest(
  region: Region,
  senders: readonly Pairing[],
  barrier: TraceStep,
): (write: TraceStep) => boolean {
  if (barrier.transactions.length > 0) return () => false;
  // A dispatch that fails in a middleware commits nothing, so one that a `try` guards does not count.
  const committing = senders.filter(
    ({ publish }) =>
      publish.frame.caller === null &&
      publish.index < barrier.index &&
      !triesAround(publish).some((each) => isIn(region, each)),
  );
  const isCommitted = (write: TraceStep): boolean => committing.some(({ publish }) => alwaysFollows(publish, write));
  return (write) => isBefore(region, write, barrier) && !isCommitted(write);
}

/** Whether a step runs in a region, directly or in a function that the region calls. */
export function isIn(region: Region, step: Level): boolean {
  return contains(region, rootOf(step).node);
}

/** Whether a publish runs again in a loop that has none of its writes. */
export function repeats({ publish, earlier }: Pairing): boolean {
  return earlier.length > 0 && loopsAround(publish).some((loop) => !earlier.some((write) => isInside(write, loop)));
}

/** Whether one run of a statement can write and then reach a barrier, so that a commit before it does not help. */
function isHeldWithin(statement: PhpNode, write: TraceStep, barrier: TraceStep): boolean {
  // A bundle's flush precedes the first statement of its hook.
  if (write.index < 0 || !contains(statement, rootOf(write).node)) return false;
  const isRepeatedWithin = loopsAround(write).some((loop) => contains(statement, rootOf(loop).node));
  return write.index < barrier.index || isRepeatedWithin;
}

/**
 * Whether `first` may run before `second` in one run of the scope. A loop around the scope does not count, since each
 * iteration has a scope of its own.
 */
function isBefore(region: Region, first: TraceStep, second: TraceStep): boolean {
  return (
    (first.index < second.index && mayPrecede(first, second)) ||
    loopsAround(first).some((loop) => isIn(region, loop) && isInside(second, loop))
  );
}

/**
 * Whether a send can wait until the scope ends without any visible change: nothing catches its error or uses its
 * result, and no write, barrier or change of state follows it.
 */
function canWait(
  { steps }: ScopePlan,
  { region, captures }: { readonly region: Region; readonly captures: Captures },
  publish: TraceStep,
  effects: readonly TraceStep[],
): boolean {
  const root = rootOf(publish).node;
  const isCaught = triesAround(publish).some(
    (each) => isIn(region, each) && childrenOfType(each.node, 'catch_clause').length > 0,
  );
  const isRead = isResultUsed(levelsOf(publish));
  const changesState =
    steps.some((step) => step.kind === 'change' && isIn(region, step) && leadsTo(publish, step)) ||
    findAll(region.statements, (node) => node.start > root.start && assignedProperty(node) !== undefined).length > 0;
  // After an error, a `catch` or `finally` around the scope could see variables that were set after the publish.
  const showsVariables =
    captures.uses.some((name) => name.startsWith('&')) &&
    ancestorsOf(region.statements[0] ?? region.fn).some(({ type }) => type === 'try_statement');
  return (
    !isCaught && !isRead && !changesState && !showsVariables && !effects.some((step) => isBefore(region, publish, step))
  );
}
