/**
 * Writes, reads and looks up the records in `.outboxify/undo`, from which `--undo` takes a rewrite back. Each rewrite
 * leaves one JSON file. It has a hash of each file that the rewrite made, and an excerpt of each that it edited. Records
 * of schema version 1 have the whole old text and a patch instead.
 */
import { createHash } from 'node:crypto';
import { createTwoFilesPatch, applyPatch, parsePatch, reversePatch } from 'diff';
import { ToolError, UsageError } from '../../core/errors.js';
import type { Change } from '../../workspace/sink.js';
import { listFolder } from '../../workspace/folder.js';
import { readingOnce, type Workspace } from '../../workspace/workspace.js';
import { parseJson, property } from '../../editing/style.js';
import { lookUp, didYouMean } from '../../core/look-up.js';
import { isObject } from '../../workspace/json.js';
import { fromExcerpt, toExcerpt } from './excerpt.js';
import { withoutLayout } from './layout.js';

/** What is needed to restore one file. */
export interface UndoFile {
  readonly file: string;
  /** The file before the rewrite, or an excerpt of that if the file has changed since; null: it did not exist. */
  readonly before: string | null;
  /** Hash of the same text after the rewrite; see `isLeftAs`. */
  readonly afterHash: string;
  /** Patch from the rewritten file back, for a file that has changed elsewhere since. */
  readonly patch: string;
  /** What the record has. It is written back as it is, since the file may yet return to the text that it describes. */
  readonly stored?: StoredEdit;
}

interface StoredEdit {
  /** Of the whole file after the rewrite. */
  readonly hash: string;
  readonly diff: string;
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
  /** Set if the user asked for this form, and was told what it risks. */
  readonly form?: 'explicit' | undefined;
}

/** A rewrite that can be undone. */
export interface UndoRecord extends UndoSubject {
  /** Where the record is. */
  readonly path: string;
  readonly files: readonly UndoFile[];
}

/** The `stage` of a record that lists what an undo had to leave in place, because other rewrites use it. */
export const keptStage = 'kept';

/** The `stage` of a record for the edits that `--all` makes ahead of several handlers. */
export const sharedStage = 'shared';

/** The `stage` of a stored record whose patch added `recover` or `withdraw` to a scope. No rewrite writes it any more. */
export const outcomeStage = 'one-outcome';

/** The `stage` of a record for a rewrite that added messages to a scope. The first rewrite keeps its own record. */
export const furtherEventsStage = 'further-events';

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
  if (before === null) return { file, before, afterHash: hashCode(after ?? ''), patch: '' };
  const patch = createTwoFilesPatch(file, file, after ?? '', before ?? '', undefined, undefined, { context: 3 });
  return { file, before, afterHash: hash(after ?? ''), patch };
}

export function recordText(
  { name, file, destination, stage, id, form }: UndoSubject,
  files: readonly UndoFile[],
): string {
  // An object, because formatters leave it as it is and would put a short array on one line.
  const stored = Object.fromEntries(files.map((each) => [each.file, toStored(each)]));
  return `${JSON.stringify({ schemaVersion: 2, name, file, destination, stage, id, form, files: stored }, null, 2)}\n`;
}

function toStored({ file, before, afterHash, patch, stored }: UndoFile): StoredEdit | string {
  if (before === null) return afterHash;
  if (stored !== undefined) return stored;
  const after = textAfter(before, patch);
  if (after === null) throw changedSince(file, 'its undo record does not fit it');
  return { hash: shortHash(after), diff: toExcerpt(file, before, after) };
}

/** Returns null for a damaged entry. */
function fromStored(workspace: Workspace, file: string, value: unknown): UndoFile | null {
  if (typeof value === 'string') return { file, before: null, afterHash: value, patch: '' };
  const [sum, diff] = [property(value, 'hash'), property(value, 'diff')];
  if (typeof sum !== 'string' || typeof diff !== 'string') return null;
  if (!diff.split('\n').every((line) => /^(?:[-+ ]|@\d+$)/.test(line))) return null;
  const now = workspace.read(file) ?? '';
  // Git or a formatter may have converted the line ends.
  const left = [now, withLineEnds(now, '\n'), withLineEnds(now, '\r\n')].find((text) => shortHash(text) === sum);
  const { before, after } = fromExcerpt(diff, left);
  if (left !== undefined && after !== left) return null;
  const [end, otherEnd] = new Set(now.match(/\r?\n/g));
  const convert = (text: string): string =>
    left === now || end === undefined || otherEnd !== undefined ? text : withLineEnds(text, end);
  return { ...toUndoFile({ file, before: convert(before), after: convert(after) }), stored: { hash: sum, diff } };
}

function withLineEnds(text: string, end: string): string {
  return text.replace(/\r?\n/g, end);
}

/** Whether a text is what the rewrite left. A file that it made may have been formatted since. */
export function isLeftAs({ before, afterHash }: UndoFile, text: string): boolean {
  if (hash(text) === afterHash) return true;
  return before === null && [hashCode(text), hash(withLineEnds(text, '\n'))].includes(afterHash);
}

function hashCode(text: string): string {
  return shortHash(withoutLayout(text));
}

function shortHash(text: string): string {
  return hash(text).slice(0, 16);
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
      hint: `${didYouMean(subject, records)}Rewrites are recorded in '${folder}'; without a record, revert the change with git.`,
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
  const unwritten = [...(workspace.overlaid?.keys() ?? [])].filter((file) => file.startsWith(`${folder}/`));
  return [...new Set([...listFolder(workspace.root, folder), ...unwritten])]
    .filter((file) => file.endsWith('.json') && workspace.read(file) !== null)
    .map((path) => readRecord(workspace, path));
}

/** The last record that was read from each path, and the texts that it rests on. Reading one diffs all its files. */
const lastRead = new Map<string, { readonly record: UndoRecord; readonly texts: ReadonlyMap<string, string | null> }>();

export function readRecord(workspace: Workspace, path: string): UndoRecord {
  const known = lastRead.get(path);
  if (known !== undefined && [...known.texts].every(([file, text]) => workspace.read(file) === text))
    return known.record;
  const recorded = readingOnce(workspace);
  const record = parseRecord(recorded, path);
  lastRead.set(path, { record, texts: recorded.texts });
  return record;
}

function parseRecord(workspace: Workspace, path: string): UndoRecord {
  const record = parseJson(workspace.read(path));
  const [name, file, destination, stage, id, listed] = ['name', 'file', 'destination', 'stage', 'id', 'files'].map(
    (key) => property(record, key),
  );
  const files = isObject(listed)
    ? Object.entries(listed).map(([each, value]) => fromStored(workspace, each, value))
    : listed;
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
    ...(property(record, 'form') === 'explicit' && { form: 'explicit' }),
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
  /** With `--all`: the other rewrites that these changes take back. */
  readonly further?: readonly UndoRecord[];
  readonly changes: readonly Change[];
  /** Files in which a part of the rewrite stays, because other code uses it. */
  readonly kept: readonly string[];
  /** What else the user has to know. */
  readonly notes?: readonly string[];
}

export function changedSince(file: string, why: string): ToolError {
  return new ToolError(`'${file}' has changed since the rewrite (${why}), so it cannot be undone.`, {
    code: 'changed-since',
    hint: 'Revert the rewrite by hand or with git. No file was changed.',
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
