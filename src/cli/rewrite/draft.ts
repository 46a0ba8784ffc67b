import { note, toSentence, type Note } from '../../core/note.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { printable } from '../../report/text.js';
import type { Prepared } from '../../rewrite/execute.js';
import { recordUndo } from '../../rewrite/engine/undo-records.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import { adviseNext } from '../embedding.js';
import { withExemptions } from '../exemptions.js';
import { quoteMarkup, type Description, type Quote, type Section } from '../git/description.js';
import { wantsCommit } from '../git/flags.js';
import type { ChangeOptions } from '../options.js';
import { progressPrinter } from '../progress-line.js';
import { recordSupportFiles } from '../../set-up/update/support-files.js';
import { keepAnswers } from './answers.js';
import type { Job } from './job.js';
import {
  findProofAfter,
  isProvable,
  missingProofSection,
  proofSection,
  publishCommand,
  uncommittedProofFiles,
} from './proof.js';
import { BEFORE_MERGE_TITLE, MEANINGS_TITLE } from './sections.js';
import { observedLines, proveCommand } from '../../plan/proof-text.js';
import { isPhp } from '../../rewrite/engine/languages.js';

/** A rewrite with every file that goes with it, not yet written. */
export interface Draft {
  /** Null: it can be made. */
  readonly refusal: ChangeOutcome | null;
  readonly changes: readonly Change[];
  readonly notes: readonly Note[];
  readonly answers?: Prepared['answers'];
  readonly protection?: Prepared['protection'];
  readonly record?: Prepared['record'];
  readonly description: Description;
  /** The files of its proof, which are committed with it. */
  readonly attached?: readonly string[];
  /** What to say once it is written. */
  readonly next?: string;
}

const uncheckedTypes = 'Types were not checked. Compile before you merge.';

const untyped = 'The changed files are JavaScript, so there was no type check. Run your tests before you merge.';

const unlinted = "The result was parsed, but not checked by 'php -l'. Run 'bin/console lint:container'.";

export function branchWords({ about, name, label, branchLabel }: Job): string {
  // A label need not be unique.
  return `${about.stage}-${about.id === null ? (branchLabel ?? name) : `${label}-${about.id.slice(0, 6)}`}`;
}

/** Prepares a job, and shows its progress. */
export function prepareJob(context: CommandContext, job: Job, defersVerification = false): Promise<Prepared> {
  const label = printable(job.position === undefined ? job.label : `${job.label} (${job.position})`);
  context.out.progress(`Preparing and checking the change of ${label}…`);
  const onProgress = progressPrinter(context, `${label}: `);
  return job.prepare(onProgress, defersVerification).finally(() => context.out.progress(null));
}

/** Returns what the user is told beside a job's changes or questions. */
export function listNotes(
  job: Job,
  { reasons, questions = [], followUps, typesChecked, changes }: Prepared,
): readonly Note[] {
  if (reasons.length === 0) return [...followUps, ...typeNotes(typesChecked, changes)];
  const limits = followUps.filter(({ kind }) => kind === 'limit');
  if (questions.length === 0) return limits;
  return [
    ...limits,
    ...observedLines(job.lastProof?.()).map((line) => note('observed', printable(line))),
    ...followUps.filter(({ kind }) => kind === 'unused'),
  ];
}

export async function draftOf(context: CommandContext, options: ChangeOptions, job: Job): Promise<Draft> {
  const { about } = job;
  const planned = await prepareJob(context, job);
  // A table has no room for it, and it takes two more analyses.
  const prepared = options.all === true ? planned : (job.addWayByHand?.(planned) ?? planned);
  const notes = listNotes(job, prepared);
  const description: Description = {
    subject: job.subject,
    branch: branchWords(job),
    sections: (quote) => job.sections(prepared, quote).toSpliced(-1, 0, ...beforeMerge(prepared, quote)),
  };
  if (prepared.reasons.length > 0) return { refusal: refusalOf(prepared), changes: [], notes, description };
  const isOnBranch = options.branch !== undefined || options.pr === true;
  const answers = keepAnswers(context, prepared.answers ?? {}, { isOnBranch });
  const records =
    (options.write === true || wantsCommit(options)) && prepared.changes.length > 0
      ? [...recordSupportFiles(context, prepared.changes), recordUndo(context.workspace, about, prepared.changes)]
      : [];
  const edited = inReadingOrder([...prepared.changes, ...answers], about.file);
  const changes = await withExemptions(context, [...edited, ...records]);
  const draft = {
    refusal: null,
    changes,
    notes,
    description,
    answers: prepared.answers,
    protection: prepared.protection,
    record: prepared.record,
  };
  return job.lastProof !== undefined && isProvable(prepared.record, about.file)
    ? withProof(context, options, job, draft)
    : draft;
}

/** Adds the result of `prove` for the rewritten code, or says how to get one. */
async function withProof(context: CommandContext, options: ChangeOptions, job: Job, draft: Draft): Promise<Draft> {
  const name = job.nameAfter ?? job.name;
  const earlier = job.lastProof?.();
  const proof =
    earlier !== undefined && wantsCommit(options)
      ? await findProofAfter(context, earlier, { changes: draft.changes, stage: job.about.stage })
      : undefined;
  const description: Description = {
    ...draft.description,
    sections(quote) {
      const section = proof === undefined ? missingProofSection(name, earlier, quote) : proofSection(proof, quote);
      const sections = draft.description.sections(quote);
      // It follows the risks that were accepted.
      return sections.toSpliced(sections.findIndex(({ title }) => title === MEANINGS_TITLE) + 1, 0, section);
    },
  };
  if (proof !== undefined) return { ...draft, description, attached: await uncommittedProofFiles(context.cwd, proof) };
  const isOnBranch = options.pr === true || options.branch !== undefined;
  const prove = `compare it with the original code${isOnBranch ? ', on its branch' : ''}: ${proveCommand(name)}`;
  const publish = isOnBranch ? `\n  Then add the result to the pull request: ${publishCommand(name)}` : '';
  return { ...draft, description, next: adviseNext(`${prove}${publish}`)[0] };
}

export function refusalOf(prepared: Prepared): ChangeOutcome {
  const { questions = [], snippet } = prepared;
  return {
    outcome: 'refused',
    reasons: prepared.reasons,
    files: [],
    patch: '',
    ...(questions.length > 0 ? { questions } : {}),
    ...(snippet === undefined ? {} : { snippet }),
  };
}

/** The handler's file comes first, then the other edited files, then the new ones. */
function inReadingOrder(changes: readonly Change[], handlerFile: string): readonly Change[] {
  const rank = ({ file, before }: Change): number => (file === handlerFile ? 0 : before === null ? 2 : 1);
  return changes.toSorted((a, b) => rank(a) - rank(b));
}

/** What a reviewer must not miss. */
function beforeMerge({ followUps, typesChecked, changes }: Prepared, quote: Quote): readonly Section[] {
  const warnings = followUps.filter(({ kind, isLocal }) => kind === 'warning' && isLocal !== true);
  const skipped = [...followUps.filter(({ isLocal }) => isLocal), ...typeNotes(typesChecked, changes)];
  const toLine = (each: Note): string => quoteMarkup(toSentence(each), quote);
  return [
    { title: BEFORE_MERGE_TITLE, lines: warnings.map(toLine) },
    { title: 'Not checked', lines: skipped.map(toLine), isForReview: true },
  ];
}

export function typeNotes(isChecked: boolean, changes: readonly Change[]): Note[] {
  if (isChecked) return [];
  if (changes.some(({ file }) => isPhp(file))) return [note('unchecked', unlinted)];
  return [note('unchecked', changes.some(({ file }) => /\.[cm]?tsx?$/.test(file)) ? uncheckedTypes : untyped)];
}
