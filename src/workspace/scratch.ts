// Files outside the project, which `prove` shares with the command that it runs.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';

export function createScratchFolder(): string {
  return mkdtempSync(path.join(os.tmpdir(), 'outboxify-prove-'));
}

export function createSubfolder(parent: string, name: string): string {
  mkdirSync(path.join(parent, name));
  return path.join(parent, name);
}

export function writeScratch(file: string, content: string): void {
  writeFileSync(file, content);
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
