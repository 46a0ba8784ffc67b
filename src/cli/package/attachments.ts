// A change is text. Tarballs, and Yarn's cache, are written ahead of it and join its commit.
import path from 'node:path';
import { RejectedCommit } from '../../core/errors.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { git, ignoredFiles } from '../../workspace/git.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import { getEmbedding, type Attachment } from '../embedding.js';
import type { Description } from '../git/description.js';
import { wantsCommit } from '../git/flags.js';
import { saveChanges, type SaveOptions } from '../git/save.js';
import { readFromDisk } from './lock-file.js';

export interface ChangeSet {
  readonly changes: readonly Change[];
  readonly attachments: readonly Attachment[];
  readonly description: Description;
}

/** Like `saveChanges`, without its check of other files. The attachments are taken back unless the changes are written. */
export async function saveWithAttachments(
  context: Pick<CommandContext, 'cwd' | 'out' | 'workspace'>,
  options: SaveOptions,
  { changes, attachments, description }: ChangeSet,
): Promise<ChangeOutcome> {
  const { cwd, out } = context;
  const files = wantsCommit(options) ? attachments.map(({ file }) => file) : [];
  // git does not know yet of an exception that comes with these changes.
  const others = files.filter((file) => !changes.some((change) => makesException(change, file)));
  const ignored = others.length === 0 ? [] : await ignoredFiles(cwd, others);
  const attached = files.filter((file) => !ignored.includes(file));
  if (ignored.length > 0) out.note(`Not committed, because git ignores them: ${ignored.join(', ')}`);
  try {
    const outcome = await saveChanges(context, { ...options, allowDirty: true, attached }, changes, description);
    getEmbedding().onAttach?.(attachments);
    return outcome;
  } catch (error) {
    if (error instanceof RejectedCommit) throw error;
    // They are written if a push fails.
    if (changes.every(({ file, after }) => readFromDisk(cwd, file) === after)) throw error;
    takeBackAttachments(attachments);
    if (attached.length > 0) await git(cwd, ['--literal-pathspecs', 'reset', '-q', '--', ...attached]).catch(() => '');
    throw error;
  }
}

function makesException({ file, after }: Change, attached: string): boolean {
  if (path.posix.basename(file) !== '.gitignore') return false;
  return after?.includes(`!${path.posix.relative(path.posix.dirname(file), attached)}`) === true;
}

export function takeBackAttachments(attachments: readonly Attachment[]): void {
  for (const attachment of attachments) attachment.takeBack?.();
}
