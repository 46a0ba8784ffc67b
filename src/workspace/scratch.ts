// Files outside the project, which `prove` and `crash` share with the commands that they run.
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** Only its owner can read it. */
export function createScratchFolder(command: 'prove' | 'crash'): string {
  return mkdtempSync(path.join(os.tmpdir(), `outboxify-${command}-`));
}

export function createSubfolder(parent: string, name: string): string {
  mkdirSync(path.join(parent, name));
  return path.join(parent, name);
}

export function writeScratch(file: string, content: string): void {
  writeFileSync(file, content);
}

/** A reader gets the old content or the new one, and never a part. */
export function replaceScratch(file: string, content: string): void {
  writeFileSync(`${file}.new`, content);
  renameSync(`${file}.new`, file);
}

/** Creates a file to which others append. `readNew` returns the lines that have been completed since its last call. */
export function followLines(file: string): { readNew(): readonly string[]; close(): void } {
  const descriptor = openSync(file, 'w+');
  let rest = Buffer.alloc(0);
  return {
    readNew() {
      const bytes = Buffer.concat([rest, readFileSync(descriptor)]);
      const end = bytes.lastIndexOf('\n') + 1;
      rest = bytes.subarray(end);
      return bytes.toString('utf8', 0, end).split('\n').slice(0, -1);
    },
    close: () => closeSync(descriptor),
  };
}

export function removeScratch(fileOrFolder: string): void {
  rmSync(fileOrFolder, { recursive: true, force: true });
}

/** Returns the lines of a folder's files whose names have this ending. */
export function readLines(folder: string, ending: string): readonly string[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith(ending))
    .flatMap((name) => readFileSync(path.join(folder, name), 'utf8').trimEnd().split(/\r?\n/));
}

/** Writes a file, touches it each second while the work runs, and then removes it. */
export async function withFreshFile<T>(file: string, content: string, work: () => Promise<T>): Promise<T> {
  writeFileSync(file, content);
  const timer = setInterval(() => utimesSync(file, new Date(), new Date()), 1_000);
  try {
    return await work();
  } finally {
    clearInterval(timer);
    removeScratch(file);
  }
}
