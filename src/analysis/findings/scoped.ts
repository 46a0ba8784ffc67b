import {
  OUTBOX,
  transactionsOf,
  type Finding,
  type PartialCommit,
  type Publish,
  type SafePublish,
  type StoredEvent,
  type Write,
  findEventName,
} from '../../core/finding.js';
import type { Protection } from '../../core/outcome.js';
import { isWithin, sideOf, type Span } from '../../core/place.js';
import { weakestOf, canLoseEvent, withSeparateWrites } from '../../core/protection.js';
import { hasJoinedPool, type JoinsAtPool } from './joined-pools.js';
import type { OutboxEvent } from '../models/libraries/outbox-events.js';
import type { ScopeCall, ScopeCalls } from '../models/libraries/scope-calls.js';
import { spanKey } from '../symbols/keys.js';

export interface Staged {
  readonly findings: readonly Finding[];
  /** Publishes that the relay alone sends. */
  readonly safe: readonly SafePublish[];
  readonly stored: readonly StoredEvent[];
}

const NOTHING_LOST = 'a crash here loses nothing: the event is in the outbox';
const SOMETIMES_LOST = 'a crash here loses the event only in a run whose write commits early';

interface Surroundings {
  readonly joinsAtPool: JoinsAtPool;
  readonly events: ReadonlyMap<string, OutboxEvent>;
  readonly isCompound: (write: Write) => boolean;
}

/** Gives a finding the stage of the outbox event that stores it, or of the scope that captures its publish and holds all of its writes. */
export function applyScopes(
  all: readonly Finding[],
  calls: ScopeCalls,
  { joinsAtPool, events, isCompound }: Surroundings,
): Staged {
  const findings: Finding[] = [];
  const safe: SafePublish[] = [];
  const stored: StoredEvent[] = [];
  for (const finding of all) {
    const event = finding.event && events.get(spanKey(finding.event.span));
    const scope = event === undefined ? findScope(finding, calls, joinsAtPool) : toScope(event, finding, calls);
    if (scope === undefined) {
      findings.push(finding);
      continue;
    }
    const { handler, publish, witness } = finding;
    const protection = event === undefined ? protectionOf(finding, scope, joinsAtPool) : scope.protection;
    const partialCommits = protection === undefined ? findPartialCommits(finding, scope, calls) : [];
    const hasSeparateWrites = finding.hasSeparateWrites === true || finding.writes.some(isCompound);
    const partial = {
      ...(partialCommits.length === 0 ? {} : { partialCommits }),
      ...withSeparateWrites(protection, event === undefined && hasSeparateWrites),
    };
    const statedProtection = event === undefined ? (findStatedFor(publish, scope) ?? scope.protection) : undefined;
    const staged = { ...finding, ...partial, ...(statedProtection !== undefined && { statedProtection }) };
    const place = { file: scope.span.file, line: scope.line };
    // The routes are in the service whose scope lists them, which may be that of a helper in a shared package.
    const listing = [...calls.scopes.values()].find(({ events }) => events === scope.events) ?? scope;
    const callers = listing.span.file === handler.file ? [handler.span] : [listing.span, handler.span];
    stored.push(...scope.events.map(({ type }) => ({ ...place, type, callers })));
    if (scope.stage === 'outbox-only' && !canLoseEvent(protection)) {
      const { span, file, line } = publish.path[0] ?? publish;
      const own = scope.events.find(({ type }) => type === publish.destination) ?? scope.events[0];
      safe.push({
        file,
        line,
        span,
        handler,
        bus: OUTBOX,
        reason: 'outbox-store',
        destination: own?.type ?? null,
        ...(publish.jobs === undefined ? {} : { jobs: publish.jobs }),
        ...partial,
        ...(protection !== undefined && { finding: staged }),
      });
      continue;
    }
    const crash = protection === 'conditional' ? SOMETIMES_LOST : NOTHING_LOST;
    findings.push({
      ...staged,
      kind: 'lost-event',
      stage: scope.stage === 'outbox-only' ? 'outbox-only' : 'dual-publish',
      severity: 'warning',
      // Whoever wrapped the calls has confirmed what their names suggest.
      confidence: finding.confidence === 'low' ? 'medium' : finding.confidence,
      witness: witness.map((step) => (step.role === 'crash' && protection !== 'gap' ? { ...step, text: crash } : step)),
    });
  }
  return { findings, safe, stored };
}

function findScope(finding: Finding, calls: ScopeCalls, joinsAtPool: JoinsAtPool): ScopeCall | undefined {
  const whole = defaultScopeOf(finding, calls, joinsAtPool) ?? scopeOf(finding, calls, joinsAtPool);
  return whole ?? scopeOf(withinRound(finding, calls), calls, joinsAtPool);
}

/** An event stores only what its publisher captures, by a route. It has the protection that it states, or less if the code shows that. */
function toScope(event: OutboxEvent, finding: Finding, calls: ScopeCalls): ScopeCall | undefined {
  if (event.events.length === 0 || !isCaptured(finding.publish, calls)) return undefined;
  const actual = finding.event?.isLate === true ? 'gap' : finding.event?.protection;
  return { ...event, handsOverExit: false, protection: weakestOf([event.protection, actual]) };
}

/** With a joined pool, a scope of one write of the handler stores a message wherever its writes are. If it lists no events, a helper's scope does. */
function defaultScopeOf(
  { handler, publish }: Finding,
  calls: ScopeCalls,
  joinsAtPool: JoinsAtPool,
): ScopeCall | undefined {
  const around = [...calls.scopes.values()].filter((scope) => holds(scope, publish));
  const own = around.find(
    ({ span, protection }) =>
      protection !== undefined && (isWithin(span, handler.span) || isDecoratorOf(span, handler.span)),
  );
  const listing = own?.events.length === 0 ? around.find(({ events }) => events.length > 0) : own;
  if (own === undefined || listing === undefined) return undefined;
  // A scope with a gap needs no join. Any other has a gap without one, which `protectionOf` finds.
  if (!hasJoinedPool(handler.file, joinsAtPool) && !joinsAtPool.isRegistered(handler.file)) return undefined;
  return isCaptured(publish, calls) ? { ...own, events: listing.events } : undefined;
}

function isDecoratorOf(scope: Span, method: Span): boolean {
  return scope.file === method.file && scope.end === method.end;
}

/** Returns what a scope of one write states, or less if the code shows that: a write may have moved out of it since. */
function protectionOf(
  { handler, publish, writes }: Finding,
  scope: ScopeCall,
  joinsAtPool: JoinsAtPool,
): Protection | undefined {
  const earlier = writes.filter(({ order }) => order !== 'after');
  const held = earlier.filter((write) => holds(scope, write) && joinsAtPool(handler.file, write));
  const stated = findStatedFor(publish, scope) ?? scope.protection;
  if (stated === undefined || held.length === earlier.length) return stated;
  if (held.length === 0) return 'gap';
  return stated === 'all-writes' ? 'last-write' : stated;
}

/** A type is the event's name or its destination, with a suffix if another route had taken that. */
function findStatedFor(publish: Publish, { protectionByType }: ScopeCall): Protection | undefined {
  const names = [findEventName(publish), publish.destination].filter((name) => name !== null);
  const own = [...(protectionByType ?? [])].filter(([type]) => names.some((name) => `${type}.`.startsWith(`${name}.`)));
  return weakestOf(own.map(([, protection]) => protection));
}

function holds(scope: ScopeCall, effect: Publish | Write): boolean {
  return [effect, ...effect.path].some(({ span }) => isWithin(span, scope.span));
}

/** A wrapper may be captured at its entry. */
export function isCaptured(publish: Publish, { captured }: ScopeCalls): boolean {
  return [...captured.values()].some((span) =>
    [publish, ...publish.path].some((site) => beginsWith(site.span, span) || isWithin(site.span, span)),
  );
}

/** Where each round of a loop has a scope, an event belongs to the writes on its own side: before, in or after the loop. */
function withinRound(finding: Finding, { scopes }: ScopeCalls): Finding {
  const { handler, publish } = finding;
  const rounds = [...scopes.values()].flatMap(({ round }) => (round && isWithin(round, handler.span) ? round : []));
  const sectionOf = (effect: Publish | Write): string => {
    const { span } = [...effect.path, effect].find((site) => isWithin(site.span, handler.span)) ?? effect;
    return rounds.map((round) => sideOf(span, round)).join();
  };
  return { ...finding, writes: finding.writes.filter((write) => sectionOf(write) === sectionOf(publish)) };
}

function findPartialCommits({ publish }: Finding, scope: ScopeCall, { keeping, commits }: ScopeCalls): PartialCommit[] {
  const isAround = (outer: Span): boolean =>
    [scope, publish, ...publish.path].some(({ span }) => isWithin(span, outer));
  const found: PartialCommit[] = [];
  if ([...keeping.values()].some(isAround)) found.push('keep');
  if ([...commits.values()].some((call) => isWithin(call, scope.span))) found.push('commit-so-far');
  return found;
}

/** In PHP the walk has given each publish its stage. Adds what the scopes of its handler commit before their end. */
export function withOwnPartialCommits<T extends Finding | SafePublish>(
  publish: T,
  { keeping, commits }: ScopeCalls,
): T {
  const { handler } = publish;
  if (handler?.file.endsWith('.php') !== true) return publish;
  const has = (calls: ReadonlyMap<string, Span>): boolean =>
    [...calls.values()].some((call) => isWithin(call, handler.span));
  const partialCommits = (['keep', 'commit-so-far'] as const).filter((kind) =>
    has(kind === 'keep' ? keeping : commits),
  );
  return partialCommits.length === 0 ? publish : { ...publish, partialCommits };
}

function scopeOf(
  { handler, publish, writes }: Finding,
  calls: ScopeCalls,
  joinsAtPool: JoinsAtPool,
): ScopeCall | undefined {
  if (calls.scopes.size === 0) return undefined;
  const isJoined = (write: Write): boolean =>
    joinsAtPool(handler.file, write) ||
    transactionsOf(write).every((transaction) => isEnlisted({ ...write, transaction }, calls));
  if (!isCaptured(publish, calls) || !writes.every(isJoined)) return undefined;
  const scopes = [...calls.scopes.values()].filter(({ events }) => events.length > 0);
  // The walk does not see that such an exit skips the writes after the scope.
  const isSkipped = (scope: ScopeCall, write: Write): boolean => scope.handsOverExit && write.order === 'after';
  const holdsAll = (scope: ScopeCall): boolean =>
    holds(scope, publish) &&
    writes.some((write) => holds(scope, write)) &&
    writes.every((write) => holds(scope, write) || isSkipped(scope, write));
  // A scope that lists no events is joined by that of a helper, which stores the message.
  const joining = [...calls.scopes.values()].some(holdsAll) ? scopes.find((scope) => holds(scope, publish)) : undefined;
  const own = scopes.find(holdsAll) ?? joining;
  if (own !== undefined) return own;
  // A handler that runs in its caller's transaction has its scope there.
  const isOfCallee = (scope: ScopeCall): boolean =>
    !holds(scope, publish) && writes.some((write) => holds(scope, write));
  const around = writes
    .flatMap(transactionsOf)
    .map((transaction) =>
      transaction === null || isWithin(transaction.span, handler.span)
        ? undefined
        : scopes.find((scope) => isWithin(transaction.span, scope.span) && !isOfCallee(scope)),
    );
  return around.includes(undefined) ? undefined : around[0];
}

/** A write takes part if its own call chain begins with `enlist`, or the one that opens its transaction does. */
function isEnlisted({ span, transaction }: Write, { enlisted }: ScopeCalls): boolean {
  const spans = [...enlisted.values()];
  if (spans.some((call) => beginsWith(transaction?.span ?? span, call))) return true;
  // A transaction that is started by hand runs on a connection that was taken before: `enlist(pool).connect()`.
  return (
    transaction?.style === 'query-runner' &&
    spans.some(({ file, start }) => file === transaction.span.file && start < transaction.span.start)
  );
}

function beginsWith(chain: Span, call: Span): boolean {
  return chain.file === call.file && chain.start === call.start;
}
