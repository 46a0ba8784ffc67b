import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';

/** Files directly in a folder of the tool's own, such as `.outboxify/undo`, which a workspace does not list; none where it is missing. */
export function listFolder(root: string, folder: string): readonly string[] {
  try {
    return readdirSync(path.join(root, folder), { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name }) => `${folder}/${name}`)
      .sort();
  } catch {
    return [];
  }
}

/** Returns a file's bytes, without the workspace's size limit and decoding; null if it does not exist. */
export function readBytes(root: string, file: string): Buffer | null {
  const absolute = path.join(root, file);
  return existsSync(absolute) ? readFileSync(absolute) : null;
}

/** In whole milliseconds since the epoch; 0 if the file does not exist. */
export function readModifiedTime(root: string, file: string): number {
  return Math.floor(statSync(path.join(root, file), { throwIfNoEntry: false })?.mtimeMs ?? 0);
}
