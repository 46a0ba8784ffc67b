// Finds the code that runs again and again by itself.
import type { Entry, FunctionRef, Subscriber } from '../../core/finding.js';
import { takesJobs } from '../../core/jobs.js';
import type { Span } from '../../core/place.js';
import type { Expression, FileFacts } from '../../ir/facts.js';
import { dotted, visitFile } from '../../ir/visit.js';
import type { PublishEffect } from '../domain/effects.js';
import { CRON_PATTERN } from '../heuristics/stakes.js';
import type { InterpreterState } from '../interpreter/state.js';
import type { Walk } from '../paths/walk-result.js';
import { spanOf } from '../symbols/keys.js';

/** An entry of the project, and what a run of it publishes. */
export interface Run {
  readonly ref: FunctionRef;
  readonly entry: Entry;
  readonly walk: Pick<Walk, 'publishes'>;
}

/** Returns the functions, and the branches of workers, that a schedule or an interval runs. */
export function listScheduled(
  state: InterpreterState,
  entries: readonly Run[],
  subscribers: readonly Subscriber[],
): readonly Span[] {
  const publishes = [...new Set(entries.flatMap(({ walk }) => walk.publishes.map(({ effect }) => effect)))];
  return [
    ...entries.filter(({ entry }) => entry === 'cron').map(({ ref }) => ref.span),
    ...subscribers.flatMap((subscriber) => findRepeatedWork(subscriber, publishes)),
    ...[...state.program.files.values()].flatMap((facts) => listTimedCallbacks(state, facts)),
  ];
}

/** A worker that also takes other jobs is scheduled only in the branch of the repeating one. */
function findRepeatedWork(subscriber: Subscriber, publishes: readonly PublishEffect[]): readonly Span[] {
  const { destination, span, branches = [] } = subscriber;
  const taken = publishes.filter(
    (each) => destination !== null && each.destination === destination && takesJobs(subscriber, each),
  );
  const repeating = taken.filter(({ isSchedule }) => isSchedule === true);
  if (repeating.length > 0 && repeating.length === taken.length) return [span];
  return branches
    .filter(({ jobs }) => repeating.some((each) => each.jobs?.some((job) => jobs.includes(job))))
    .map((branch) => branch.span);
}

/** Returns the functions that are given to `setInterval` or a scheduler, or that stand next to a crontab's pattern. */
function listTimedCallbacks({ program, catalog }: InterpreterState, facts: FileFacts): readonly Span[] {
  const { file, functions } = facts;
  const isScheduler = (callee: Expression): boolean => {
    const name = dotted(callee);
    const symbol = name === null ? null : program.lookup(file, name.split('.')[0] ?? '');
    return name === 'setInterval' || (symbol?.kind === 'external' && catalog.isScheduler(symbol.module));
  };
  const findFunctions = (e: Expression): readonly Span[] => {
    if (e.kind === 'function') return [spanOf(file, e)];
    if (e.kind !== 'name') return [];
    const symbol = program.lookup(file, e.name);
    if (symbol?.kind === 'function') return [spanOf(symbol.file, program.functionFact(symbol.file, symbol.id))];
    return functions.filter(({ name }) => name === e.name).map((each) => spanOf(file, each));
  };
  const found: Span[] = [];
  visitFile(facts, (e) => {
    const isCall = e.kind === 'call' || e.kind === 'new';
    const parts = isCall ? e.args : e.kind === 'object' ? e.properties.map(({ value }) => value) : [];
    if (
      parts.some((each) => each.kind === 'string' && CRON_PATTERN.test(each.value)) ||
      (isCall && isScheduler(e.callee))
    )
      found.push(...parts.flatMap(findFunctions));
  });
  return found;
}
