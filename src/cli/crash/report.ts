// Names the results of a crash test, and links them to the scan's handlers.
import path from 'node:path';
import { UNNAMED_JOB } from '../../core/jobs.js';
import { lineIn } from '../../core/place.js';
import type { Commit } from '../../crash/events.js';
import { createLinker, type Known } from '../../crash/handlers.js';
import type { Sent } from '../../crash/pairs.js';
import type { LearnedPair, Recording } from '../../crash/record.js';
import type { ObservedService } from '../../crash/service.js';
import { readCommit, readMessage } from '../../crash/values.js';
import { toSeconds, type Judgement } from '../../crash/verdicts.js';
import type { HandlerState } from '../../plan/handlers.js';
import { createLocator } from '../../workspace/source-maps.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { createSourceTest } from '../prove/subjects.js';
import type { ReadProject } from '../facts.js';

export interface Result extends Judgement {
  /** The request or job, the tables and the message. */
  readonly name: string;
  readonly unit: string | null;
  readonly tables: readonly string[];
  readonly message: string | null;
  readonly handler: HandlerState | null;
  /** The handler has made the commit behind which the kill fell. */
  readonly hasWritten: boolean;
  readonly isLastWrite: boolean;
}

export interface Report {
  readonly commits: number;
  readonly publishes: number;
  readonly results: readonly Result[];
  readonly notReached: readonly HandlerState[];
  readonly blockedHosts: readonly string[];
}

interface Findings {
  readonly recording: Recording;
  readonly judgements: ReadonlyMap<LearnedPair, Judgement>;
  /** How long the recording has waited for the rows of an outbox. */
  readonly waitMs: number;
  readonly service: Pick<ObservedService, 'scripts' | 'blockedHosts'>;
}

interface Reporter {
  /** A script may write and publish by itself, to prepare a request or a job. That is no handler. */
  isTried(sent: Sent, scripts: ReadonlySet<number>): boolean;
  toReport(findings: Findings): Report;
}

export function isFault({ verdict }: Judgement): boolean {
  return verdict === 'lost' || verdict === 'phantom';
}

export function createReporter(
  { cwd, workspace }: CommandContext,
  project: ReadProject,
  script: readonly string[],
): Reporter {
  const known = listHandlers(workspace, project);
  const link = createLinker(known, {
    locate: createLocator(cwd),
    isSource: createSourceTest(workspace),
    read: (file) => workspace.read(file),
  });
  const scriptFiles = script.flatMap((word) => word.split(/\s+/)).map((word) => path.resolve(cwd, word));
  const isTried: Reporter['isTried'] = (sent, scripts) =>
    !scripts.has(sent.publish.launch) ||
    link(sent).reached.some(({ file }) => !scriptFiles.includes(path.resolve(cwd, file)));
  const toReport = ({ recording, judgements, waitMs, service }: Findings): Report => {
    const reached = new Set<HandlerState>();
    const toResult = (judgement: Judgement, sent?: Sent, commit?: Commit): Result => {
      const { handler, hasWritten, reached: others } = link(sent, commit);
      for (const { state } of others) reached.add(state);
      const names = { ...listNames(sent, commit), name: nameStep(sent, commit) };
      return { ...judgement, ...names, handler: handler?.state ?? null, hasWritten, isLastWrite: true };
    };
    const reason = `stored in an outbox, from which nothing took it within ${toSeconds(waitMs)}, even without a kill`;
    const stranded: Judgement = { verdict: 'lost', reason };
    const unseen: Judgement = { verdict: 'cannot-tell', reason: 'stored in an outbox, but no publish of it was seen' };
    const results = [
      ...[...judgements].map(([pair, judgement]) => ({
        ...toResult(judgement, pair, pair.anchor.step),
        isLastWrite: pair.isLastWrite,
      })),
      ...recording.stranded.map(({ commit, isTouched }) => toResult(isTouched ? unseen : stranded, undefined, commit)),
      ...recording.untied
        .filter((sent) => isTried(sent, service.scripts))
        .map((sent) => toResult({ verdict: 'cannot-tell', reason: 'no commit before it held one of its ids' }, sent)),
    ];
    return {
      commits: recording.commits,
      publishes: recording.publishes,
      results,
      notReached: project.facts.handlers.filter((handler) => !reached.has(handler)),
      blockedHosts: [...service.blockedHosts],
    };
  };
  return { isTried, toReport };
}

export function nameStep(sent?: Sent, commit?: Commit): string {
  const { unit, tables, message } = listNames(sent, commit);
  return [unit ?? 'a timer', tables.join(', '), message].filter(Boolean).join(' → ');
}

function listNames(sent?: Sent, commit?: Commit): Pick<Result, 'unit' | 'tables' | 'message'> {
  const message = sent === undefined ? null : readMessage(sent.message);
  // A word in a path or a name can be a value, such as a user's name. One that tells a kind or a state is the code's own.
  const isValue = (word: string): boolean =>
    [...(message?.body ?? []), ...((commit && readCommit(commit).byValue.get(word)) ?? [])].some(
      ({ key, value }) => value === word && !/type|kind|stat[eu]|event|action|destination|queue|topic/i.test(key),
    );
  // The first word names the resource or the queue, and a job's name is whole in an outbox's row.
  const mask = (name: string, words: RegExp): string => name.replace(words, (word) => (isValue(word) ? '*' : word));
  const unit = commit?.unit ?? sent?.publish.unit;
  return {
    unit: unit === undefined ? null : mask(unit.label, unit.kind === 'request' ? /(?<=\/.+\/)[^/]+/g : laterWords),
    tables: [...new Set(commit?.writes.map(({ table }) => table))],
    message: message && mask(message.label, laterWords),
  };
}

const laterWords = /(?<=[.:]|\/.+\/)[^/.:]+/g;

function listHandlers(
  workspace: Workspace,
  { analysis: { result }, facts }: ReadProject,
): readonly (Known & { state: HandlerState })[] {
  const functions = [...result.findings, ...result.safe].flatMap(({ handler }) => handler ?? []);
  const ends = new Map(functions.map(({ file, line, span }) => [`${file}:${line}`, span.end]));
  return facts.handlers.map((state) => {
    const { file, line, name, events, findings, storedTypes } = state;
    const publishes = findings.map(({ publish }) => publish);
    return {
      state,
      file,
      line,
      name,
      storedTypes,
      lastLine: lineIn(workspace.read(file) ?? '', ends.get(`${file}:${line}`) ?? 0),
      destinations: [...events, ...publishes.flatMap(({ destination }) => destination ?? [])],
      jobs: publishes.flatMap(({ jobs = [] }) => jobs).filter((job) => job !== UNNAMED_JOB),
      tables: findings.flatMap(({ writes }) => writes.flatMap(({ target }) => target ?? [])),
    };
  });
}
