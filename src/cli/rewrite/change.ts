import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import type { Prepared } from '../../rewrite/execute.js';
import { isPhp } from '../../rewrite/supported.js';
import { prepareUndo, proveUndo } from '../../rewrite/undo/verify-undo.js';
import { recordUndo, type UndoSubject } from '../../rewrite/undo/undo.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { wantsCommit } from '../git/flags.js';
import { applyChanges } from '../git/save.js';
import { undoSummary } from '../git/summaries.js';
import type { ChangeOptions } from '../options.js';
import { recordSupportFiles } from '../update/support-files.js';
import { keepAnswers, questionLines } from './answers.js';
import { withMigrationFlags } from './missing-table.js';

/** What is told about a change, besides its files. */
export interface ChangeSubject extends UndoSubject {
  /** First line of the commit. */
  readonly subject: string;
  /** Why a gate was passed; it goes into the commit. */
  readonly force: string | undefined;
  readonly answers?: Readonly<Record<string, string>>;
}

const uncheckedTypes =
  'Types were not checked: the dependencies are not installed, or there is no tsconfig.json. Compile before you commit.';

const untyped = 'The changed files are JavaScript, so there was no type check. Run your tests before you commit.';

const unlinted =
  "The result was parsed, but not checked by 'php -l': no PHP that accepts these files is on the PATH. Run 'bin/console lint:container' before you commit.";

const otherBytes =
  'The relay sends the same JSON values, not the same bytes: the database changes key order, spacing and number notation, and replaces NUL and half of a surrogate pair with U+FFFD. Check subscribers that hash or sign the body.';

/** Writes a proved rewrite, or prints it, and commits it where that is asked for. */
export async function finishChange(
  context: CommandContext,
  options: ChangeOptions,
  prepared: Prepared,
  about: ChangeSubject,
): Promise<ExitCode> {
  const { questions = [], snippet, answers = {} } = prepared;
  const reasons = await Promise.all(prepared.reasons.map((reason) => withMigrationFlags(context, about.file, reason)));
  if (reasons.length > 0) {
    const more = { ...(questions.length > 0 ? { questions } : {}), ...(snippet === undefined ? {} : { snippet }) };
    return report(context, options, { outcome: { ...refused(reasons), ...more }, notes: [] });
  }
  const edited = inReadingOrder(
    [
      ...prepared.changes,
      ...keepAnswers(context, answers, { isOnBranch: options.branch !== undefined || options.pr === true }),
    ],
    about.file,
  );
  const writes = options.write === true || wantsCommit(options);
  const changes = await withExemptions(
    context,
    writes
      ? [
          ...edited,
          ...recordSupportFiles(context, prepared.changes),
          recordUndo(context.workspace, about, prepared.changes),
        ]
      : edited,
  );
  const { outcome, notes: gitNotes } = await applyChanges(context.cwd, options, changes, {
    subject: about.subject,
    branch: `${about.stage}-${about.name}`,
    sections: () => [
      {
        title: 'Answers',
        lines: [
          ...(about.force === undefined ? [] : [`Gate passed by hand: ${about.force}`]),
          ...Object.entries(answers).map(([id, value]) => `Answer: ${id}=${value}`),
        ],
      },
    ],
  });
  const notes = [...prepared.followUps, ...typeNotes(prepared.typesChecked, prepared.changes)];
  if (about.stage === 'dual-publish' && changes.length > 0 && !isPhp(about.file)) notes.push(otherBytes);
  notes.push(...gitNotes);
  return report(context, options, { outcome, notes });
}

/** Takes the last rewrite of a handler or subscriber back. */
export async function undoChange(
  context: CommandContext,
  options: ChangeOptions,
  wanted: string,
  stages: readonly string[],
): Promise<ExitCode> {
  const plan = prepareUndo(context.workspace, context.config, wanted, stages);
  const { record } = plan;
  const proof = proveUndo(context.workspace, context.config, plan);
  if (proof.reasons.length > 0) return report(context, options, { outcome: refused(proof.reasons), notes: [] });
  const writes = options.write === true || wantsCommit(options);
  const changes = [...plan.changes, ...(writes ? recordSupportFiles(context, plan.changes) : [])];
  const { outcome, notes: gitNotes } = await applyChanges(context.cwd, options, changes, undoSummary(record));
  const notes = typeNotes(proof.typesChecked, changes);
  if (record.stage === 'inbox')
    notes.push(`'${record.name}' no longer drops duplicates. Do not deploy this while a relay delivers its messages.`);
  if (plan.kept.length > 0)
    notes.push(
      `What other code uses of this rewrite stays, in ${plan.kept.join(', ')}. It goes with the last undo that frees it.`,
    );
  notes.push(...gitNotes);
  return report(context, options, { outcome, notes });
}

/** The handler's file comes first, then the other edited files, then the new ones. */
function inReadingOrder(changes: readonly Change[], handlerFile: string): readonly Change[] {
  const rank = ({ file, before }: Change): number => (file === handlerFile ? 0 : before === null ? 2 : 1);
  return changes.toSorted((a, b) => rank(a) - rank(b));
}

/** New files can push the edits off the screen, so the end of a preview says where those are. */
function previewSummary({ files }: ChangeOutcome): string | null {
  const edited = files.filter(({ change }) => change === 'modified').map(({ path }) => path);
  const created = files.filter(({ change }) => change === 'created').length;
  if (edited.length === 0 || created === 0) return null;
  return `The diff starts with the edits of ${edited.join(', ')}. The rest is ${created} new generated ${created === 1 ? 'file' : 'files'}.`;
}

function typeNotes(isChecked: boolean, changes: readonly Change[]): string[] {
  if (isChecked) return [];
  if (changes.some(({ file }) => isPhp(file))) return [unlinted];
  return [changes.some(({ file }) => /\.[cm]?tsx?$/.test(file)) ? uncheckedTypes : untyped];
}

function refused(reasons: readonly Reason[]): ChangeOutcome {
  return { outcome: 'refused', reasons, files: [], patch: '' };
}

function report(
  { out }: CommandContext,
  options: ChangeOptions,
  { outcome, notes }: { readonly outcome: ChangeOutcome; readonly notes: readonly string[] },
): ExitCode {
  const code = outcome.outcome === 'refused' ? exitCode.findings : exitCode.ok;
  if (options.format === 'json') {
    out.print(
      JSON.stringify(
        {
          outcome: outcome.outcome,
          reasons: outcome.reasons,
          questions: outcome.questions,
          snippet: outcome.snippet,
          files: outcome.files,
          patch: outcome.patch,
          notes: notes.length > 0 ? notes : undefined,
        },
        null,
        2,
      ),
    );
    return code;
  }
  for (const { code: id, message } of outcome.reasons)
    if (id !== 'unanswered') out.print(`Refused (${id}): ${message}`);
  for (const line of (outcome.questions ?? []).flatMap(questionLines)) out.print(line);
  if (outcome.snippet !== undefined) out.print(`\nTo do it by hand:\n\n${outcome.snippet}`);
  if (outcome.outcome === 'dry-run') out.print(outcome.patch.replace(/\n$/, ''));
  if (outcome.outcome === 'written') for (const { path, change } of outcome.files) out.print(`${change} ${path}`);
  const summary = outcome.outcome === 'dry-run' ? previewSummary(outcome) : null;
  for (const note of summary === null ? notes : [summary, ...notes]) out.note(note);
  if (outcome.outcome === 'dry-run') out.note("Nothing was written. Add '--write', or '--commit' to write and commit.");
  return code;
}
