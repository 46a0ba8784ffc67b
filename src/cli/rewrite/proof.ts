// What a rewrite's commit and pull request take from `prove`.
import type { Handler } from '../../core/finding.js';
import type { Place } from '../../core/place.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { RewriteRecord } from '../../core/rewrite-record.js';
import type { ProofState } from '../../plan/proofs.js';
import { observedLines, proofSentence, proveCommand } from '../../plan/proof-text.js';
import { git } from '../../workspace/git.js';
import { proofFolder, proofPrefix, readProofs, type StoredProof } from '../../workspace/proofs.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import type { Change } from '../../workspace/sink.js';
import { overlay } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { projectFacts, readProject } from '../facts.js';
import type { Quote, Section } from '../git/description.js';
import type { Analysed } from './job.js';

export const PROOF_TITLE = 'Proof';

/** Whether `prove` can switch a rewrite off. On Node it cannot do so for a plain `store`. */
export function isProvable(record: RewriteRecord | undefined, file: string): boolean {
  if (record === undefined || (record.form === 'explicit' && !isPhp(file))) return false;
  return record.messages.some(({ sender }) => sender !== 'same-database');
}

/** Returns how a handler is named after its rewrite. At outbox-only it has no finding, and so no id. */
export function subjectAfter(subject: string, stage: string, { file, line }: Place): string {
  return stage === 'outbox-only' && /^[\da-f]{12}$/.test(subject) ? `${file}:${line}` : subject;
}

/** Returns a handler's result, outdated or not. */
export function findProof({ context, analysis }: Analysed, { file, line, name }: Handler): ProofState | undefined {
  if (!readProofs(context.workspace).some((each) => each.file === file && each.name === name)) return undefined;
  const { proofs = [] } = projectFacts(context, analysis);
  return [...proofs].find(([each]) => each.file === file && each.line === line && each.name === name)?.[1];
}

/** Returns the result for the code as a rewrite will leave it. There is one if it was written, proved and taken back. */
export async function findProofAfter(
  context: CommandContext,
  { file, name, index }: ProofState,
  { changes, stage }: { readonly changes: readonly Change[]; readonly stage: string },
): Promise<ProofState | undefined> {
  const isOwn = (each: StoredProof): boolean =>
    each.file === file && each.name === name && each.index === index && each.stage === stage;
  if (!readProofs(context.workspace).some(isOwn)) return undefined;
  const workspace = overlay(context.workspace, new Map(changes.map((change) => [change.file, change.after])));
  const { facts } = await readProject({ ...context, workspace });
  return [...(facts.proofs?.values() ?? [])].find((each) => isOwn(each) && !each.isOutdated);
}

export function proofSection(proof: ProofState, quote: Quote): Section {
  return {
    title: PROOF_TITLE,
    lines: [`${quote(proof.name)}: ${proofSentence(proof, quote)}`, ...observedLines(proof, quote)],
  };
}

/** `earlier` is the handler's result from before this change. */
export function missingProofSection(subject: string, earlier: ProofState | undefined, quote: Quote): Section {
  return {
    title: PROOF_TITLE,
    lines: [
      ...observedLines(earlier && { ...earlier, isOutdated: true }, quote),
      'This change had no proof when it was made. To add one, on its branch:',
    ],
    block: [proveCommand(subject), publishCommand(subject)],
    isForReview: earlier === undefined,
  };
}

export function publishCommand(subject: string): string {
  return `${invocation} rewrite ${shellWord(subject)} --pr`;
}

/** Returns the result's file and those that it has replaced, as far as they are not committed. */
export async function uncommittedProofFiles(cwd: string, proof: ProofState): Promise<readonly string[]> {
  const list = async (...args: string[]): Promise<string[]> =>
    (await git(cwd, [...args, '-z', '--', proofFolder]).catch(() => '')).split('\0');
  const [untracked, changed, indexed] = await Promise.all([
    list('ls-files', '--others', '--exclude-standard'),
    list('diff', 'HEAD', '--name-only', '--no-renames', '--relative'),
    list('ls-files'),
  ]);
  // `git add` rejects a file whose deletion is staged already.
  const files = [...untracked, ...changed.filter((file) => indexed.includes(file))];
  return files.filter((file) => file.startsWith(proofPrefix(proof)));
}
