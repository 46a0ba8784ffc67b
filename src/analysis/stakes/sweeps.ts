// Tells whether a scheduled task of the project reads a finding's table and sends the same job, which makes up for a lost one.
import type { Finding, Publish, ResolvedCall, Subscriber } from '../../core/finding.js';
import { isSameSpan, isWithin, type Span } from '../../core/place.js';
import type { Stake } from '../../core/stake.js';
import { ownExpressions, allSteps } from '../../ir/visit.js';
import type { PublishEffect } from '../domain/effects.js';
import { lineAt } from '../interpreter/state.js';
import { spanKey } from '../symbols/keys.js';
import { encloses, listFunctionsAround } from '../warnings/site.js';
import type { Project } from './not-kept.js';
import { listScheduled, type Run } from './schedules.js';
import { toPlainName, type SetState } from './stuck.js';

/** One way from a scheduled task to a publish. */
interface Sweep {
  readonly task: Span;
  readonly effect: PublishEffect;
  /** The calls on that way, and then the publish. */
  readonly calls: readonly Span[];
}

/** How many calls below a task its query and its publish may be. */
const MOST_CALLS = 3;

/** Returns a function that finds the sweep of a finding. If its write sets a state, the sweep's query has to name that. */
export function sweepsIn(
  project: Project,
  entries: readonly Run[],
  subscribers: readonly Subscriber[],
): (finding: Finding, states: readonly SetState[]) => Stake | undefined {
  let sweeps: readonly Sweep[] | undefined;
  const listQueries = queriesIn(project);
  return ({ handler, publish, writes }, states) => {
    sweeps ??= listSweeps(listScheduled(project.state, entries, subscribers), entries);
    const own = (publish.path[0] ?? publish).span;
    // The message is about the row whose state is set, or else about the last that is written.
    const tables = [...states.map(({ write }) => write), ...writes.slice(-1)].flatMap(({ target }) => target ?? []);
    for (const { task, effect, calls } of sweeps) {
      if (!isSameJob(effect, publish) || isWithin(handler.span, task)) continue;
      // A task that runs the handler's write again is no sweep.
      if (calls.some((call) => isSameSpan(call, own)) && isWithin(own, handler.span)) continue;
      const table = tables.find((target) => {
        const wanted = states.filter(({ write }) => write.target === target).flatMap(({ values }) => values);
        const words = [target.replace(/(?:Model|Entity)$/, ''), ...wanted].map(toPlainName);
        return listQueries(task).some((query) => words.every((word) => query.includes(word)));
      });
      if (table === undefined) continue;
      const { file } = task;
      const line = lineAt(project.state, file, task.start);
      return {
        kind: 'repeated',
        file,
        line,
        text: `A scheduled task reads ${table} and sends the same message (${file}:${line}), so a loss may only delay it.`,
      };
    }
    return undefined;
  };
}

function listSweeps(tasks: readonly Span[], entries: readonly Run[]): readonly Sweep[] {
  const byFile = Map.groupBy(tasks, ({ file }) => file);
  return entries.flatMap(({ walk }) =>
    walk.publishes.flatMap(({ stack, effect }) => {
      const calls = [...stack, effect].map(({ span }) => span);
      const around = calls
        .slice(-1 - MOST_CALLS)
        .flatMap((call) => byFile.get(call.file)?.filter((task) => isWithin(call, task)) ?? []);
      return around.slice(-1).map((task) => ({ task, effect, calls }));
    }),
  );
}

function isSameJob({ bus, destination, jobs }: PublishEffect, publish: Publish): boolean {
  if (bus !== publish.bus || destination === null || destination !== publish.destination) return false;
  return publish.jobTitle === undefined && jobs?.join() === publish.jobs?.join();
}

/** Returns a function that lists the statements in or below some code that read the database, as plain names. */
function queriesIn({ state, workspace }: Project): (span: Span) => readonly string[] {
  let byFile: ReadonlyMap<string, readonly ResolvedCall[]> | undefined;
  const toStatement = (span: Span): string => {
    const [fn] = listFunctionsAround(state.program, span);
    const parts = allSteps(fn?.body ?? []).flatMap(ownExpressions);
    const { start, end } = parts.find((each) => encloses(each, span)) ?? span;
    return toPlainName(workspace.read(span.file)?.slice(start, end) ?? '');
  };
  const known = new Map<string, readonly string[]>();
  const list = (span: Span, depth = 0): readonly string[] =>
    known.getOrInsertComputed(`${spanKey(span)}#${depth}`, () => {
      byFile ??= Map.groupBy(state.calls.values(), (call) => call.span.file);
      const queries = (byFile.get(span.file) ?? [])
        .filter((call) => isWithin(call.span, span))
        .flatMap(({ callee, effects, receiver, span: at }) => {
          const isQuery = effects.read || (receiver !== null && !effects.write);
          const below = callee.kind === 'project' && depth < MOST_CALLS ? callee.functions : [];
          return [...(isQuery ? [toStatement(at)] : []), ...below.flatMap((each) => list(each.span, depth + 1))];
        });
      return [...new Set(queries)];
    });
  return list;
}
