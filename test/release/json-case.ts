import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryProject } from '../project.js';
import { run, runOk, upgradeFor } from '../command-line.js';
import { copyProject, firstRelease, restoreDatabase, userEdit, type Release } from './fixture.js';
import { editFile } from '../files.js';
import { jsonFields, type JsonFields } from './json-fields.js';

/** A command line, and the state of the project that it runs in. */
export interface JsonCase {
  /** Arguments, separated by spaces. */
  readonly command: string;
  /** Whether `DATABASE_URL` names a database with the stored rows. */
  readonly database?: boolean;
  /** Files and folders to delete first. */
  readonly without?: readonly string[];
  /** A command to run first. */
  readonly after?: string;
  /** What the release printed. */
  readonly fields?: JsonFields;
}

export interface JsonOutput {
  readonly exitCode: number;
  readonly fields: JsonFields;
}

const unresolvedCall = `import { DataSource } from 'typeorm';
import { bus } from 'company-bus';

export async function archive(database: DataSource): Promise<void> {
  await database.query('DELETE FROM parcel');
  await bus.publish('parcels.archived', {});
}
`;

/** Every copy is made in the same place, so that cases with the same files share an analysis. */
let place: string | undefined;

/** Runs a case on its own copy of the project. */
export async function runCase(release: Release, testCase: JsonCase, databaseUrl: string): Promise<JsonOutput> {
  const { command, database = false, without = [], after, fields = {} } = testCase;
  const project = (place ??= temporaryProject({}));
  rmSync(project, { recursive: true, force: true });
  renameSync(copyProject({ release }), project);
  // A template may change the same lines, and a merge conflict rightly changes the exit code of `update`.
  if (existsSync(path.join(project, userEdit.file)))
    editFile(project, userEdit.file, (text) => text.replace(userEdit.line, ''));
  for (const file of without) rmSync(path.join(project, file), { recursive: true });
  // Some releases reported a call in their own runtime as unresolved.
  if ('$.unresolved[]' in fields) writeFileSync(path.join(project, 'src/archive.ts'), unresolvedCall);
  if (release === firstRelease && command.endsWith('--to dual-publish')) await upgradeFor(project, command.split(' '));
  if (database) await restoreDatabase(databaseUrl, release);
  if (after !== undefined) await runOk(project, after.split(' '));
  const { exitCode, stdout } = await run(project, command.split(' '), database ? databaseUrl : '');
  return { exitCode, fields: jsonFields(JSON.parse(stdout)) };
}
