// Assigns the rows' commit notes to the handlers, and says what share of each one's events committed with a write.
import { oncePerObject } from '../core/memo.js';
import type { Protection } from '../core/outcome.js';
import { weakestOf } from '../core/protection.js';
import type { CommitCount } from '../ops/commit-notes.js';
import { listCommitCounts, type ProjectFacts } from './facts.js';
import type { HandlerState } from './handlers.js';
import { isDisproved } from './proofs.js';

export interface Measured {
  /** The rows that have a note. */
  readonly rows: number;
  readonly withWrite: number;
  /** `withWrite` divided by `rows`. */
  readonly share: number;
  /** The rows before which the scope saw no write that succeeded. */
  readonly noWrite: number;
  /** What ended the holds of the other rows, most frequent first. */
  readonly earlyCommits: readonly { readonly reason: string; readonly at: string | null; readonly rows: number }[];
}

export interface Measurements {
  readonly byHandler: ReadonlyMap<HandlerState, Measured>;
  /** Scopes that fit no handler, or several, as in a bundle without a source map. */
  readonly unassigned: readonly (Measured & { readonly scope: string })[];
}

export const measureProtection = oncePerObject((facts: ProjectFacts): Measurements => {
  const { handlers } = facts;
  const owners = new Map<CommitCount, HandlerState | null>();
  for (const [service, commits] of listCommitCounts(facts)) {
    const own = handlers.filter((handler) => isRewritten(handler) && (service === '' || handler.service === service));
    for (const each of commits) owners.set(each, findHandler(each, own));
  }
  const groups = [...Map.groupBy([...owners.keys()], (each) => owners.get(each) ?? each.scope)];
  return {
    byHandler: new Map(groups.flatMap(([key, counts]) => (typeof key === 'string' ? [] : [[key, sumUp(counts)]]))),
    unassigned: groups.flatMap(([key, counts]) => (typeof key === 'string' ? { scope: key, ...sumUp(counts) } : [])),
  };
});

/** Returns the stated protection, lowered to what the rows show. They never raise it: another run may take another path. */
export function lowerToMeasured(
  stated: Protection | undefined,
  measured: Measured | undefined,
): Protection | undefined {
  if (stated === undefined || measured === undefined) return stated;
  if (measured.withWrite === 0) return 'gap';
  return measured.earlyCommits.length > 0 ? weakestOf([stated, 'conditional']) : stated;
}

export function findActualProtection(handler: HandlerState, facts: ProjectFacts): Protection | undefined {
  if (isDisproved(facts.proofs?.get(handler))) return 'gap';
  return lowerToMeasured(handler.protection, measureProtection(facts).byHandler.get(handler));
}

/** Returns null unless the rows show less than the handler states. */
export function describeContradiction({ label, protection }: HandlerState, measured: Measured): string | null {
  if (protection === undefined || lowerToMeasured(protection, measured) === protection) return null;
  return `'${label}' states the protection ${protection}, but ${describeMeasured(measured)}.`;
}

function isRewritten({ stage, protection }: HandlerState): boolean {
  return stage !== 'legacy' || protection !== undefined;
}

/** Handlers share types, and deployed code may be compiled or older. So each clue only narrows the choice. */
function findHandler({ type, scope, caller }: CommitCount, handlers: readonly HandlerState[]): HandlerState | null {
  const [, file = '', line = '0'] = /^(.*?):(\d+)(?::\d+)?$/.exec(scope.replaceAll('\\', '/')) ?? [];
  const lastWord = (name: string): string | undefined => /([\w$]+)\]?$/.exec(name)?.[1];
  const storing = handlers.filter(({ storedTypes }) => storedTypes.length === 0 || storedTypes.includes(type));
  const inFile = keepBest(storing, (handler) => countCommonParts(handler.file, file));
  const named = keepBest(inFile, ({ name }) => Number(caller !== '' && lastWord(name) === lastWord(caller)));
  const isAbove = (handler: HandlerState): boolean => isSameFile(handler.file, file) && handler.line <= Number(line);
  const [found, other] = keepBest(named, (handler) => (isAbove(handler) ? handler.line : 0));
  if (found === undefined || other !== undefined) return null;
  return found.storedTypes.length > 0 || countCommonParts(found.file, file) > 0 ? found : null;
}

function keepBest<T>(all: readonly T[], score: (each: T) => number): readonly T[] {
  const best = Math.max(...all.map(score));
  return all.filter((each) => score(each) === best);
}

function isSameFile(one: string, other: string): boolean {
  return `/${one}`.endsWith(`/${other}`) || other.endsWith(`/${one}`);
}

/** Counts the equal parts at the ends of two paths, whatever their extensions. */
function countCommonParts(one: string, other: string): number {
  const split = (file: string): readonly string[] =>
    file
      .replace(/\.\w+$/, '')
      .split('/')
      .reverse();
  const [parts, others] = [split(one), split(other)];
  const end = parts.findIndex((part, index) => part !== others[index]);
  return end < 0 ? parts.length : end;
}

function sumUp(counts: readonly CommitCount[]): Measured {
  const total = (some: readonly CommitCount[]): number => some.reduce((sum, { count }) => sum + count, 0);
  const early = counts.filter(({ reason }) => reason !== null && reason !== 'no-write');
  const earlyCommits = [...Map.groupBy(early, ({ reason }) => reason ?? '')]
    .flatMap(([reason, same]) =>
      [...Map.groupBy(same, ({ at }) => at)].map(([at, own]) => ({ reason, at, rows: total(own) })),
    )
    .sort((one, other) => other.rows - one.rows || Number(one.at === null) - Number(other.at === null));
  const [rows, withWrite] = [total(counts), total(counts.filter(({ reason }) => reason === null))];
  return { rows, withWrite, share: withWrite / rows, noWrite: rows - withWrite - total(early), earlyCommits };
}

/** `9 of 10 events (90%) committed with a write; 1 after an early commit, most often at src/a.ts:7 (output)` */
export function describeMeasured({ rows, withWrite, noWrite, earlyCommits: [usual] }: Measured): string {
  const percent = Math.floor((withWrite * 100) / rows);
  const parts = [`${withWrite} of ${rows} ${rows === 1 ? 'event' : 'events'} (${percent}%) committed with a write`];
  if (usual !== undefined) {
    const cause = usual.at === null ? `for the reason '${usual.reason}'` : `at ${usual.at} (${usual.reason})`;
    parts.push(`${rows - withWrite - noWrite} after an early commit, most often ${cause}`);
  }
  if (noWrite > 0) parts.push(`for ${noWrite} the scope saw no write that succeeded`);
  return parts.join('; ');
}
