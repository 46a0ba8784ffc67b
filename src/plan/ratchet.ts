import { OUTBOX, type Finding } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import type { Problem } from '../core/problem.js';
import { describeWarning } from '../core/warning.js';
import { hasCodemod } from '../rewrite/typescript/reading/stacks/supported.js';
import { newDualWrite, staleBaseline, stageRegression, type CodeRule } from '../check/code-rules.js';
import { eventOf, type HandlerState } from './handlers.js';
import type { AcceptedFaults, BaselineEntry } from '../workspace/baseline.js';

/** A problem and what tells it from others of its rule, whatever lines move. */
export interface KeyedProblem extends Problem {
  readonly key: string;
  readonly handler: string;
}

/** What the baseline records of the handlers as they are. A dual write that a comment leaves is new again without it. */
export function toBaseline(handlers: readonly HandlerState[]): readonly BaselineEntry[] {
  const ignored = listIgnoredIds(handlers);
  return toEntries(handlers).filter(({ id }) => id === null || !ignored.has(id));
}

function listIgnoredIds(handlers: readonly HandlerState[]): ReadonlySet<string> {
  return new Set(
    handlers.flatMap(({ findings }) => findings).flatMap(({ id, ignored }) => (ignored === undefined ? [] : id)),
  );
}

function toEntries(handlers: readonly HandlerState[]): readonly BaselineEntry[] {
  return handlers.flatMap(({ file, name, findings, events }) => {
    const published = findings.map((finding): BaselineEntry => ({
      id: finding.id,
      stage: finding.stage,
      file,
      handler: name,
      event: eventOf(finding),
      ...(finding.protection === 'gap' && { gap: true }),
    }));
    const stored = events.filter((event) => !published.some((entry) => entry.event === event));
    return [
      ...published,
      ...stored.map((event): BaselineEntry => ({ id: null, stage: 'outbox-only', file, handler: name, event })),
    ];
  });
}

/** Compares the handlers with the baseline. Null: there is none, and every dual write is new. What files hold that were not read is not known to be gone. */
export function compareWithBaseline(
  handlers: readonly HandlerState[],
  baseline: readonly BaselineEntry[] | null,
  notRead: ReadonlySet<string> = new Set(),
): readonly KeyedProblem[] {
  const today = toEntries(handlers);
  const ignored = listIgnoredIds(handlers);
  const skipsGuesses = baseline !== null && !listsConfirmedGuess(handlers, baseline);
  const abouts = new Map(handlers.flatMap((handler) => aboutFindings(handler, skipsGuesses)));
  const aboutOf = ({ id, handler }: BaselineEntry): About =>
    abouts.get(id ?? '') ?? { fix: `${invocation} explain ${shellWord(handler)}`, line: 1 };
  const legacy = today.filter(({ stage }) => stage === 'legacy');
  const gone = (baseline ?? []).filter(
    (known) => known.stage === 'legacy' && !notRead.has(known.file) && !legacy.some((entry) => isSame(known, entry)),
  );
  const moved = new Map<BaselineEntry, BaselineEntry>();
  const problems = legacy.flatMap((entry): KeyedProblem[] => {
    const about = aboutOf(entry);
    const before = baseline?.find((known) => known.stage !== 'legacy' && isSame(known, entry));
    if (before !== undefined) return [regression(entry, before, about)];
    if (baseline?.some((known) => known.stage === 'legacy' && isSame(known, entry)) === true) return [];
    const origin = gone.find(
      (known) => known.handler === entry.handler && isSameEvent(known, entry) && ![...moved.values()].includes(known),
    );
    if (origin !== undefined) moved.set(entry, origin);
    return origin === undefined
      ? [newProblem({ ...entry, handler: about.title ?? entry.handler }, about, baseline === null)]
      : [];
  });
  const stillGone = gone.filter((known) => ![...moved.values()].includes(known));
  const protectedBefore = (baseline ?? []).filter(({ stage, gap }) => stage !== 'legacy' && gap !== true);
  const newGaps = today.filter((entry) => entry.gap === true && protectedBefore.some((known) => isSame(known, entry)));
  return [
    ...problems.filter(({ key }) => !ignored.has(key)),
    ...newGaps.map((entry) => newGap(entry, aboutOf(entry))),
    ...[...moved].map(([entry, origin]) => move(entry, origin, aboutOf(entry))),
    ...stillGone.map((known) => stale(known, today)),
  ];
}

/** By id; an event that only the outbox publishes has none. */
function isSame(a: BaselineEntry, b: BaselineEntry): boolean {
  if (a.id !== null && b.id !== null) return a.id === b.id;
  return a.file === b.file && a.handler === b.handler && isSameEvent(a, b);
}

/** Baselines up to 0.3.0 have one text for all events whose name the code does not tell, and later ones call Bull `bullmq`. */
function isSameEvent(known: BaselineEntry, { event }: BaselineEntry): boolean {
  if (known.event === 'a message through bullmq' && event === 'a message through bull') return true;
  return known.event === event || (known.event === 'an event without a name' && event.startsWith('a message '));
}

/** Where a problem is, and the command that mends it or, where no codemod is for its libraries, says how to. */
interface About {
  readonly line: number;
  readonly fix: string;
  readonly title?: string | undefined;
  /** Why the finding does not fail the check if it is new. */
  readonly excuse?: string | undefined;
}

/** Baselines up to 0.11.0 leave out all findings that go by a package's names. One that lists any is later. */
function listsConfirmedGuess(handlers: readonly HandlerState[], baseline: readonly BaselineEntry[]): boolean {
  return handlers
    .flatMap(({ findings }) => findings)
    .some(
      ({ id, isConfirmedGuess }) =>
        isConfirmedGuess === true && baseline.some((known) => known.id === id && known.stage === 'legacy'),
    );
}

function findExcuse({ warning, isConfirmedGuess }: Finding, skipsGuesses: boolean): string | undefined {
  if (warning !== undefined) return describeWarning(warning);
  if (isConfirmedGuess !== true || !skipsGuesses) return undefined;
  return 'Only a warning: it goes through a package without an adapter, and the baseline lists no such dual write yet.';
}

function aboutFindings(
  { findings, subject, stage }: HandlerState,
  skipsGuesses: boolean,
): readonly (readonly [id: string, About])[] {
  const canRewrite = stage === 'legacy' && findings.every(hasCodemod);
  return findings.map((finding) => {
    const { id, publish, handler } = finding;
    const line = publish.path[0]?.line ?? (publish.file === handler.file ? publish.line : handler.line);
    return [
      id,
      {
        line,
        title: handler.title,
        excuse: findExcuse(finding, skipsGuesses),
        fix: canRewrite
          ? `${invocation} rewrite ${shellWord(subject)} --to dual-publish --write`
          : `${invocation} explain ${id}`,
      },
    ];
  });
}

function newProblem(entry: BaselineEntry, { line, fix, excuse }: About, isFirst: boolean): KeyedProblem {
  const accept = isFirst
    ? "There is no baseline yet: 'outboxify check --update-baseline' accepts the dual writes of today."
    : "'outboxify check --update-baseline' accepts it.";
  const risk = `'${entry.handler}' writes and publishes '${entry.event}' without a transaction that covers both: a crash or a rollback between them is not noticed.`;
  if (excuse === undefined) return problem(newDualWrite, entry, { line, message: `${risk} ${accept}`, fix });
  const message = `${risk} ${excuse} ${accept}`;
  return problem({ ...newDualWrite, severity: 'warning' }, entry, { line, message, fix });
}

function regression(entry: BaselineEntry, before: BaselineEntry, { line, fix }: About): KeyedProblem {
  const message = `'${entry.handler}' was at '${before.stage}' for '${entry.event}' and is legacy again: its event is not stored with the write any more and can be lost.`;
  return problem(stageRegression, entry, { line, message, fix });
}

function newGap(entry: BaselineEntry, { line }: About): KeyedProblem {
  const message = `'${entry.handler}' stored '${entry.event}' with its write and now has a gap: a crash between the two loses the event.`;
  return problem(stageRegression, entry, { line, message, fix: `${invocation} explain ${entry.id ?? ''}` });
}

/** An accepted dual write whose file was renamed is no new one. */
function move(entry: BaselineEntry, origin: BaselineEntry, { line }: About): KeyedProblem {
  const message = `The dual write of '${entry.handler}' with '${entry.event}' that the baseline accepts in '${origin.file}' has moved here.`;
  return problem(staleBaseline, entry, { line, message, fix: `${invocation} check --update-baseline` });
}

function stale(entry: BaselineEntry, today: readonly BaselineEntry[]): KeyedProblem {
  const hasGap = today.some((each) => each.gap === true && isSame(entry, each));
  const message = hasGap
    ? `'${entry.handler}' now stores '${entry.event}', but a crash in its gap still loses that event. The baseline lists it as legacy.`
    : `The dual write of '${entry.handler}' with '${entry.event}' is gone and the baseline still accepts it.`;
  return problem(staleBaseline, entry, { line: 1, message, fix: `${invocation} check --update-baseline` });
}

function problem(
  rule: CodeRule,
  { id, file, handler, event }: BaselineEntry,
  about: { readonly line: number; readonly message: string; readonly fix: string },
): KeyedProblem {
  const { line, message, fix } = about;
  return {
    rule: rule.id,
    severity: rule.severity,
    subject: 'code',
    object: file,
    file,
    line,
    message,
    fix,
    key: id ?? `${file}#${handler}#${event}`,
    handler,
  };
}

/** The faults of hand-made outboxes and of scopes of one write, as a baseline keeps them: by rule and file, since lines move. */
export function toAccepted(faults: readonly Problem[]): readonly AcceptedFaults[] {
  const counts = new Map<string, AcceptedFaults>();
  for (const { rule, file } of faults)
    counts.set(`${rule}\0${file}`, { rule, file, count: (counts.get(`${rule}\0${file}`)?.count ?? 0) + 1 });
  return [...counts.values()];
}

/** The handlers without the findings that a fault of an outbox tells of: it says better what to do. */
export function withoutFaults(handlers: readonly HandlerState[], faults: readonly Problem[]): readonly HandlerState[] {
  const told = new Set(faults.map(({ file, line }) => `${file}:${line}`));
  const isTold = ({ publish }: Finding): boolean =>
    publish.bus === OUTBOX && told.has(`${publish.file}:${publish.line}`);
  return handlers.map((handler) => ({
    ...handler,
    findings: handler.findings.filter((finding) => !isTold(finding)),
    events: handler.events.filter(
      (event) => !handler.findings.some((finding) => isTold(finding) && eventOf(finding) === event),
    ),
  }));
}

/** What the baseline does not accept. Where a file has more of a kind than it had, all of them are named: which one is new can't be told. */
export function newFaults(faults: readonly Problem[], accepted: readonly AcceptedFaults[]): readonly Problem[] {
  const more = toAccepted(faults).filter(
    ({ rule, file, count }) =>
      count > (accepted.find((known) => known.rule === rule && known.file === file)?.count ?? 0),
  );
  return faults.filter(({ rule, file }) => more.some((each) => each.rule === rule && each.file === file));
}
