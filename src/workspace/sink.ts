import { accessSync, constants, readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { ToolError } from '../core/errors.js';
import type { ChangeOutcome } from '../core/outcome.js';
import { decode, ENCODING_HINT, explainLostBytes } from './decode.js';
import { isInside } from './paths.js';
import { readBytes } from './folder.js';
import { toPatch } from './patch.js';
import { notWritable, statOf, writeAll, type PlacedChange } from './write.js';

/** What one file becomes. Null: it does not exist. */
export interface Change {
  /** Relative to the root, with `/`. */
  readonly file: string;
  readonly before: string | null;
  readonly after: string | null;
  /** Sentences for the `notes` of the outcome. */
  readonly notes?: readonly string[];
}

/** Where changes go. Both sinks check and answer the same. */
export interface Sink {
  /** Throws a ToolError when a file is not as `before` says, or can't be written; then no file is changed. */
  apply(changes: readonly Change[]): ChangeOutcome;
}

/** Writes to disk: each file as a whole or not at all; everything is checked before the first is written. */
export function diskSink(root: string): Sink {
  return {
    apply(changes) {
      const placed = place(root, changes);
      const outcome = describe(placed, 'written');
      writeAll(placed.map(({ bytes }) => bytes));
      return outcome;
    },
  };
}

/** Writes nothing; same checks, same answer. */
export function dryRunSink(root: string): Sink {
  return { apply: (changes) => describe(place(root, changes), 'dry-run') };
}

/** A change as text, and as the bytes that go to disk. */
interface Checked extends Change {
  readonly bytes: PlacedChange;
}

function describe(changes: readonly Checked[], outcome: 'written' | 'dry-run'): ChangeOutcome {
  const byFile = new Map(changes.map(({ file, bytes }) => [file, bytes.absolute]));
  const notes = [...new Set(changes.flatMap((change) => change.notes ?? []))];
  return {
    outcome: changes.length === 0 ? 'nothing-to-do' : outcome,
    reasons: [],
    files: changes.map(({ file, before, after }) => ({ path: file, change: kindOf(before, after) })),
    patch: toPatch(changes, (file) => isExecutable(byFile.get(file))),
    ...(notes.length === 0 ? {} : { notes }),
  };
}

function kindOf(before: string | null, after: string | null): 'created' | 'modified' | 'deleted' {
  if (before === null) return 'created';
  return after === null ? 'deleted' : 'modified';
}

function isExecutable(absolute: string | undefined): boolean {
  const stats = absolute === undefined ? undefined : statOf(absolute);
  return stats !== undefined && (stats.mode & 0o100) !== 0;
}

/** The changes that change something, each checked against the disk. */
function place(root: string, changes: readonly Change[]): Checked[] {
  const realRoot = realpathSync(root);
  const seen = new Set<string>();
  return changes
    .filter(({ before, after }) => before !== after)
    .filter((change) => !isMade(realRoot, change))
    .map((change) => {
      if (seen.has(change.file)) throw new Error(`two changes of one file: ${change.file}`);
      seen.add(change.file);
      const { file } = change;
      const absolute = resolveInside(realRoot, file);
      const before = readAsBefore(change, absolute);
      const after = change.after === null ? null : Buffer.from(change.after);
      const loss = before === null ? null : explainLostBytes(file, before);
      if (loss !== null)
        throw new ToolError(`${loss} No file was changed.`, { code: 'file-encoding', hint: ENCODING_HINT, file });
      const bytes = { file, absolute, before, after };
      assertWritable(bytes);
      return { ...change, bytes };
    });
}

/** Commands for two services may run at once, and both add the same file to the runtime that they share. */
function isMade(root: string, { file, after }: Change): boolean {
  const absolute = resolveInside(root, file);
  return (
    after !== null && statOf(absolute)?.size === Buffer.byteLength(after) && readBytes(root, file)?.toString() === after
  );
}

function resolveInside(root: string, file: string): string {
  const wanted = path.resolve(root, file);
  const existing = nearestExisting(wanted);
  const real = path.join(realpathSync(existing), path.relative(existing, wanted));
  if (isInside(root, wanted) && isInside(root, real) && real !== root) return real;
  throw new ToolError(`'${file}' lies outside the project.`, {
    code: 'outside-project',
    hint: "outboxify writes only below the project's root; run it from a folder that contains both.",
    file,
  });
}

function nearestExisting(file: string): string {
  let existing = file;
  while (!statOf(existing)) existing = path.dirname(existing);
  return existing;
}

/** Returns the file's bytes, or null if it is new. Throws unless it is as the change expects. */
function readAsBefore({ file, before }: Change, absolute: string): Buffer | null {
  const stats = statOf(absolute);
  if (before === null && stats) {
    throw new ToolError(`'${file}' exists already and would be overwritten.`, {
      code: 'file-exists',
      hint: 'Move or delete it, or name another place, and run the command again.',
      file,
    });
  }
  if (before === null) return null;
  const bytes = stats?.isFile() ? readFileSync(absolute) : null;
  if (bytes !== null && decode(bytes) === before) return bytes;
  throw new ToolError(`'${file}' has changed since it was read.`, {
    code: 'file-changed',
    hint: 'Run the command again on the file as it is now.',
    file,
  });
}

/** The file is replaced by renaming, so its folder must be writable; a read-only file is respected, too. */
function assertWritable({ file, before, absolute }: PlacedChange): void {
  const folder = nearestExisting(path.dirname(absolute));
  try {
    if (!statOf(folder)?.isDirectory()) throw Object.assign(new Error(), { code: 'ENOTDIR' });
    accessSync(folder, constants.W_OK | constants.X_OK);
    if (before !== null) accessSync(absolute, constants.W_OK);
  } catch (error) {
    throw notWritable(file, error);
  }
}
