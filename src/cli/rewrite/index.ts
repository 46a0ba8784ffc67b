import { UsageError } from '../../core/errors.js';
import type { ExitCode } from '../../core/exit-code.js';
import { isNotification, type Finding, type Subscriber } from '../../core/finding.js';
import { describeIgnored } from '../../core/ignore-comment.js';
import { note, type Note } from '../../core/note.js';
import { passedOver, type ScanResult } from '../../core/report.js';
import { isSameFunction, handlerSubject, titleOf } from '../../core/subject.js';
import { furtherEventsStage, outcomeStage } from '../../rewrite/engine/undo-records.js';
import { serviceFacts, type ProjectFacts } from '../../plan/facts.js';
import { repeatsAll } from '../../plan/gates.js';
import { mailHandlersOf } from '../../plan/handlers.js';
import { isLeft, listLeftOut } from '../../plan/left-out.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { needsOnlyTransaction } from '../../rewrite/php/rules/own-database.js';
import { findingsOfHandler } from '../../rewrite/planner.js';
import { hasCodemod } from '../../rewrite/typescript/reading/stacks/supported.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { analyseProject } from '../analyse.js';
import { assertProject, assertServices, openContext } from '../context.js';
import { assertRuntimeVersion } from '../runtime-version.js';
import { projectFacts, readProject } from '../facts.js';
import type { RewriteOptions } from '../options.js';
import { assertSelection, runAll } from './all.js';
import { checkMatch, parseAnswers, withOwnGap } from './answers.js';
import { withWayByHand } from './by-hand.js';
import { matchAnswers } from './match-answers.js';
import { nameAndOptions, report, runJob, undoChange } from './change.js';
import { checkAgainstConnector } from './connector.js';
import { gateReasons, refusedBy } from './gate.js';
import { asIntegrationJob, integrationStages } from './integration-events.js';
import type { Analysed, Job } from './job.js';
import { eventLabel, handlerSections } from './sections.js';
import type { RewriteStage } from '../../rewrite/engine/codemod.js';
import { adviserOf } from './adviser.js';
import { prepareRewriteOnce } from './prepare.js';
import { findProof, subjectAfter } from './proof.js';
import { publishProof } from './publish-proof.js';
import { checkAgainstRepeats } from './repeated.js';
import { wantsCommit } from '../git/flags.js';
import { openCommit } from '../../workspace/git.js';
import { readProofs } from '../../workspace/proofs.js';
import { isOneOff } from '../../core/one-off.js';
import { namesOfFinding, didYouMean, lookUp } from '../../core/look-up.js';

/** `outboxify rewrite <handler> --to <stage>` and `outboxify rewrite --all` */
export async function runRewrite(given: RewriteOptions): Promise<ExitCode> {
  const [handler, options] = nameAndOptions(given.handler, given);
  const { force, event, aggregateType, aggregateId } = options;
  assertSelection(options, handler, { force, event, 'aggregate-type': aggregateType, 'aggregate-id': aggregateId });
  if (options.undo === true && (handler !== undefined || options.all === true)) return undoRewrite(options, handler);
  if (options.all === true) return rewriteAll(options);
  if (handler === undefined)
    throw new UsageError("Missing required argument 'handler'.", {
      code: 'missing-argument',
      hint: "Name a handler as 'outboxify scan' prints it, or use '--all'.",
    });
  const context = await openContext(options);
  const { to } = options;
  const mayHaveProof =
    wantsCommit(options) && options.integrationEvent !== true && readProofs(context.workspace).length > 0;
  const known = mayHaveProof ? await analyseProject(context) : null;
  const published = known === null ? null : await publishProof({ context, analysis: known }, options, handler);
  if (published !== null) return report(context, options, published);
  if (to === undefined)
    throw new UsageError(`'--to' is missing for '${handler}'.`, {
      code: 'stage-missing',
      hint: `Add '--to dual-publish' or '--to outbox-only'.${wantsCommit(options) ? " To add a proof to a rewrite, first run 'outboxify prove' on its branch." : ''}`,
    });
  if (force?.startsWith('--') === true)
    throw new UsageError(`--force needs a reason, and took '${force}' for it.`, {
      code: 'reason-missing',
      hint: `Write --force 'why' ${force}.`,
    });
  const answers = parseAnswers(options.answer);
  assertProject(context);
  assertServices(context);
  assertRuntimeVersion(context);
  const analysis = known ?? (await analyseProject(context));
  const finding = findHandler(analysis.result, handler);
  if (options.integrationEvent === true && !isPhp(finding.handler.file))
    throw new UsageError(`'--integration-event' does not apply to '${handler}', which is not a Symfony handler.`, {
      code: 'unsupported-stack',
      hint: 'Leave it out.',
    });
  return runJob(context, options, handlerJob({ context, analysis }, finding, { options, to, answers }));
}

async function undoRewrite(options: RewriteOptions, handler: string | undefined): Promise<ExitCode> {
  const context = await openContext(options);
  const { to } = options;
  if (to === 'outbox-only') return undoChange(context, options, handler, [to]);
  return undoChange(context, options, handler, [
    ...(to === undefined ? ['outbox-only'] : []),
    ...integrationStages(context.workspace, 'rewrite'),
    furtherEventsStage,
    outcomeStage,
    'dual-publish',
  ]);
}

async function rewriteAll(options: RewriteOptions): Promise<ExitCode> {
  const context = await openContext(options);
  const { to = 'dual-publish' } = options;
  const answers = parseAnswers(options.answer);
  return runAll(context, options, async (service) => {
    const { analysis, facts } = await readProject(context);
    const from = to === 'dual-publish' ? 'legacy' : 'dual-publish';
    // A handler that only notifies has no stage. It is listed with the reason for its refusal.
    const notifying = mailHandlersOf(analysis.result, []).filter(
      ({ file, line }) => !facts.handlers.some((each) => each.file === file && each.line === line),
    );
    const handlers = [...facts.handlers, ...notifying].filter(({ stage }) => stage === from);
    const jobs = handlers
      .filter((handler) => !isLeft(handler))
      .flatMap(({ findings }) => findings.find(({ stage }) => stage === from) ?? [])
      .filter((finding) => from !== 'legacy' || !isOneOff(finding))
      .map((finding) => handlerJob({ context, analysis }, finding, { options, to, answers }));
    return {
      analysis,
      jobs,
      leftOut: listLeftOut(handlers.filter((each) => service === null || each.service === service)),
    };
  });
}

interface Request {
  readonly options: RewriteOptions;
  readonly to: RewriteStage;
  readonly answers: Readonly<Record<string, string>>;
  /** The answers of an earlier attempt. On another branch, some of its risks may be settled, which changes their list's id. */
  readonly accepted?: Readonly<Record<string, string>>;
}

function handlerJob({ context, analysis }: Analysed, finding: Finding, request: Request): Job {
  const { options, to } = request;
  let { accepted = {} } = request;
  const { workspace, config } = context;
  const { handler, id } = finding;
  const answers = withOwnGap(request.answers, handler);
  const findings = findingsOfHandler(analysis, finding) ?? [finding];
  const name = handlerSubject(
    handler,
    id,
    analysis.result.findings.map((each) => each.handler),
  );
  const service = serviceOf(resolveServices(workspace, config), handler.file)?.name ?? '';
  const subscribersIn = ({ handlers }: ProjectFacts): readonly Subscriber[] =>
    handlers.find((each) => each.findings.includes(finding))?.subscribers ?? [];
  const job: Job = {
    name,
    nameAfter: subjectAfter(name, to, handler),
    label: name === id || handler.title !== undefined ? titleOf(handler) : name,
    service,
    about: {
      name: handler.name,
      file: handler.file,
      destination: null,
      stage: to,
      id: name === id ? id : null,
      ...(options.form === 'explicit' && isPhp(handler.file) && { form: 'explicit' }),
    },
    subject: `outbox: ${findings.every(needsOnlyTransaction) ? 'one transaction in' : to} ${titleOf(handler)} (${[...new Set(findings.map(eventLabel))].join(', ')})`,
    async prepare(onProgress, defersVerification) {
      // Without a codemod the gate does not matter: the rewrite is refused, with what to do by hand.
      const isGated = options.force === undefined && findings.every(hasCodemod);
      const closed = isGated ? await gateReasons(context, options, { analysis, finding, to }) : [];
      if (closed.length > 0) return refusedBy(closed);
      const match = await matchAnswers(answers, options, (all) => {
        accepted = { ...accepted, ...all };
        const wishes = { ...options, answers: accepted, gate: [] };
        const advise = adviserOf(context, { commits: wantsCommit(options) });
        return prepareRewriteOnce(
          {
            workspace,
            config,
            analysis,
            onProgress,
            advise,
            defersVerification,
            readCommitted: openCommit(context.cwd),
          },
          findings,
          to,
          wishes,
        );
      });
      const matched = checkMatch(match, options);
      const prepared = { ...matched, followUps: [...matched.followUps, ...listIgnoreNotes(findings)] };
      const isForced = options.force !== undefined;
      const checked = checkAgainstConnector(context, prepared, {
        service,
        isForced,
        findSubscribers: () => (finding.stage === 'legacy' ? subscribersIn(projectFacts(context, analysis)) : []),
      });
      const addsCopies = finding.stage === 'legacy' && to === 'dual-publish';
      return addsCopies ? checkAgainstRepeats(context, checked, { handler, isForced }) : checked;
    },
    addWayByHand: (prepared) =>
      to === 'dual-publish' ? withWayByHand({ workspace, config, analysis }, findings, name, prepared) : prepared,
    sections(prepared, quote) {
      const facts = projectFacts(context, analysis);
      const subscribers = subscribersIn(facts);
      const known = serviceFacts(facts, service);
      const hasRelay = known?.hasRelay === true || known?.connectorTypes !== undefined;
      return handlerSections(
        {
          name,
          findings,
          to,
          service,
          table: known?.outbox,
          subscribers,
          hasRelay,
          repeatsOnRequest: !repeatsAll(known),
          hasConnector: known?.connectorTypes !== undefined,
          recovery: known?.recovery,
          force: options.force,
        },
        prepared,
        quote,
      );
    },
    lastProof: () => findProof({ context, analysis }, handler),
    again(project) {
      const same = project.analysis.result.findings.find((each) => each.id === id);
      return same === undefined ? null : handlerJob(project, same, { ...request, accepted });
    },
  };
  const further = { ...job, about: { ...job.about, stage: furtherEventsStage } };
  if (to === 'dual-publish' && new Set(findings.map(({ stage }) => stage)).size > 1) return further;
  if (finding.stage !== to) return job;
  if (options.integrationEvent === true) return asIntegrationJob(workspace, 'rewrite', job);
  return further;
}

/** A handler is rewritten as a whole, also where a comment leaves one of its publishes. */
function listIgnoreNotes(findings: readonly Finding[]): readonly Note[] {
  const texts = new Set(findings.flatMap(({ ignored }) => (ignored === undefined ? [] : describeIgnored(ignored))));
  return [...texts].map((text) => note('task', `The rewrite takes the whole handler, so remove this comment. ${text}`));
}

/** Returns a finding of the one handler that the argument names. */
function findHandler({ findings, skipped }: ScanResult, subject: string): Finding {
  const all = findings.map(({ handler }) => handler);
  const found = lookUp(findings, subject, (finding) => namesOfFinding(subject, finding));
  const first = found.find(({ publish }) => !isNotification(publish)) ?? found[0];
  const unparsed = skipped.find(({ reason }) => reason === 'unparsable');
  const ofFile = unparsed === undefined ? '' : ` It may be in '${unparsed.file}'. ${passedOver(unparsed)}`;
  if (first === undefined)
    throw new UsageError(`No handler with a dual write is called '${subject}'.`, {
      code: 'unknown-handler',
      hint: `${didYouMean(subject, all)}'outboxify scan' lists them.${ofFile}`,
    });
  const other = found.find(({ handler }) => !isSameFunction(handler, first.handler));
  if (other === undefined) return first;
  const nameOf = ({ id, handler }: Finding): string => handlerSubject(handler, id, all);
  const both = [first, other].map((each) => `${nameOf(each)} (${each.handler.file}:${each.handler.line})`);
  throw new UsageError(`'${subject}' is the name of several handlers: ${both.join(' and ')}.`, {
    code: 'ambiguous-handler',
    hint: `Name one as '${nameOf(first)}'.`,
  });
}
