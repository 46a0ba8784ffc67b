import { existsSync } from 'node:fs';
import path from 'node:path';
import { run } from '../command-line.js';
import { copyProject, userEdit, type Release } from './fixture.js';
import { editFile, readText } from '../files.js';
import { compile, linkPackages } from '../compile.js';

const linesAroundEdit = "  assertName('type', type);\n  assertName('aggregateType', aggregateType);\n";
const conflict = /^<{7} .*\n([^]*?)^={7}\n([^]*?)^>{7} .*\n/gm;

export interface UpdatedProject {
  readonly folder: string;
  /** The file that the user edited, as `update` left it. */
  readonly mergedFile: string;
  /** The compiler's errors. The compiled code is in `dist`. */
  readonly errors: readonly string[];
}

/** Copies the project, runs `update --write` on it and compiles it. */
export async function updateProject(release: Release, ...flags: string[]): Promise<UpdatedProject> {
  const folder = copyProject({ release });
  const { exitCode, stdout, stderr } = await run(folder, ['update', '--write', ...flags]);
  const mergedFile = existsSync(path.join(folder, userEdit.file)) ? readText(folder, userEdit.file) : '';
  // A conflict is the right result only if the template has changed the lines next to the user's edit.
  const mayConflict = !readText('packages/runtime/src', 'frozen/store.ts').includes(linesAroundEdit);
  if (exitCode === 1 && mayConflict) editFile(folder, userEdit.file, (text) => text.replace(conflict, '$2'));
  else if (exitCode !== 0) throw new Error(`'update --write' exited with ${exitCode}:\n${stdout}${stderr}`);
  linkPackages(folder);
  return { folder, mergedFile, errors: compile(folder) };
}
