import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { findOtherLanguages, listNotRead } from '../../core/not-read.js';
import type { Problem } from '../../core/problem.js';
import type { Finding } from '../../core/finding.js';
import { nameChange } from '../../check/history/branch.js';
import { historyProblems, historyRules } from '../../check/history/check.js';
import { lostIndexProblems } from '../../check/history/hand-made.js';
import { missingTableProblems } from '../../check/history/missing.js';
import { modelProblems } from '../../check/history/models.js';
import { findOutboxQueries, outboxProblems } from '../../check/outboxes/check.js';
import type { OutboxQuery } from '../../check/outboxes/queries.js';
import { outboxRules } from '../../check/outboxes/rules.js';
import { codeRules, newDualWrite } from '../../check/code-rules.js';
import { deliveryProblems } from '../../plan/delivery-problems.js';
import { eventFaultProblems, eventSetUpProblems } from '../../plan/event-problems.js';
import type { ProjectFacts } from '../../plan/facts.js';
import { idleCommentProblems } from '../../plan/idle-comments.js';
import { joinProblems } from '../../plan/join-problems.js';
import { killProblems } from '../../plan/kill-problems.js';
import { filesNotRead, notReadProblems } from '../../plan/not-read.js';
import {
  compareWithBaseline,
  newFaults,
  toAccepted,
  toBaseline,
  withoutFaults,
  type KeyedProblem,
} from '../../plan/ratchet.js';
import { mailHandlersOf } from '../../plan/handlers.js';
import { count } from '../../report/figures.js';
import { baselineFile, parseAcceptedFaults, parseBaseline, writeBaseline } from '../../workspace/baseline.js';
import { changedSince, fileAt, hasRevision, isRepository, openCommit } from '../../workspace/git.js';
import { resolveServices } from '../../workspace/services.js';
import { memoryWorkspace, type Workspace } from '../../workspace/workspace.js';
import { assertProject, hasTables, isPhpProject, isProject, openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { readProject } from '../facts.js';
import { saveChanges } from '../git/save.js';
import { findJob, findPlace } from '../ci/place.js';
import { baselineSummary } from '../git/summaries.js';
import { withoutSubscriberFiles } from '../subscribers.js';
import type { CheckOptions } from '../options.js';
import { findDestinationProblems } from './destinations.js';
import { findInboxProblems } from './inboxes.js';
import { findMeasuredProblems } from './measured.js';
import { renderProblems } from './render.js';
import { checkTables } from './tables.js';
import { findRuntimeProblems } from './runtime.js';
import { findScopeProblems } from './scopes.js';
import { findVersionProblems } from './versions.js';

const ACCEPT_TODAYS =
  "Next: accept today's dual writes, so that only a new one fails. Run 'outboxify check --update-baseline'.";

/** What one part of the check says. */
export interface Part {
  readonly problems: readonly (Problem & Partial<KeyedProblem>)[];
  readonly checked: readonly string[];
  readonly notRead?: readonly string[];
  /** The dual writes that a comment leaves. */
  readonly ignored?: readonly Finding[];
  /** The hand-written outboxes that the code uses. */
  readonly outboxes?: readonly OutboxQuery[];
  readonly facts?: ProjectFacts;
}

/** `outboxify check`: the ratchet over the code, and with `--db` the tables. With `--db` it needs no project. */
export async function runCheck(options: CheckOptions): Promise<ExitCode> {
  if (options.updateBaseline === true && options.base !== undefined) {
    throw new UsageError(
      "'--base' reads the baseline of another revision; '--update-baseline' writes the one of this one.",
      { code: 'conflicting-flags', hint: 'Give one of the two.' },
    );
  }
  if (options.db === undefined && options.probe === true)
    throw new UsageError("'--probe' needs a database to try.", {
      code: 'no-database-url',
      hint: "Give one with '--db <url>': a scratch database that the migrations have been run on.",
    });
  const opened = await openContext(options);
  // Beside the address of a database, a folder that only happens to be the current one is not gone through.
  const isHere =
    typeof options.db !== 'string' ||
    options.updateBaseline === true ||
    ['package.json', 'tsconfig.json', 'outboxify.json'].some((file) => opened.workspace.read(file) !== null) ||
    (await isRepository(opened.cwd));
  const context = isHere ? opened : { ...opened, workspace: memoryWorkspace({}) };
  const hasProject = isProject(context.workspace);
  const hasOnlyTables = !hasProject && hasTables(context.workspace);
  const parts: Part[] = [];
  if (hasProject || (options.db === undefined && !hasOnlyTables) || options.updateBaseline === true)
    parts.push(await checkCode(context, options));
  if (options.db !== undefined) parts.push(await checkTables(context, { ...options, db: options.db }));
  else if (hasProject || hasOnlyTables) parts.push(await checkHistory(context, options.base, parts[0]?.outboxes ?? []));
  const [code, tables] = parts;
  const canMeasure =
    options.db !== undefined && tables?.problems.every(({ severity }) => severity !== 'error') === true;
  const measured =
    canMeasure && code?.facts !== undefined ? await findMeasuredProblems(context, options, code.facts) : [];
  const problems = [...parts.flatMap((part) => part.problems), ...measured];
  const checked = [...new Set(parts.flatMap((part) => part.checked))];
  const notRead = parts[0]?.notRead ?? listNotRead({ otherLanguages: findOtherLanguages(context.workspace.files()) });
  // SQL that makes no table of ours is no reason to call the folder clean.
  if (checked.length === 0 && problems.length === 0 && !isPhpProject(context.workspace)) assertProject(context);
  context.out.print(
    renderProblems(
      {
        problems,
        checked,
        notRead,
        ignored: code?.ignored,
        ...(needsBaseline(context, options, problems) && { next: ACCEPT_TODAYS }),
      },
      { format: options.format ?? 'pretty', style: context.out.style, cwd: context.cwd },
    ).replace(/\n$/, ''),
  );
  return problems.some(({ severity }) => severity === 'error') ? exitCode.findings : exitCode.ok;
}

function needsBaseline({ workspace }: CommandContext, { base }: CheckOptions, problems: readonly Problem[]): boolean {
  return (
    base === undefined && workspace.read(baselineFile) === null && problems.some(({ rule }) => rule === newDualWrite.id)
  );
}

async function checkCode(context: CommandContext, options: CheckOptions): Promise<Part> {
  const { analysis, facts } = await readProject(withoutSubscriberFiles(context));
  const { result } = analysis;
  const checked = [...codeRules, ...outboxRules].map(({ id }) => id);
  const notRead = notReadProblems(result);
  const faults = outboxProblems(analysis, context.workspace);
  const services = resolveServices(context.workspace, context.config);
  const handlers = [...withoutFaults(facts.handlers, faults), ...mailHandlersOf(result, services)];
  const input = { workspace: context.workspace, config: context.config, analysis };
  const ofScopes = [
    ...(await findScopeProblems({ ...input, readCommitted: openCommit(context.cwd, options.base) })),
    ...eventFaultProblems(result),
    ...(await findInboxProblems(input)),
    ...services.flatMap((each) => findVersionProblems(context.workspace, each)),
  ];
  // With a database, its tables are checked instead.
  const isLive = options.db !== undefined && options.updateBaseline !== true;
  const missing = isLive ? [] : missingTableProblems(context.workspace, context.config, services);
  if (options.updateBaseline !== true) {
    const baseline = await readBaseline(context, options.base);
    return {
      problems: [
        ...compareWithBaseline(handlers, parseBaseline(baseline), filesNotRead(result)),
        ...newFaults([...faults, ...ofScopes, ...missing], parseAcceptedFaults(baseline)),
        ...idleCommentProblems(result.idleComments ?? []),
        ...killProblems(facts),
        ...deliveryProblems(facts),
        ...(await findDestinationProblems(input)),
        ...eventSetUpProblems(context.workspace, result, facts),
        ...services.flatMap((each) => joinProblems(context.workspace, each)),
        ...findRuntimeProblems(context),
        ...notRead,
      ],
      checked,
      notRead: listNotRead(result),
      ignored: result.findings.filter(({ ignored }) => ignored !== undefined),
      facts,
      outboxes: findOutboxQueries(analysis, context.workspace),
    };
  }
  const broken = notRead.find(({ severity }) => severity === 'error');
  if (broken !== undefined) throw incompleteBaseline(broken);
  const entries = toBaseline(handlers);
  const written = writeBaseline(context.workspace, entries, toAccepted([...faults, ...ofScopes, ...missing]));
  const legacy = entries.filter(({ stage }) => stage === 'legacy').length;
  const others = [
    faults.length === 0 ? '' : ` and ${count(faults.length, 'fault')} of outboxes`,
    ofScopes.length === 0 ? '' : ` and ${count(ofScopes.length, 'problem')} of scopes`,
    missing.length === 0 ? '' : ` and ${count(missing.length, 'table')} without a migration`,
  ].join('');
  const accepted = `${count(legacy, 'dual write')}${others} ${legacy + faults.length + ofScopes.length + missing.length === 1 ? 'is' : 'are'} accepted`;
  const changes = await withExemptions(context, [written]);
  const { outcome } = await saveChanges(context, { ...options, write: true }, changes, baselineSummary(accepted));
  context.out.note(
    outcome === 'written' ? `Wrote ${baselineFile}: ${accepted}.` : `${baselineFile} is current: ${accepted}.`,
  );
  return { problems: notRead, checked, notRead: listNotRead(result) };
}

/** What it accepted in a file that does not parse just now would come back as new. */
function incompleteBaseline({ file, line, message }: Problem): ToolError {
  return new ToolError(`The baseline can't be written: '${file}' was not read. ${message}`, {
    code: 'file-not-read',
    hint: "Mend the file, or name it under 'exclude' in outboxify.json, and run the command again.",
    file,
    line,
  });
}

async function readBaseline({ cwd, workspace }: CommandContext, base: string | undefined): Promise<string | null> {
  if (base === undefined) return workspace.read(baselineFile);
  if (!(await isRepository(cwd)))
    throw new UsageError(`'--base ${base}' needs a git repository.`, {
      code: 'not-a-repository',
      hint: 'Run the check in the work tree of one.',
    });
  if (!(await hasRevision(cwd, base)))
    throw new UsageError(`'${base}' is no revision of this repository.`, {
      code: 'unknown-revision',
      hint: 'Fetch it first: a shallow clone has one commit only.',
    });
  const ofBase = await fileAt(cwd, base, baselineFile);
  if (ofBase !== null) return ofBase;
  // The branch that adds the CI job with the first baseline has no other to be checked against.
  const place = findPlace(cwd);
  const job = findJob(place);
  const addsJob = job !== undefined && (await fileAt(place.top, base, job.file)) === null;
  return addsJob ? workspace.read(baselineFile) : null;
}

/** Without a database, what the migrations add up to, and what the ORM would make of them. */
async function checkHistory(
  { cwd, workspace, config }: CommandContext,
  base: string | undefined,
  outboxes: readonly OutboxQuery[],
): Promise<Part> {
  const services = resolveServices(workspace, config);
  const played = historyProblems(workspace, config.tables, services);
  const lost = lostIndexProblems(workspace, outboxes, { tables: config.tables, services });
  const problems = [...modelProblems(workspace, config.tables), ...(played ?? []), ...lost];
  const find = (files: Workspace): readonly Problem[] => [
    ...modelProblems(files, config.tables),
    ...(historyProblems(files, config.tables, services) ?? []),
    ...lostIndexProblems(files, outboxes, { tables: config.tables, services }),
  ];
  const named =
    base === undefined || problems.length === 0
      ? problems
      : nameChange(problems, { workspace, before: await changedSince(cwd, base), find });
  // Two services may have the same fault in tables of the same name.
  return {
    problems: named.map((problem) => ({ ...problem, key: problem.file })),
    checked: played === null ? lost.map(({ rule }) => rule) : historyRules.map(({ id }) => id),
  };
}
