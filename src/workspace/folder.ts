import { existsSync, readdirSync, readFileSync } from 'node:fs';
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

/** Reads a file that may exceed the workspace's size limit, such as a lockfile. Returns null if it does not exist. */
export function readLargeFile(root: string, file: string): string | null {
  const absolute = path.join(root, file);
  return existsSync(absolute) ? readFileSync(absolute, 'utf8') : null;
}
