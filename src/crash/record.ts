// Runs the script without a kill, and learns what to try.
import type { CrashEvent, Write } from './events.js';
import { namePlace, pairUp, type KillPoint, type Pair, type Pairing } from './pairs.js';
import { hasPassed, now, type Launch, type ObservedService } from './service.js';

export interface LearnedPair extends Pair {
  /** The script reaches it again without a reset, so its kill can share a wait with others. */
  readonly isRepeatable: boolean;
  /** Each run gives it other ids. */
  readonly hasNewIds: boolean;
}

export interface Recording extends Omit<Pairing, 'pairs'> {
  readonly pairs: readonly LearnedPair[];
  readonly commits: number;
  readonly publishes: number;
  /** How long the script took, and how long the service went on after it. */
  readonly scriptMs: number;
  readonly tailMs: number;
}

export interface RecordSettings {
  readonly isOutbox: (write: Write) => boolean;
  /** For a row of an outbox to be published. */
  readonly waitMs: number;
}

/** A second run shows which ids were equal by chance, and which commits can be reached again. */
export async function record(service: ObservedService, { isOutbox, waitMs }: RecordSettings): Promise<Recording> {
  const { script, from } = await runFirst(service);
  const endedAt = now();
  const pair = (start: number): Pairing => pairUp(service.events.slice(start), isOutbox);
  await settle(service, from, hasSilentUnit(service.events.slice(from)) ? 5_000 : 1_500);
  const isDrained = (): boolean => pair(from).stranded.every(({ isTouched }) => isTouched);
  if (!isDrained()) {
    await service.until(onNewEvents(service, isDrained), waitMs);
    await settle(service, from, 1_500);
  }
  const first = pair(from);
  const events = service.events.slice(from);
  const tailMs = Math.max(0, (events.findLast(({ type }) => type === 'publish')?.at ?? 0) - endedAt);
  await service.kill(script.number);
  const again = service.events.length;
  if (first.pairs.length > 0) {
    const second = service.startScript();
    await service.finish(second);
    const isComplete = (): boolean => new Set(pair(again).pairs.map(({ id }) => id)).isSupersetOf(listIds(first));
    await service.until(onNewEvents(service, isComplete), 2 * tailMs + 2_000);
    await settle(service, again, 300);
    await service.kill(second.number);
  }
  const pairs = combine(first.pairs, pair(again).pairs);
  const places = new Set(pairs.map(namePlace));
  return {
    pairs,
    stranded: first.stranded,
    untied: first.untied.filter((sent) => !places.has(namePlace(sent))),
    commits: events.filter(({ type }) => type === 'commit').length,
    publishes: events.flatMap((event) => (event.type === 'publish' ? event.messages : [])).length,
    scriptMs: endedAt - script.startedAt,
    tailMs,
  };
}

async function runFirst(service: ObservedService): Promise<{ script: Launch; from: number }> {
  for (let isRetry = false; ; isRetry = true) {
    await service.startAfresh();
    service.learnReadiness();
    const from = service.events.length;
    const script = service.startScript();
    await service.finish(script);
    if (hasPassed(script)) return { script, from };
    // A service can pause for long between its first connection and its port, as for migrations.
    const isServed = service.events.slice(from).some(({ type }) => type === 'begin');
    if (isRetry || !(await service.until(() => service.hasNewPort(), isServed ? 0 : 10_000)))
      throw service.describeFailure(
        script,
        'The script failed without a kill',
        'script-failed',
        'Start the service yourself, and make the script pass first.',
      );
    service.learnReadiness();
    await service.kill(script.number);
  }
}

/** Waits until no job runs, and nothing has been published for some time. */
export async function settle(service: ObservedService, from: number, quietMs: number): Promise<void> {
  const since = now();
  await service.until(() => {
    const events = service.events.slice(from);
    const count = (type: string): number => events.filter((event) => event.type === type && isOfJob(event)).length;
    const lastAt = events.findLast(({ type }) => type === 'publish')?.at ?? 0;
    return count('begin') <= count('end') && now() - Math.max(since, lastAt) > quietMs;
  }, 6 * quietMs);
}

function isOfJob(event: CrashEvent): boolean {
  return 'unit' in event && event.unit?.kind === 'job';
}

/** A request that has committed and not published may leave that to a relay, which polls. */
function hasSilentUnit(events: readonly CrashEvent[]): boolean {
  const listUnits = (type: 'commit' | 'publish'): Set<string> =>
    new Set(events.flatMap((event) => (event.type === type ? (event.unit?.id ?? []) : [])));
  return !listUnits('commit').isSubsetOf(listUnits('publish'));
}

/** Returns a test that is only evaluated again when there are new events. */
export function onNewEvents({ events }: ObservedService, test: () => boolean): () => boolean {
  let [count, result] = [-1, false];
  return () => {
    if (count !== events.length) [count, result] = [events.length, test()];
    return result;
  };
}

function listIds({ pairs }: Pairing): ReadonlySet<string> {
  return new Set(pairs.map(({ id }) => id));
}

function combine(first: readonly Pair[], second: readonly Pair[]): readonly LearnedPair[] {
  const earlier = new Map(first.map((pair) => [pair.id, pair]));
  const repeated = second.map((pair) => ({ ...confirm(pair, earlier.get(pair.id)), isRepeatable: true }));
  const [ids, places] = [new Set(second.map(({ id }) => id)), new Set(second.map(namePlace))];
  // A relay publishes for many handlers from one place.
  const isReplaced = (pair: Pair): boolean =>
    ids.has(pair.id) || (pair.publish.unit !== undefined && places.has(namePlace(pair)) && isChance(pair));
  const once = first.filter((pair) => !isReplaced(pair));
  return [...repeated, ...once.map((pair) => ({ ...pair, isRepeatable: false, hasNewIds: false }))];
}

/** After a reset, the first row of each table has the id 1. */
function isChance({ anchor }: Pair): boolean {
  return anchor.ties.every(({ leaf }) => leaf.value.length < 4);
}

/** Keeps the ties that both runs have. */
function confirm(pair: Pair, earlier: Pair | undefined): Pair & { readonly hasNewIds: boolean } {
  const before = new Map(earlier?.anchor.ties.map((tie) => [tie.leaf.path, tie]));
  const ties = pair.anchor.ties
    .map(({ leaf, slots }) => {
      const paths = new Set(before.get(leaf.path)?.slots.map(({ path }) => path));
      return { leaf, slots: slots.filter(({ path }) => paths.has(path)) };
    })
    .filter(({ slots }) => slots.length > 0);
  if (ties.length === 0) return { ...pair, hasNewIds: false };
  const atPublish: KillPoint = { ...pair.atPublish, ties };
  return {
    ...pair,
    anchor: { ...pair.anchor, ties },
    atPublish,
    early: pair.early === pair.atPublish ? atPublish : pair.early,
    hasNewIds: ties.some(({ leaf }) => leaf.value !== before.get(leaf.path)?.leaf.value),
  };
}
