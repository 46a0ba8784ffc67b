/**
 * The part of `--undo` that concerns integration events, the generated classes that the relay sends in place of
 * messages. They are not deleted but switched off: `isPublished()` of their mapping class is made to return false.
 */
import { IS_PUBLISHED } from '../../../workspace/symfony-mappings.js';
import type { Workspace } from '../../../workspace/workspace.js';
import type { UndoFile } from '../../engine/undo-records.js';

/** The record of a rewrite in a copy of the runtime has an edit of the wiring with this id. That file is gone. */
const LOCATOR_PREFIX = 'outbox.mapping_locator.';

/**
 * Switches off the integration events that a rewrite has added, and returns the rest of its files. The classes and
 * their configuration stay: without them, a pending row would fail and a queued event would be lost. The new text of
 * each mapping is put into `texts`.
 */
export function switchOffEvents(
  workspace: Workspace,
  files: readonly UndoFile[],
  texts: Map<string, string | null>,
): { readonly rest: readonly UndoFile[]; readonly notes: readonly string[] } {
  const mappings = files.filter(({ file }) => /\/Routes\/\w+Mapping\.php$/.test(file));
  const notes = mappings.flatMap(({ file }) => {
    const text = workspace.read(file);
    if (text === null) return [];
    if (!IS_PUBLISHED.test(text))
      return `'isPublished' in '${file}' has been edited. Make it return false to stop the integration event.`;
    texts.set(file, text.replace(IS_PUBLISHED, 'false'));
    return `No handler stores the integration event of '${file}' any more. Delete that file and the event's class once no subscriber, row or queue has it.`;
  });
  // A class that the rewrite created for the event (`before` is null for a new file), or a bus's configuration.
  const isSupport = ({ file, before, patch }: UndoFile): boolean => {
    if (before === null) return /\/(?:Events|Integration)\/\w+\.php$/.test(file);
    return patch.includes(LOCATOR_PREFIX);
  };
  return { rest: files.filter((each) => !mappings.includes(each) && !isSupport(each)), notes };
}
