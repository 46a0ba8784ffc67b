import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll } from 'vitest';
import { scratchFolder } from '../scripts/scratch-folder.mjs';

const parent = scratchFolder();
const made: string[] = [];

/** A project on disk with these files, removed after the test file. */
export function temporaryProject(files: Readonly<Record<string, string | Buffer>>): string {
  const root = realpathSync(mkdtempSync(path.join(parent, 'outboxify-test-')));
  made.push(root);
  for (const [file, content] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), content);
  }
  return root;
}

/** A copy of a project, such as one whose set-up several tests share. */
export function copyOfProject(original: string): string {
  const root = temporaryProject({});
  cpSync(original, root, { recursive: true });
  return root;
}

afterAll(() => {
  for (const root of made.splice(0)) rmSync(root, { recursive: true, force: true });
});
