/** `--all --undo`: takes back the last rewrite of every handler or subscriber, and verifies the result once. */
import type { Config } from '../core/config.js';
import { ToolError, UsageError } from '../core/errors.js';
import { chain, withChanges } from '../workspace/changes.js';
import type { Change } from '../workspace/sink.js';
import { readingOnce, type Workspace } from '../workspace/workspace.js';
import { isPhp } from './engine/languages.js';
import { isLeftAs, keptStage, readRecord, undoRecords, type UndoPlan, type UndoRecord } from './engine/undo-records.js';
import { planPhpUndo } from './php/undo/plan-undo.js';
import { findNeededPlaces, planUndo } from './typescript/undo/plan-undo.js';
import { planWithShared } from './undo-shared.js';

interface Selection {
  /** Of a subject's records, the first of these stages is undone. */
  readonly stages: readonly string[];
  readonly includesFile: (file: string) => boolean;
  readonly onUndone: (count: number, total: number) => void;
}

export function prepareUndoOfAll(project: Workspace, config: Config, selection: Selection): UndoPlan {
  const workspace = readingOnce(project);
  const records = findLastRecords(workspace, selection);
  const [record, ...further] = records;
  if (record === undefined)
    throw new UsageError('There is no rewrite to undo.', {
      code: 'nothing-to-undo',
      hint: "Rewrites are recorded in '.outboxify/undo'; without a record, revert the change with git.",
    });
  const ofScripts = records.filter(({ file }) => !isPhp(file));
  const neededPlaces = findNeededPlaces(project, config, ofScripts);
  const waiting = new Set(records.map(({ path }) => path));
  const notes: string[] = [];
  let changes: readonly Change[] = [];
  while (waiting.size > 0) {
    const state = withChanges(workspace, changes);
    const candidates = [...waiting].map((path) => readRecord(state, path));
    const plan = planNewest(state, candidates, (each) =>
      planWithShared(state, each, (released) =>
        isPhp(each.file)
          ? planPhpUndo(released, config, each, { following: candidates.filter((other) => other !== each) })
          : planUndo(released, config, each, neededPlaces),
      ),
    );
    changes = chain(changes, plan.changes).filter(({ before, after }) => before !== after);
    notes.push(...(plan.notes ?? []));
    waiting.delete(plan.record.path);
    selection.onUndone(records.length - waiting.size, records.length);
  }
  const remainders = undoRecords(withChanges(workspace, changes)).filter(({ stage }) => stage === keptStage);
  const kept = new Set(remainders.flatMap(({ files }) => files.map(({ file }) => file)));
  return { record, further, changes, notes, kept: [...kept] };
}

function findLastRecords(workspace: Workspace, { stages, includesFile }: Selection): readonly UndoRecord[] {
  const all = undoRecords(workspace).filter(({ file }) => includesFile(file));
  const ordered = stages.flatMap((wanted) => all.filter(({ stage }) => stage === wanted));
  const bySubject = Map.groupBy(ordered, ({ file, name, destination, id }) =>
    JSON.stringify([file, name, destination, id]),
  );
  return [...bySubject.values()].flatMap(([last]) => last ?? []);
}

/** Records have no time. The newest is one whose files are still as it left them; if none is, any that can be undone. */
function planNewest(
  workspace: Workspace,
  records: readonly UndoRecord[],
  plan: (record: UndoRecord) => UndoPlan,
): UndoPlan {
  const ranked = records
    .map((record) => ({
      record,
      edited: record.files.filter((each) => each.before !== null && !isLeftAs(each, workspace.read(each.file) ?? ''))
        .length,
    }))
    // The first user of a shared file or edit has the most files, and has to go last.
    .sort((a, b) => a.edited - b.edited || a.record.files.length - b.record.files.length);
  let firstError: unknown;
  for (const { record } of ranked) {
    try {
      return plan(record);
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 'changed-since') throw error;
      firstError ??= new ToolError(error.message, {
        code: 'changed-since',
        hint: `Revert '${record.name}' by hand or with git, and delete '${record.path}'. Or undo the others by name. No file was changed.`,
        file: error.file,
      });
    }
  }
  throw firstError;
}
