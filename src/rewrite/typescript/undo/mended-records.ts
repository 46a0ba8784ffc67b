/** Adds what `update` has mended in a handler to the undo records of its rewrite, so that an undo takes back both. */
import type { Finding } from '../../../core/finding.js';
import { parse } from '../../../editing/edits.js';
import { moduleNames } from '../../../editing/scope.js';
import { isEntry } from '../../../workspace/entry.js';
import type { Change } from '../../../workspace/sink.js';
import type { Workspace } from '../../../workspace/workspace.js';
import { applyHunks, findHunks, locator } from '../../engine/hunks.js';
import {
  keepsScope,
  recordText,
  textAfter,
  toUndoFile,
  undoRecords,
  type UndoFile,
} from '../../engine/undo-records.js';
import { bodyOf } from './file-undo.js';

export function recordMend(
  workspace: Workspace,
  findings: readonly Finding[],
  mend: readonly Change[],
): readonly Change[] {
  const changes = mend.filter(({ file, before }) => !isEntry(file, before ?? ''));
  const records = undoRecords(workspace).filter((record) =>
    findings.some(
      ({ id, handler }) => handler.file === record.file && handler.name === record.name && (record.id ?? id) === id,
    ),
  );
  return records.flatMap((record) => {
    if (record.stage !== 'dual-publish' && !keepsScope(record)) return [];
    const files = record.files.map((each): UndoFile => {
      const change = changes.find(({ file }) => file === each.file);
      const left = each.before === null ? null : textAfter(each.before, each.patch);
      if (change === undefined || each.before === null || left === null) return each;
      // The undo of a later stage leaves the scope, and so its mend.
      const before = keepsScope(record) ? applyMend(change, each.before) : each.before;
      return toUndoFile({ file: each.file, before, after: applyMend(change, left) });
    });
    const further = keepsScope(record) ? [] : changes.filter(({ file }) => files.every((each) => each.file !== file));
    const after = recordText(record, [...files, ...further.map(toUndoFile)]);
    return { file: record.path, before: workspace.read(record.path), after };
  });
}

/** Applies a change to an earlier text of its file, or to an excerpt of one. The scope may be at another stage there. */
function applyMend({ file, before, after }: Change, text: string): string {
  if (before === null || after === null) return text;
  if (text === before) return after;
  const [old, target] = [bodyOf(file, toFirstStage(before)), bodyOf(file, text)];
  const locate = locator(old, bodyOf(file, toFirstStage(text)));
  const hunks = findHunks(bodyOf(file, before), bodyOf(file, after)).flatMap((hunk) => {
    const placed = locate(hunk);
    if (placed === null) return [];
    const isSameStage = hunk.from.every((line, at) => target.lines[placed.start + at] === line);
    return isSameStage ? placed : { ...placed, to: placed.to.map(toFirstStage) };
  });
  const known = moduleNames(parse(file, before));
  const imported = [...moduleNames(parse(file, after))].filter((name) => !known.has(name));
  return applyHunks(target, hunks).replace(RUNTIME_IMPORT, (name) => [...imported, name].join(', '));
}

/** A name in the list that a file imports from the outbox. */
const RUNTIME_IMPORT =
  /\b(?:[dD]ualPublish|[sS]toreOnly|[wW]ithOutbox|capture|captureCall)\b(?=[\w\s,]*\} (?:from|= require))/;

function toFirstStage(text: string): string {
  return text
    .replaceAll('storeOnly(', 'dualPublish(')
    .replaceAll('StoreOnly(', 'DualPublish(')
    .replace(/(?<=stage: .)outbox-only/g, 'dual-publish');
}
