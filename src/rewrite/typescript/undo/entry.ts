/**
 * Takes back the exports that a rewrite added to the entry file of the generated code. That file re-exports names such
 * as `withOutbox` for the service's own code.
 */
import { findSpecifiers } from '../../../core/import-specifiers.js';
import { SCOPE_NAMES } from '../../../core/scope-names.js';
import { projectOf } from '../../../editing/project.js';
import { withoutExports } from '../../../outbox-code/node/entry.js';
import { exportsIn } from '../../../workspace/entry.js';
import { libraryOutboxes } from '../../../workspace/library-outboxes.js';
import type { Workspace } from '../../../workspace/workspace.js';
import { textAfter, undoRecords, type UndoFile } from '../../engine/undo-records.js';

/** Whether the text of a file imports another file. */
export function importsFile(workspace: Workspace, file: string, text: string, target: string): boolean {
  const { resolve } = projectOf(workspace);
  return findSpecifiers(text).some((specifier) => resolve(specifier, file) === target);
}

/**
 * Returns the entry file without the exports that a rewrite added and that nothing uses. `isWhole` is true if none of
 * the added exports is left.
 */
export function undoEntry(
  workspace: Workspace,
  { file, before, patch }: UndoFile,
): { readonly text: string; readonly isWhole: boolean } {
  const namesIn = (text: string | null): readonly string[] => exportsIn(text ?? '').flatMap(({ names }) => names);
  const added = namesIn(textAfter(before ?? '', patch)).filter((name) => !namesIn(before).includes(name));
  // At the stage dual-publish a handler stores and sends its event; at outbox-only it only stores it.
  // A handler that returns from outbox-only imports again what it did at dual-publish.
  const outboxOnlyFiles = undoRecords(workspace)
    .filter(({ stage }) => stage === 'outbox-only')
    .flatMap(({ files }) => files);
  const isUsed = (name: string): boolean => {
    // A shared library reaches the service's `enlist` if that is loaded.
    const servesLibrary = name === 'enlist' && libraryOutboxes(workspace).length > 0;
    if ((servesLibrary || name === 'joinsPool') && SCOPE_NAMES.some(isUsed)) return true;
    const present = projectOf(workspace)
      .filesMentioning(name)
      .map((each) => ({ file: each, before: workspace.read(each) }));
    return [...present, ...outboxOnlyFiles].some(
      ({ file: user, before: text }) =>
        text !== null && new RegExp(`\\b${name}\\b`).test(text) && importsFile(workspace, user, text, file),
    );
  };
  const text = withoutExports(workspace.read(file) ?? '', ({ names }) =>
    names.every((name) => added.includes(name) && !isUsed(name)),
  );
  return { text, isWhole: !namesIn(text).some((name) => added.includes(name)) };
}
