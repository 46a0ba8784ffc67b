import { note } from '../../core/note.js';
import { createHash } from 'node:crypto';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import { isAt, isSameFunction, onePerFunction, subscriberSubject } from '../../core/subject.js';
import { serviceFacts, type ProjectFacts } from '../../plan/facts.js';
import { describeMissingId, findMissingIds } from '../../plan/missing-ids.js';
import { rankAmongNamesakes } from '../../rewrite/engine/consumer.js';
import { isAnsweredIdempotent } from '../../rewrite/engine/inbox-kind.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { previewInbox } from '../../rewrite/execute.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { analyseProject } from '../analyse.js';
import { assertProject, assertServices, openContext } from '../context.js';
import { assertRuntimeVersion } from '../runtime-version.js';
import { projectFacts, readProject } from '../facts.js';
import type { InboxOptions } from '../options.js';
import { assertSelection, runAll } from '../rewrite/all.js';
import { checkMatch, parseAnswers } from '../rewrite/answers.js';
import { countUnused, matchAnswers, type Match } from '../rewrite/match-answers.js';
import { nameAndOptions, runJob, undoChange } from '../rewrite/change.js';
import { asIntegrationJob, integrationStages } from '../rewrite/integration-events.js';
import type { Analysed, Job } from '../rewrite/job.js';
import { subscriberSections } from '../rewrite/sections.js';
import { progressPrinter } from '../progress-line.js';
import { adviserOf } from '../rewrite/adviser.js';
import { prepareInboxOnce } from '../rewrite/prepare.js';
import { phaseCounter } from '../../core/progress.js';
import { wantsCommit } from '../git/flags.js';
import { didYouMean, lookUp } from '../../core/look-up.js';
import { adviseNext } from '../embedding.js';
import { assertBranch, splitSubject } from './branch.js';

const NEXT =
  "Next: deploy the subscriber, before any relay repeats events to it. Then run 'outboxify status' to see what is left.";

/** `outboxify inbox <subscriber>` and `outboxify inbox --all` */
export async function runInbox(given: InboxOptions): Promise<ExitCode> {
  const [name, options] = nameAndOptions(given.subscriber, given);
  assertSelection(options, name, { idempotent: options.idempotent });
  const context = await openContext(options);
  const answers = parseAnswers(options.answer);
  if (options.undo === true && (name !== undefined || options.all === true))
    return undoChange(context, options, name, [...integrationStages(context.workspace, 'inbox'), 'inbox']);
  if (options.all === true)
    return runAll(context, options, async (service) => {
      const { analysis, facts } = await readProject(context);
      // With its inbox, a Symfony subscriber may still have to move to an integration event.
      const services = resolveServices(context.workspace, context.config);
      const candidates = onePerFunction(facts.subscribers).filter(
        (each) =>
          isPhp(each.file) &&
          bearsCopies(each) &&
          (service === null || serviceOf(services, each.file)?.name === service),
      );
      const count = phaseCounter(progressPrinter(context), 'planning', () => candidates.length);
      const movable = candidates.filter((each) => {
        count(each.file);
        return previewInbox({ ...context, analysis }, each).possible;
      });
      const jobs = [...withoutInbox(facts), ...movable].map((each) =>
        subscriberJob({ context, analysis }, each, { options, answers }),
      );
      return { analysis, jobs };
    });
  if (name === undefined)
    throw new UsageError("Missing required argument 'subscriber'.", {
      code: 'missing-argument',
      hint: "Name a subscriber as Class.method or file:line, or use '--all'.",
    });
  if (options.idempotent?.trim() === '')
    throw new UsageError("'--idempotent' needs a reason.", {
      code: 'answer-invalid',
      hint: "Say why a second delivery does no harm, as in --idempotent 'it only sets a status'.",
    });
  assertProject(context);
  assertServices(context);
  assertRuntimeVersion(context);
  const analysis = await analyseProject(context);
  const { subject, job: onlyJob } = splitSubject(analysis.result.subscribers, name);
  const subscriber = findSubscriber(analysis.result.subscribers, subject);
  if (onlyJob !== undefined) assertBranch(subscriber, onlyJob);
  const code = await runJob(
    context,
    options,
    subscriberJob({ context, analysis }, subscriber, { options, answers, onlyJob }),
  );
  if (code === exitCode.ok && options.format !== 'json' && (options.write === true || wantsCommit(options)))
    for (const line of adviseNext(NEXT)) context.out.note(line);
  return code;
}

/** Subscribers of the most important handlers come first. */
function withoutInbox({ handlers, subscribers }: ProjectFacts): readonly Subscriber[] {
  const ordered = new Set([...handlers.flatMap((handler) => handler.subscribers), ...subscribers]);
  return onePerFunction(
    [...ordered].filter((subscriber) => subscribers.includes(subscriber) && !bearsCopies(subscriber)),
  );
}

interface Request {
  /** The job whose branch alone gets the inbox. */
  readonly onlyJob?: string | undefined;
  readonly options: InboxOptions;
  readonly answers: Readonly<Record<string, string>>;
  /** The answers of an earlier attempt. On another branch, some of its risks may be settled, which changes their list's id. */
  readonly accepted?: Readonly<Record<string, string>>;
  /** True if an earlier attempt has found that the answers ask for the transaction. */
  readonly isTransaction?: boolean | undefined;
}

function subscriberJob({ context, analysis }: Analysed, subscriber: Subscriber, request: Request): Job {
  const { workspace, config } = context;
  const { options, answers, onlyJob } = request;
  const target = onlyJob === undefined ? subscriber : { ...subscriber, onlyJob };
  const suffix = onlyJob === undefined ? '' : `#${onlyJob}`;
  let { accepted = {}, isTransaction = options.transaction } = request;
  const { idempotent } = options;
  const { file, destination } = subscriber;
  const name = subscriberSubject(subscriber, analysis.result.subscribers);
  const service = serviceOf(resolveServices(workspace, config), file)?.name ?? '';
  const alikeIn = ({ result }: Analysed['analysis']): readonly Subscriber[] =>
    result.subscribers.filter(
      (each) => each.file === file && each.name === subscriber.name && each.destination === destination,
    );
  // Callbacks of one function with computed destinations would share an undo record.
  const rank = rankAmongNamesakes(subscriber, analysis.result.subscribers);
  const id =
    rank === null
      ? null
      : createHash('sha256')
          .update(`${file} ${subscriber.name} ${destination ?? ''} ${rank}${suffix}`)
          .digest('hex')
          .slice(0, 12);
  const title = titleByDestination(subscriber, analysis.result.subscribers);
  const job: Job = {
    name: name + suffix,
    ...(title === null ? {} : { branchLabel: title + suffix }),
    label: (isAt(name, subscriber) ? subscriber.name : name) + suffix,
    service,
    about: {
      name: subscriber.name + suffix,
      file,
      destination: destination && destination + suffix,
      stage: 'inbox',
      id,
    },
    subject:
      title !== null
        ? `inbox: ${title}${suffix}`
        : `inbox: ${subscriber.name}${suffix}${destination === null ? '' : ` (${destination})`}`,
    async prepare(onProgress, defersVerification) {
      const match = (transaction: boolean | undefined): Promise<Match> =>
        matchAnswers(answers, options, (all) => {
          accepted = { ...accepted, ...all };
          const wishes = { answers: accepted, transaction, ...(idempotent === undefined ? {} : { idempotent }) };
          const advise = adviserOf(context, { commits: wantsCommit(options) });
          return prepareInboxOnce(
            { workspace, config, analysis, onProgress, advise, defersVerification },
            target,
            wishes,
          );
        });
      const usual = await match(isTransaction);
      // A command that answers the questions of the transaction gets the transaction.
      const other = isTransaction === undefined && countUnused(usual) > 0 ? await match(true) : usual;
      if (countUnused(other) < countUnused(usual)) isTransaction = true;
      const prepared = checkMatch(isTransaction === true ? other : usual, options);
      if (prepared.changes.length === 0 || idempotent !== undefined || isAnsweredIdempotent(prepared)) return prepared;
      const missing = findMissingIds(
        { workspace, config },
        analysis.result,
        analysis.result.subscribers.filter((each) => isSameFunction(each, subscriber)),
      );
      return {
        ...prepared,
        followUps: [...prepared.followUps, ...missing.map((each) => note('task', describeMissingId(each)))],
      };
    },
    sections(prepared, quote) {
      const table = serviceFacts(projectFacts(context, analysis), service)?.inbox;
      // The rewrite moves lines, so an undo cannot go by them.
      const undoName = id ?? (isAt(name, subscriber) ? `${file}#${destination ?? subscriber.name}` : name) + suffix;
      const destinations = analysis.result.subscribers
        .filter((each) => isSameFunction(each, subscriber))
        .flatMap((each) => each.destination ?? []);
      return subscriberSections({ subscriber, destinations, service, table, idempotent, undoName }, prepared, quote);
    },
    again(project) {
      const same = alikeIn(project.analysis)[alikeIn(analysis).indexOf(subscriber)];
      return same === undefined ? null : subscriberJob(project, same, { ...request, accepted, isTransaction });
    },
  };
  return isPhp(file) && bearsCopies(subscriber) ? asIntegrationJob(workspace, 'inbox', job) : job;
}

/** Names a callback in its commit and branch by what it subscribes to. Null: that does not tell it from the others. */
function titleByDestination({ isInline, destination, file }: Subscriber, all: readonly Subscriber[]): string | null {
  if (isInline !== true || destination === null) return null;
  const alike = onePerFunction(all.filter((each) => each.destination === destination));
  if (alike.length === 1) return destination;
  return alike.filter((each) => each.file === file).length === 1 ? `${destination} in ${file}` : null;
}

function findSubscriber(subscribers: readonly Subscriber[], subject: string): Subscriber {
  const [first, second] = lookUp(subscribers, subject, (each) => ({ ...each, isAt: isAt(subject, each) }));
  if (first === undefined)
    throw new UsageError(`No subscriber is called '${subject}'.`, {
      code: 'unknown-subscriber',
      hint: `${didYouMean(subject, subscribers)}'outboxify scan --format json' lists them.`,
    });
  if (second === undefined || isSameFunction(first, second)) return first;
  throw new UsageError(
    `'${subject}' is the name of several subscribers: ${distinct(first, second)} and ${distinct(second, first)}.`,
    { code: 'ambiguous-subscriber', hint: `Name one as '${distinct(first, second)}'.` },
  );
}

/** What tells a subscriber from another: its file and name, or what it subscribes to, or its line. */
function distinct({ file, name, destination, line }: Subscriber, other: Subscriber): string {
  if (file !== other.file || name !== other.name) return `${file}#${name}`;
  return destination === null || destination === other.destination ? `${file}:${line}` : `${file}#${destination}`;
}
