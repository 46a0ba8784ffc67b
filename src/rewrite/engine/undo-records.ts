/**
 * Writes, reads and looks up the records in `.outboxify/undo`, from which `--undo` takes a rewrite back. Each rewrite
 * leaves one JSON file. For every file that it changed, the record has the old text, a hash of the new one, and a patch
 * between them.
 */
import { createHash } from 'node:crypto';
import { createTwoFilesPatch, applyPatch, parsePatch, reversePatch } from 'diff';
import { ToolError, UsageError } from '../../core/errors.js';
import type { Change } from '../../workspace/sink.js';
import { listFolder } from '../../workspace/folder.js';
import type { Workspace } from '../../workspace/workspace.js';
import { parseJson, property } from '../../editing/style.js';
import { lookUp, didYouMean } from '../../core/look-up.js';

/** What is needed to restore one file. */
export interface UndoFile {
  readonly file: string;
  /** The file before the rewrite; null: it did not exist. */
  readonly before: string | null;
  /** SHA-256 of the file after the rewrite. */
  readonly afterHash: string;
  /** Patch from the rewritten file back, for a file that has changed elsewhere since. */
  readonly patch: string;
}

const folder = '.outboxify/undo';

/** The handler or subscriber that a rewrite changed. */
export interface UndoSubject {
  /** Handler or subscriber. */
  readonly name: string;
  /** Its file. */
  readonly file: string;
  /** What the subscriber receives; null: not known, or a handler. */
  readonly destination: string | null;
  /** Stage that was reached, or `inbox`. */
  readonly stage: string;
  /** Id of the finding, for a handler that has no name of its own; else null. */
  readonly id: string | null;
}

/** A rewrite that can be undone. */
export interface UndoRecord extends UndoSubject {
  /** Where the record is. */
  readonly path: string;
  readonly files: readonly UndoFile[];
}

/** The `stage` of a record that lists what an undo had to leave in place, because other rewrites use it. */
export const keptStage = 'kept';

/** The `stage` of a record for the update of an old scope, in which a failed send both threw and was recovered. */
export const outcomeStage = 'one-outcome';

/** Whether the undo of a record leaves its handler at dual-publish. */
export function keepsScope({ stage }: UndoSubject): boolean {
  return stage === 'outbox-only' || stage === outcomeStage;
}

/**
 * File of the undo record of a rewrite: one per handler and stage, also where two services name their handlers alike.
 */
export function undoPath({ name, file, destination, stage, id }: UndoSubject): string {
  const key = hash(`${file}#${name}#${id ?? destination ?? ''}`).slice(0, 8);
  return `${folder}/${name.replace(/[^\w.-]+/g, '_')}-${key}.${stage}.json`;
}

/** The undo record of a rewrite, as a change that is written with it. */
export function recordUndo(workspace: Workspace, subject: UndoSubject, changes: readonly Change[]): Change {
  const path = undoPath(subject);
  return { file: path, before: workspace.read(path), after: recordText(subject, changes.map(toUndoFile)) };
}

export function toUndoFile({ file, before, after }: Change): UndoFile {
  // A new script is deleted by its hash; a patch would only repeat its text.
  if (before === null && /\.[jt]s$/.test(file)) return { file, before, afterHash: hash(after ?? ''), patch: '' };
  const patch = createTwoFilesPatch(file, file, after ?? '', before ?? '', undefined, undefined, { context: 3 });
  return { file, before, afterHash: hash(after ?? ''), patch };
}

export function recordText({ name, file, destination, stage, id }: UndoSubject, files: readonly UndoFile[]): string {
  return `${JSON.stringify({ schemaVersion: 1, name, file, destination, stage, id, files }, null, 2)}\n`;
}

/**
 * Returns the record that the user means by `subject`: a name, its last part, `file#name`, a destination or an id. Of
 * several stages, the first in `stages` wins. Throws if there is no record, or if several handlers match.
 */
export function findRecord(workspace: Workspace, subject: string, stages: readonly string[]): UndoRecord {
  const records = undoRecords(workspace).filter(({ stage }) => stages.includes(stage));
  const found = lookUp(records, subject, (record) => ({
    ...record,
    ids: record.id === null ? [] : [record.id],
    isAt: false,
  }));
  const [first] = found;
  if (first === undefined)
    throw new UsageError(`There is no rewrite of '${subject}' to undo.`, {
      code: 'nothing-to-undo',
      hint: `${didYouMean(subject, records)}Rewrites are recorded in '${folder}'; without a record, take the change back with git.`,
    });
  const other = found.find(
    (record) =>
      record.file !== first.file ||
      record.name !== first.name ||
      record.destination !== first.destination ||
      record.id !== first.id,
  );
  if (other !== undefined) {
    const isSameName = first.file === other.file && first.name === other.name;
    const full = (record: UndoRecord): string => {
      const name = isSameName ? (record.destination ?? record.name) : record.name;
      return record.id ?? `${record.file}#${name}`;
    };
    throw new UsageError(`'${subject}' names several rewrites: ${full(first)} and ${full(other)}.`, {
      code: 'ambiguous-rewrite',
      hint: `Name one as '${full(first)}'.`,
    });
  }
  const byStage = stages.flatMap((stage) => found.filter((record) => record.stage === stage));
  return byStage[0] ?? first;
}

/** The rewrites of the project that are recorded. Throws on a record that can't be read. */
export function undoRecords(workspace: Workspace): readonly UndoRecord[] {
  return listFolder(workspace.root, folder)
    .filter((file) => file.endsWith('.json') && workspace.read(file) !== null)
    .map((path) => readRecord(workspace.read(path), path));
}

function readRecord(text: string | null, path: string): UndoRecord {
  const record = parseJson(text);
  const [name, file, destination, stage, id, files] = ['name', 'file', 'destination', 'stage', 'id', 'files'].map(
    (key) => property(record, key),
  );
  const isRecord =
    typeof name === 'string' &&
    typeof file === 'string' &&
    typeof stage === 'string' &&
    Array.isArray(files) &&
    files.every(isUndoFile);
  if (!isRecord)
    throw new ToolError(`'${path}' is no undo record.`, {
      code: 'undo-unreadable',
      hint: 'Give the file back with git, or delete it; what it recorded is then taken back with git.',
      file: path,
    });
  return {
    path,
    name,
    file,
    destination: typeof destination === 'string' ? destination : null,
    stage,
    id: typeof id === 'string' ? id : null,
    files,
  };
}

function isUndoFile(value: unknown): value is UndoFile {
  const before = property(value, 'before');
  return (
    typeof property(value, 'file') === 'string' &&
    typeof property(value, 'afterHash') === 'string' &&
    typeof property(value, 'patch') === 'string' &&
    (before === null || typeof before === 'string')
  );
}

/** SHA-256 by which a record knows the file that its rewrite has made. */
export function hash(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** The changes that take a rewrite back. */
export interface UndoPlan {
  readonly record: UndoRecord;
  readonly changes: readonly Change[];
  /** Files in which a part of the rewrite stays, because other code uses it. */
  readonly kept: readonly string[];
  /** What else the user has to know. */
  readonly notes?: readonly string[];
}

export function changedSince(file: string, why: string): ToolError {
  return new ToolError(`'${file}' has changed since the rewrite (${why}), so it can not be undone.`, {
    code: 'changed-since',
    hint: 'Take the rewrite back by hand or with git. No file was changed.',
    file,
  });
}

/**
 * Returns the text that a rewrite left, from the text before it and the patch that leads back. Null if they do not fit.
 */
export function textAfter(before: string, patch: string): string | null {
  const [parsed] = parsePatch(patch);
  if (parsed === undefined) return null;
  const text = applyPatch(before, reversePatch(parsed), { autoConvertLineEndings: false });
  if (text === false) return null;
  return text;
}
