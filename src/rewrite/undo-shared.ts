/**
 * The undo record of the edits that several handlers share. They stay whole until the last handler is undone, since a
 * branch that is not merged yet may rely on any of them. That undo takes them back like a remainder.
 */
import { chain, withChanges } from '../workspace/changes.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';
import { isPhp } from './engine/languages.js';
import {
  hash,
  keptStage,
  recordText,
  recordUndo,
  sharedStage,
  undoPath,
  undoRecords,
  type UndoPlan,
  type UndoRecord,
} from './engine/undo-records.js';

/** Returns a record for each language. */
export function recordSharedEdits(workspace: Workspace, changes: readonly Change[]): readonly Change[] {
  return [...Map.groupBy(changes, ({ file }) => isPhp(file)).values()].map((own) => {
    const id = hash(JSON.stringify(own)).slice(0, 8);
    return recordUndo(
      workspace,
      { name: 'edits', file: own[0]?.file ?? '', destination: null, stage: sharedStage, id },
      own,
    );
  });
}

/** Plans the undo of a record, with that of the shared edits if it is the last handler of its language. */
export function planWithShared(
  workspace: Workspace,
  record: UndoRecord,
  plan: (workspace: Workspace) => UndoPlan,
): UndoPlan {
  if (record.stage !== 'dual-publish') return plan(workspace);
  const others = undoRecords(workspace).filter(
    ({ path, file }) => path !== record.path && isPhp(file) === isPhp(record.file),
  );
  const shared = others.filter(({ stage }) => stage === sharedStage);
  if (shared.length === 0 || others.some(({ stage }) => stage === record.stage)) return plan(workspace);
  const released = shared.flatMap((each) => {
    const remainder = { ...each, stage: keptStage };
    return [
      { file: each.path, before: workspace.read(each.path), after: null },
      { file: undoPath(remainder), before: null, after: recordText(remainder, each.files) },
    ];
  });
  const planned = plan(withChanges(workspace, released));
  return { ...planned, changes: chain(released, planned.changes).filter(({ before, after }) => before !== after) };
}

/** Returns a workspace in which no undo finds the shared edits. */
export function hideSharedEdits(workspace: Workspace): Workspace {
  const records = undoRecords(workspace).filter(({ stage }) => stage === sharedStage);
  const hidden = records.map(({ path }) => ({ file: path, before: null, after: null }));
  return hidden.length === 0 ? workspace : withChanges(workspace, hidden);
}
