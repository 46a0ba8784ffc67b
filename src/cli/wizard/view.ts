import { toSentence } from '../../core/note.js';
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import { rankOf } from '../../core/stake.js';
import { onePerFunction, subscriberSubject } from '../../core/subject.js';
import { isHookless } from '../../outbox-code/node/join.js';
import type { ProjectFacts } from '../../plan/facts.js';
import { findProtection, OUTAGE_ONLY } from '../../plan/gaps.js';
import type { HandlerState } from '../../plan/handlers.js';
import { isLeft } from '../../plan/left-out.js';
import {
  handlerTarget,
  nextSteps,
  subscriberTarget,
  type Progress,
  type NextStep,
  type Target,
} from '../../plan/next.js';
import { countFigures, figuresSentence, statsSentence } from '../../report/figures.js';
import { renderWitnesses } from '../../report/pretty.js';
import { printable } from '../../report/text.js';
import type { Prepared } from '../../rewrite/execute.js';
import { findingsOfHandler } from '../../rewrite/planner.js';
import type { ProjectView, Proposal, Rewrite } from '../../wizard/session.js';
import { describeCommonObstacles, groupOpenHandlers } from '../../plan/common-obstacles.js';
import { withWrittenOrms } from '../../set-up/add-table/written-orm.js';
import { planJoin } from '../../set-up/join/plan-join.js';
import { hasDatabase } from '../../workspace/joins.js';
import { findDatabaseSettings } from '../../workspace/database-settings.js';
import { toPatch } from '../../workspace/patch.js';
import { findProviders } from '../ci/index.js';
import { jobWarnings, readInstallation } from '../ci/install.js';
import { findJob, findPlace } from '../ci/place.js';
import type { CommandContext } from '../context.js';
import { readProject, type ReadProject } from '../facts.js';
import { readProgress } from '../progress.js';
import { adviserOf } from '../rewrite/adviser.js';
import { findPendingBranches, type PendingRewrite } from '../git/pending.js';
import { previewsOf, type Previews } from '../previews.js';
import { progressPrinter } from '../progress-line.js';
import { observedLines } from '../../plan/proof-text.js';
import { isProvable, subjectAfter } from '../rewrite/proof.js';
import { openCommit } from '../../workspace/git.js';
import { withWayByHand } from '../rewrite/by-hand.js';
import { prepareInboxOnce, prepareRewriteOnce } from '../rewrite/prepare.js';
import { addsHooks, compareForms, listOpenFindings } from './form-comparison.js';
import { limitPlanning, PLANNED_AT_FIRST, type LimitedProgress } from './plan-limit.js';

/** Reads what the wizard shows and offers. */
export async function readView(context: CommandContext, plansAll = false): Promise<ProjectView> {
  const { workspace, out } = context;
  const project = await readProject(context);
  const { analysis, facts } = project;
  out.progress('Looking for the next steps…');
  const progress = limitPlanning(await readProgress(context, project), plansAll ? Infinity : PLANNED_AT_FIRST);
  const branches = (await findPendingBranches(context.cwd)).filter(({ rewrites }) => rewrites.length > 0);
  const pending = branches.flatMap(({ rewrites }) => rewrites);
  const { rewriteOf } = await previewsOf(context, analysis);
  const steps = withRewritesFirst(nextSteps(progress), facts)
    .flatMap((step) => withoutPending(step, facts, pending))
    .map((step) => markUnplanned(step, progress))
    .map((step) => (step.id === 'dual-publish' ? orderRewrites(step, facts, rewriteOf) : step));
  out.progress(null);
  const figures = countFigures(analysis.result);
  const input = { workspace, config: context.config, analysis };
  return {
    figures,
    summary: `${figuresSentence(figures)} ${statsSentence(analysis.result)}`,
    get obstacles() {
      const services = facts.services.map(({ config }) => config);
      return describeCommonObstacles(groupOpenHandlers(services, analysis.result.findings), rewriteOf);
    },
    facts,
    steps,
    // It takes more plans, and the menu does not show it before the set-up.
    get refused() {
      return findRefused(progress);
    },
    get unplanned() {
      findRefused(progress);
      return progress.unplanned.size;
    },
    ci: ciOf(context),
    ciWarnings: jobWarnings(context.cwd, findJob(findPlace(context.cwd))?.text ?? null),
    inFlight: branches.map(({ name }) => name),
    describe: (step, target) => describe(context, subjectOf(facts, step, target)),
    listHookedServices: () =>
      facts.services
        .filter(({ config, outbox }) => outbox.hasCode && isHookless(workspace, config))
        .filter((service) => listOpenFindings(service).some((finding) => addsHooks(rewriteOf(finding).patch)))
        .map((service) => compareForms(input, service)),
    prepare: async (step, target, answers, form) => {
      const subject = subjectOf(facts, step, target);
      out.progress('Preparing and checking the change…');
      const request = { step, subject, answers, form };
      const prepared = await prepare(context, project, request).finally(() => out.progress(null));
      const proposal = toProposal(subject.file, prepared);
      const service = facts.services.find(({ handlers }) => handlers.some((each) => each === subject));
      return {
        ...proposal,
        addsHooks: service !== undefined && addsHooks(proposal.patch) ? compareForms(input, service) : undefined,
        needs: needsOf(facts, subject, prepared),
        nameToProve:
          step !== 'inbox' && isProvable(prepared.record, subject.file)
            ? subjectAfter(target.name, step, subject)
            : undefined,
        observed: 'findings' in subject ? observedLines(facts.proofs?.get(subject)) : [],
      };
    },
    missingPool: (name) => {
      // Until `init` has run, only the writes tell the driver that a package brings.
      const detected = facts.services.map(({ config }) => config);
      const service = withWrittenOrms(input, detected, analysis.result).find((each) => each.name === name);
      if (service === undefined || !isHookless(workspace, service) || hasDatabase(workspace, service)) return null;
      const plan = planJoin(input, service, 'registerDatabase');
      return typeof plan === 'string' ? plan : null;
    },
    missingUrl: (name) => {
      const service = facts.services.find(({ config }) => config.name === name)?.config;
      if (service === undefined) return null;
      return findDatabaseSettings(workspace, service, process.env) === null ? service.databaseUrlEnv : null;
    },
  };
}

type Subject = HandlerState | Subscriber;

function subjectOf({ handlers, subscribers }: ProjectFacts, step: NextStep['id'], { name }: Target): Subject {
  const found =
    step === 'inbox'
      ? subscribers.find((each) => subscriberSubject(each, subscribers) === name)
      : handlers.find(({ subject }) => subject === name);
  if (found === undefined) throw new Error(`The step '${step}' has no subject '${name}'.`);
  return found;
}

/** Once a service has its outbox, its handlers come before the set-up of another. */
function withRewritesFirst(steps: readonly NextStep[], { services }: ProjectFacts): readonly NextStep[] {
  const at = steps.findIndex(({ id }) => id === 'outbox-table');
  const [table, rewrites] = at < 0 ? [] : steps.slice(at);
  if (table === undefined || rewrites?.id !== 'dual-publish' || services.every(({ outbox }) => !outbox.hasCode))
    return steps;
  return steps.toSpliced(at, 2, rewrites, table);
}

function withoutPending(step: NextStep, facts: ProjectFacts, pending: readonly PendingRewrite[]): readonly NextStep[] {
  const ofStep = pending.filter(({ stage }) => stage === step.id);
  const [first, ...rest] = step.targets.filter((target) =>
    ofStep.every(({ file, name }) => {
      const subject = subjectOf(facts, step.id, target);
      return subject.file !== file || subject.name !== name;
    }),
  );
  return first === undefined ? [] : [{ ...step, targets: [first, ...rest] }];
}

const NOT_CHECKED = 'not checked yet';

function markUnplanned(step: NextStep, { facts, unplanned }: LimitedProgress): NextStep {
  if (!['dual-publish', 'inbox', 'outbox-only'].includes(step.id) || unplanned.size === 0) return step;
  const mark = (target: Target): Target =>
    unplanned.has(subjectOf(facts, step.id, target)) ? { ...target, remark: NOT_CHECKED } : target;
  const [first, ...rest] = step.targets;
  return { ...step, targets: [mark(first), ...rest.map(mark)] };
}

/** Of equal stakes, puts first the handlers whose rewrite asks nothing. Last come those with a gap and those that are not planned. */
function orderRewrites(step: NextStep, facts: ProjectFacts, rewriteOf: Previews['rewriteOf']): NextStep {
  const ranked = step.targets.map((target) => {
    if (target.remark === NOT_CHECKED) return { rank: [2], target };
    const handler = facts.handlers.find(({ subject }) => subject === target.name);
    if (handler !== undefined && findProtection(handler, rewriteOf) === 'gap')
      return { rank: [1], target: { ...target, remark: `has a gap, so ${OUTAGE_ONLY}` } };
    const findings = handler?.findings ?? [];
    return { rank: [0, rankOf(findings), Number(findings.some((each) => !rewriteOf(each).possible))], target };
  });
  const [first, ...rest] = ranked
    .toSorted((one, other) => one.rank.map((each, at) => each - (other.rank[at] ?? 0)).find(Boolean) ?? 0)
    .map(({ target }) => target);
  return first === undefined ? step : { ...step, targets: [first, ...rest] };
}

function findRefused({ facts, canRewrite, canInbox }: Progress): readonly Rewrite[] {
  const handlers = facts.handlers.filter(
    (handler) => handler.stage !== 'outbox-only' && !isLeft(handler) && !canRewrite(handler),
  );
  const subscribers = onePerFunction(
    facts.subscribers.filter((subscriber) => !bearsCopies(subscriber) && !canInbox(subscriber)),
  );
  return [
    ...handlers.map((handler): Rewrite => {
      const step = handler.stage === 'legacy' ? 'dual-publish' : 'outbox-only';
      return { step, target: handlerTarget(handler, step) };
    }),
    ...subscribers.map((subscriber): Rewrite => ({ step: 'inbox', target: subscriberTarget(subscriber, facts) })),
  ];
}

function ciOf({ cwd }: CommandContext): ProjectView['ci'] {
  const place = findPlace(cwd);
  if (findJob(place) !== undefined) return 'present';
  if (readInstallation(cwd).warnings.length > 0) return 'cannot-run';
  const [provider, other] = findProviders(place.top);
  return provider === undefined || other !== undefined ? 'ask' : provider;
}

function describe({ workspace, out: { style } }: CommandContext, subject: Subject): string {
  if ('findings' in subject) {
    const width = process.stdout.columns || undefined;
    return `\n${renderWitnesses(subject.findings, { style, read: (file) => workspace.read(file), width })}`;
  }
  const { name, file, line, destination } = subject;
  const handles = printable(`(${file}:${line}) handles ${destination ?? 'a message'}`);
  return `\n${style.bold(printable(name))} ${handles}. After a crash, or in a trial of the relay, it can receive the same message twice.`;
}

interface Request {
  readonly step: NextStep['id'];
  readonly subject: Subject;
  readonly answers: Readonly<Record<string, string>>;
  readonly form: 'explicit' | undefined;
}

async function prepare(
  context: CommandContext,
  { analysis }: ReadProject,
  { step, subject, answers, form }: Request,
): Promise<Prepared> {
  const { workspace, config } = context;
  const advise = adviserOf(context, { commits: false });
  const input = { workspace, config, analysis, advise, onProgress: progressPrinter(context, 'Checking the change: ') };
  if (!('findings' in subject)) return prepareInboxOnce(input, subject, { answers });
  const [finding] = subject.findings;
  if (finding === undefined) throw new Error(`'${subject.name}' has no finding to rewrite.`);
  // The command that writes the change checks the gate.
  const to = step === 'outbox-only' ? step : 'dual-publish';
  const wishes = { answers, gate: [], ...(form === undefined ? {} : { form }) };
  const findings = findingsOfHandler(analysis, finding) ?? [finding];
  const prepared = await prepareRewriteOnce({ ...input, readCommitted: openCommit(context.cwd) }, findings, to, wishes);
  return to === 'dual-publish' ? withWayByHand(input, findings, subject.subject, prepared) : prepared;
}

function needsOf({ services }: ProjectFacts, subject: Subject, { changes }: Prepared): readonly string[] {
  const owners = services.filter(({ handlers, subscribers }) => [...handlers, ...subscribers].includes(subject));
  const generated = owners.flatMap(({ config, outbox, inbox }) =>
    [config.outbox, outbox.migration ?? [], inbox.migration ?? []].flat(),
  );
  return [...changes.map(({ file }) => file), ...generated];
}

function toProposal(file: string, prepared: Prepared): Omit<Proposal, 'needs'> {
  const { changes, questions = [], snippet = null } = prepared;
  const reasons = prepared.reasons.filter(({ code }) => code !== 'unanswered');
  const edits = changes.filter(({ before }) => before !== null);
  return {
    patch: toPatch(edits.toSorted((a, b) => Number(b.file === file) - Number(a.file === file))),
    newFiles: changes.filter(({ before }) => before === null).map((change) => change.file),
    reasons,
    notes: prepared.followUps.map(toSentence),
    questions,
    answers: prepared.answers,
    snippet,
  };
}
