/** Prints the files of one rewrite: the team's own in full, and the generated ones as a count. */
import path from 'node:path';
import type { ChangeOutcome } from '../../core/outcome.js';
import { isInFolder } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';

export function printFiles({ out, workspace, config }: CommandContext, { outcome, files, patch }: ChangeOutcome): void {
  if (files.length === 0) return;
  const folders = [...resolveServices(workspace, config).map(({ outbox }) => outbox), '.outboxify'];
  const homeOf = (file: string): string | undefined => folders.find((folder) => isInFolder(file, folder));
  // A new file in the root, such as outboxify.json, is the team's.
  const generated = files.filter(
    (file) => (file.change === 'created' && file.path.includes('/')) || homeOf(file.path) !== undefined,
  );
  const own = files.filter((file) => !generated.includes(file));
  const homes = new Set(generated.map((file) => homeOf(file.path) ?? path.posix.dirname(file.path)));
  const summary = `${generated.length} generated ${generated.length === 1 ? 'file' : 'files'} in ${[...homes].join(', ')}`;
  if (outcome === 'written') {
    for (const file of own) out.print(`${file.change} ${file.path}`);
    if (generated.length > 0) out.print(`${own.length > 0 ? 'and ' : ''}${summary}`);
    return;
  }
  // What goes to a file or a pipe is a patch for `git apply`, which needs every file.
  const isShort = out.isTerminal && own.length > 0 && generated.length > 0;
  const diffs = patch.match(/^(?:# [^\n]*\n)*diff --git [^]*?\n(?=(?:# [^\n]*\n)*diff --git |(?![^]))/gm) ?? [];
  const shown = isShort ? own.map((file) => diffs[files.indexOf(file)]).join('') : patch;
  out.print(shown.replace(/\n$/, ''));
  if (isShort) out.note(`Not shown: ${summary}. '> change.patch' saves the whole patch.`);
  else if (generated.length > 0) out.note(`The patch includes ${summary}.`);
}
