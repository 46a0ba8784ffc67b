import {
  chmodSync,
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  rmdirSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { holdSignals } from './signals.js';

/** The bytes of a change, and the file that it really concerns, symbolic links resolved. Null: it does not exist. */
export interface PlacedChange {
  readonly file: string;
  readonly absolute: string;
  readonly before: Buffer | null;
  readonly after: Buffer | null;
}

interface Prepared {
  readonly change: PlacedChange;
  /** Null for a deletion. */
  readonly temporary: string | null;
}

/**
 * Writes all files or none. Every new content is first written next to its place, then all are renamed: a crash
 * leaves each file whole, old or new. When something fails, what was done is taken back. Ctrl-C waits for the end.
 */
export function writeAll(changes: readonly PlacedChange[]): void {
  const folders: string[] = [];
  const prepared: Prepared[] = [];
  const done: PlacedChange[] = [];
  let current = '';
  // The hold lasts until this task has ended.
  void holdSignals()();
  try {
    for (const change of changes) {
      current = change.file;
      prepared.push({ change, temporary: prepare(change, folders) });
    }
    for (const { change, temporary } of prepared) {
      current = change.file;
      if (temporary === null) rmSync(change.absolute);
      else renameSync(temporary, change.absolute);
      done.push(change);
    }
  } catch (error) {
    for (const { temporary } of prepared) if (temporary !== null) rmSync(temporary, { force: true });
    for (const change of done.reverse()) putBack(change);
    for (const folder of folders.reverse()) removeIfEmpty(folder);
    throw notWritable(current, error);
  }
  const emptied = changes.flatMap(({ file, absolute, after }) => (after === null ? listFolders(file, absolute) : []));
  for (const folder of new Set(emptied.sort().reverse())) removeIfEmpty(folder);
}

/** Writes the new content beside the file, flushed to disk, with the mode of the file that it replaces. */
function prepare({ absolute, after }: PlacedChange, folders: string[]): string | null {
  if (after === null) return null;
  makeFolders(path.dirname(absolute), folders);
  const temporary = path.join(
    path.dirname(absolute),
    `.${path.basename(absolute)}.${randomBytes(6).toString('hex')}.tmp`,
  );
  try {
    writeFlushed(temporary, after);
    const stats = statOf(absolute);
    if (stats) chmodSync(temporary, stats.mode & 0o7777);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  return temporary;
}

function writeFlushed(file: string, bytes: Buffer): void {
  const descriptor = openSync(file, 'wx');
  try {
    writeFileSync(descriptor, bytes);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Creates the missing folders, outermost first, and notes them. */
function makeFolders(folder: string, made: string[]): void {
  if (statOf(folder)) return;
  makeFolders(path.dirname(folder), made);
  mkdirSync(folder);
  made.push(folder);
}

function putBack({ absolute, before }: PlacedChange): void {
  if (before === null) {
    rmSync(absolute, { force: true });
    return;
  }
  const mode = statOf(absolute)?.mode;
  const temporary = `${absolute}.${randomBytes(6).toString('hex')}.tmp`;
  writeFlushed(temporary, before);
  if (mode !== undefined) chmodSync(temporary, mode & 0o7777);
  renameSync(temporary, absolute);
}

/** Returns the folders that a file's path names. */
function listFolders(file: string, absolute: string): string[] {
  const names = file.split('/').filter((name) => name !== '..');
  return names.slice(1).map((_, up) => path.resolve(absolute, '../'.repeat(up + 1)));
}

function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // Not empty: someone else's file is in it by now.
  }
}

/** What the user is told when the disk refuses. */
export function notWritable(file: string, cause: unknown): ToolError {
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
  return new ToolError(`Cannot write '${file}' (${code}); no file was changed.`, {
    code: 'not-writable',
    hint: 'Make the file and its folder writable, or free space, and run the command again.',
    file,
    cause,
  });
}

/** What stands at this path; undefined for nothing, also when a part of the path is a file. */
export function statOf(file: string): Stats | undefined {
  try {
    return statSync(file, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

/** Writes a report to a file that the user named, wherever it is: whole or not at all. What is there is replaced. */
export function writeReportFile(absolute: string, text: string): void {
  const file = path.basename(absolute);
  const stats = statOf(absolute);
  if (stats && !stats.isFile()) {
    throw new ToolError(`'${file}' exists and is not a file.`, {
      code: 'file-exists',
      hint: 'Name another place for the report.',
      file,
    });
  }
  writeAll([
    {
      file,
      before: stats ? readFileSync(absolute) : null,
      after: Buffer.from(text),
      absolute: stats ? realpathSync(absolute) : absolute,
    },
  ]);
}
