import { cpSync, existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { editFile, readJson, readText } from '../files.js';
import { temporaryProject } from '../project.js';
import { query } from '../query.js';

/** What one release stored for one project. See fixtures/releases/README.md. */
export interface StoredProject {
  readonly version: string;
  readonly name: string;
  readonly folder: string;
}

const root = path.resolve(import.meta.dirname, '../../fixtures/releases');

export const evidenceFile = '.outboxify/evidence.json';

export const storedProjects: readonly StoredProject[] = globSync('*/*/project/outboxify.json', { cwd: root })
  .sort((first, second) => first.localeCompare(second, 'en', { numeric: true }))
  .map((file) => {
    const [version, name] = file.split('/');
    return { version, name, folder: path.join(root, version, name) };
  });

export function getStored(version: string, name: string): StoredProject {
  const found = storedProjects.find((stored) => stored.version === version && stored.name === name);
  if (found === undefined) throw new Error(`Release ${version} has no project '${name}'.`);
  return found;
}

export function hasFile({ folder }: StoredProject, file: string): boolean {
  return existsSync(path.join(folder, file));
}

/** Returns a temporary copy of an application as it was before its set-up. */
export function copyApplication(name: string): string {
  const project = temporaryProject({});
  const application = path.join(root, 'before', name);
  if (existsSync(application)) cpSync(application, project, { recursive: true });
  // `status` would connect to this address. A test that needs a database gives its own.
  if (existsSync(path.join(project, '.env')))
    editFile(project, '.env', (text) => text.replace(/(?<=^DATABASE_URL=).*/m, ''));
  return project;
}

/** Returns a temporary copy of the project as the release left it, but without its runtime. */
export function copyProject(stored: StoredProject, ageInHours = 1): string {
  const project = copyApplication(stored.name);
  cpSync(path.join(stored.folder, 'project'), project, { recursive: true });
  editFile(project, evidenceFile, (text) => withAge(stored, text, ageInHours));
  return project;
}

/** Removes the records of generated code. Commands refuse a project whose record is that of a copied runtime. */
export function removeGeneratedRecords(project: string): string {
  for (const file of globSync('**/.generated.json', { cwd: project, absolute: true })) rmSync(file);
  return project;
}

/** Returns a file as it was before a rewrite changed it. */
export function readOriginal({ folder, name }: StoredProject, file: string): string {
  const originals = path.join(folder, 'originals');
  return readText(existsSync(path.join(originals, file)) ? originals : path.join(root, 'before', name), file);
}

interface Evidence {
  readonly records: readonly { kind: string; recordedAt: string; details: { instant?: string } }[];
}

/** Returns the instant of the cut-over in a project's evidence, or null for a project that had recovery from the start. */
export function readCutOver(project: string): string | null {
  const { records } = readJson<Evidence>(project, evidenceFile);
  return records.findLast(({ kind }) => kind === 'cut-over')?.details.instant ?? null;
}

const hourInMs = 3_600_000;
const startOfTests = Math.floor(Date.now() / 1_000) * 1_000;

/**
 * Moves every UTC timestamp in a text so that the cut-over, or else the first evidence, was `hours` ago. Evidence
 * expires, and `ops` looks back a number of days, so the stored dates would make the results depend on today's date.
 */
function withAge({ folder }: StoredProject, text: string, hours: number): string {
  const project = path.join(folder, 'project');
  const instant = readCutOver(project) ?? readJson<Evidence>(project, evidenceFile).records[0].recordedAt;
  const offset = startOfTests - hours * hourInMs - Math.floor(Date.parse(instant) / 1_000) * 1_000;
  return text.replace(/(\d{4}-\d\d-\d\d)([T ])(\d\d:\d\d:\d\d)/g, (_, day: string, separator: string, time: string) =>
    new Date(Date.parse(`${day}T${time}Z`) + offset).toISOString().slice(0, 19).replace('T', separator),
  );
}

/** Replaces the content of a database with the tables and rows that the release left. */
export async function restoreDatabase(url: string, stored: StoredProject, dump = 'database.sql'): Promise<void> {
  const statements = withAge(stored, readText(stored.folder, dump), 1);
  await query(url, `DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${statements}`);
}
