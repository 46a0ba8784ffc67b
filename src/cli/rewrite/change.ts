import { note, textsOf, toNote, toSentence } from '../../core/note.js';
import { formatUndoRecords } from '../../editing/format.js';
import { keepingAnalyses } from '../../analysis/recent.js';
import { ToolError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { shellWord } from '../../core/invocation.js';
import { refused } from '../../core/outcome.js';
import { prepareUndo, verifyUndo } from '../../rewrite/undo.js';
import { prepareUndoOfAll } from '../../rewrite/undo-all.js';
import { hideSharedEdits } from '../../rewrite/undo-shared.js';
import type { UndoPlan } from '../../rewrite/engine/undo-records.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { serviceNamed } from '../service.js';
import { rememberCheckout } from '../../workspace/branches.js';
import { currentBranch, isRepository } from '../../workspace/git.js';
import type { CommandContext } from '../context.js';
import { dropExemptions } from '../exemptions.js';
import { wantsCommit } from '../git/flags.js';
import { thenGoBack } from '../git/rejected-commit.js';
import { applyChanges, startsBranch } from '../git/save.js';
import { undoSummary } from '../git/summaries.js';
import type { ChangeOptions } from '../options.js';
import { recordSupportFiles } from '../../set-up/update/support-files.js';
import { listRisks } from '../../rewrite/engine/risks.js';
import { decisionLines } from './question-lines.js';
import { draftOf, typeNotes } from './draft.js';
import { printFiles } from './files.js';
import type { Job } from './job.js';
import { noteLines } from './notes.js';
import { branchInFlight, branchOff, saveDraft, withInterrupt, type Delivered } from './stack.js';
import { findPendingBranches } from '../git/pending.js';
import { describeRemovedRoutes } from './removed-routes.js';
import { endUnsafeTrials } from './repeated.js';
import { removedConsumerNotes } from './consumer-notes.js';

/** Prints the patch of one rewrite, or writes and commits it as the flags say. */
export async function runJob(context: CommandContext, options: ChangeOptions, job: Job): Promise<ExitCode> {
  const { cwd } = context;
  if (!wantsCommit(options) || !(await isRepository(cwd)) || !(await startsBranch(cwd, options)))
    return report(context, options, await saveDraft(cwd, options, await draftOf(context, options, job)));
  const inFlight = typeof options.branch === 'string' ? undefined : branchInFlight(await findPendingBranches(cwd), job);
  if (inFlight !== undefined)
    throw new ToolError(`The branch '${inFlight.name}' already has this change and is not merged yet.`, {
      code: 'branch-in-flight',
      hint: `Look at it with 'git switch ${shellWord(inFlight.name)}'. To start again, delete it here and on the remote, or give a name with '--branch <name>'.`,
    });
  const [goBack, start] = [await rememberCheckout(cwd), await currentBranch(cwd)];
  return thenGoBack(
    async () => report(context, options, await withInterrupt((signal) => branchOff(context, options, job, signal))),
    async () => {
      // Otherwise the next pull request would be built on this one, also after a failed push or `gh`.
      if (options.branch === undefined && (await currentBranch(cwd)) !== start) await goBack();
    },
  );
}

/** The name on the command line. `--branch` takes the word after it, which is the name if no other is given. */
export function nameAndOptions<T extends ChangeOptions>(name: string | undefined, options: T): [string | undefined, T] {
  if (name !== undefined || options.all === true || typeof options.branch !== 'string') return [name, options];
  return [options.branch, { ...options, branch: true }];
}

/** Takes the last rewrite of a handler or subscriber back. Without a name, that of each. */
export async function undoChange(
  context: CommandContext,
  options: ChangeOptions,
  wanted: string | undefined,
  stages: readonly string[],
): Promise<ExitCode> {
  context.out.progress('Preparing and checking the undo…');
  const pending = (await findPendingBranches(context.cwd)).flatMap(({ rewrites }) => rewrites);
  // An unmerged handler would still merge without the shared edits, and then store nothing.
  const isAwaited = pending.some(({ stage }) => stage === 'dual-publish');
  const workspace = isAwaited ? hideSharedEdits(context.workspace) : context.workspace;
  const [plan, verification] = await keepingAnalyses(() => {
    const prepared =
      wanted === undefined
        ? prepareAll({ ...context, workspace }, options, stages)
        : prepareUndo(workspace, context.config, wanted, stages);
    return [prepared, verifyUndo(context.workspace, context.config, prepared)] as const;
  });
  const { record, further = [] } = plan;
  const records = [record, ...further];
  context.out.progress(null);
  if (verification.reasons.length > 0)
    return report(context, options, { outcome: refused(verification.reasons), notes: [] });
  const writes = options.write === true || wantsCommit(options);
  const undo = await endUnsafeTrials(context, plan.changes);
  const reverted = [
    ...(await formatUndoRecords(context.workspace, undo.changes)),
    ...(writes ? recordSupportFiles(context, plan.changes) : []),
  ];
  const changes = [...reverted, ...(await dropExemptions(context.workspace, reverted))];
  const tasks = [...describeRemovedRoutes(context, plan.changes), ...undo.notes];
  const { outcome, notes: gitNotes } = await applyChanges(
    context.cwd,
    options,
    changes,
    undoSummary(record, tasks, further),
  );
  const notes = typeNotes(verification.typesChecked, changes);
  notes.push(...tasks.map((text) => note('task', text)));
  const inboxes = records.filter(({ stage }) => stage === 'inbox');
  for (const name of new Set(inboxes.map((each) => each.name)))
    notes.push(
      note('task', `'${name}' no longer drops duplicates. Do not deploy this while a relay repeats its events.`),
    );
  for (const file of new Set(inboxes.map((each) => each.file)))
    notes.push(...removedConsumerNotes(plan.changes, file).map(toNote));
  if (plan.kept.length > 0)
    notes.push(
      toNote(
        `Some edits stay in ${plan.kept.join(', ')}, because other rewrites, inboxes or the relay need them. Undoing the last of those removes them, except a route that the relay lists: stored rows may still need it.`,
      ),
    );
  notes.push(...(plan.notes ?? []).map(toNote), ...gitNotes);
  return report(context, options, { outcome, notes });
}

function prepareAll(
  { workspace, config, out }: CommandContext,
  options: ChangeOptions,
  stages: readonly string[],
): UndoPlan {
  const services = resolveServices(workspace, config);
  const service = options.service === undefined ? null : serviceNamed(workspace, services, options.service);
  return prepareUndoOfAll(workspace, config, {
    stages,
    includesFile: (file) => service === null || serviceOf(services, file)?.name === service.name,
    onUndone: (count, total) => out.progress(`Preparing and checking the undo (${count} of ${total})…`),
  });
}

export function report(
  context: CommandContext,
  options: ChangeOptions,
  { outcome, notes, answers }: Pick<Delivered, 'outcome' | 'notes' | 'answers'>,
): ExitCode {
  const { out } = context;
  const code = outcome.outcome === 'refused' ? exitCode.findings : exitCode.ok;
  if (options.format === 'json') {
    const advice = notes.flatMap((each) => each.advice ?? []);
    out.print(
      JSON.stringify(
        {
          outcome: outcome.outcome,
          reasons: outcome.reasons,
          questions: outcome.questions,
          risks: listRisks(outcome.questions),
          snippet: outcome.snippet,
          files: outcome.files,
          patch: outcome.patch,
          notes: notes.length > 0 ? notes.map(toSentence) : undefined,
          advice: advice.length > 0 ? advice : undefined,
        },
        null,
        2,
      ),
    );
    return code;
  }
  for (const { code: id, message } of outcome.reasons)
    if (id !== 'unanswered') out.print(`Refused (${id}): ${message}`);
  for (const line of decisionLines(outcome.questions)) out.print(line);
  if (outcome.snippet !== undefined) out.print(`\nTo do it by hand:\n\n${outcome.snippet}`);
  for (const text of textsOf(notes, 'limit')) out.note(text);
  printFiles(context, outcome);
  const lines = noteLines(notes, answers);
  const namesOldLines =
    outcome.outcome === 'written' && [...textsOf(notes, 'limit'), ...lines].some((line) => /\.\w+:\d+\)/.test(line));
  if (namesOldLines) out.note('The line numbers here are from before this change.');
  for (const line of lines) out.note(line);
  if (outcome.outcome === 'dry-run') out.note("Nothing was written. Add '--write', or '--commit' to write and commit.");
  return code;
}
