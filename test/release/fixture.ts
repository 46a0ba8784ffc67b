import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { editFile, readJson, readText } from '../files.js';
import { temporaryProject } from '../project.js';
import { query } from '../query.js';
import { inRelease } from './archives.js';

/** What a release left behind: a folder with `project/`, `originals/` and `database.sql`. */
export interface Release {
  readonly version: string;
  readonly folder: string;
  /** The release whose project this one updated. The folder then has only `updated/` and `deleted.txt`. */
  readonly base?: Release;
}

export const firstRelease: Release = { version: '0.1.0', folder: inRelease('0.1.0') };
export const secondRelease: Release = { version: '0.2.0', folder: inRelease('0.2.0') };
export const symfonyRelease: Release = { ...secondRelease, folder: path.join(secondRelease.folder, 'symfony') };
export const thirdRelease: Release = { version: '0.3.0', folder: inRelease('0.3.0') };
export const thirdSymfonyRelease: Release = { ...thirdRelease, folder: path.join(thirdRelease.folder, 'symfony') };
export const sharedRelease: Release = { ...thirdRelease, folder: path.join(thirdRelease.folder, 'shared') };
export const fourthRelease: Release = { version: '0.4.0', folder: inRelease('0.4.0') };
export const fourthSymfonyRelease: Release = { ...fourthRelease, folder: path.join(fourthRelease.folder, 'symfony') };
export const packageRelease: Release = { ...fourthRelease, folder: path.join(fourthRelease.folder, 'package') };
export const fifthRelease: Release = { version: '0.5.0', folder: inRelease('0.5.0') };
export const fifthSymfonyRelease: Release = { ...fifthRelease, folder: path.join(fifthRelease.folder, 'symfony') };
export const fifthPackageRelease: Release = { ...fifthRelease, folder: path.join(fifthRelease.folder, 'package') };
export const sixthRelease: Release = { version: '0.6.0', folder: inRelease('0.6.0') };
export const sixthSymfonyRelease: Release = { ...sixthRelease, folder: path.join(sixthRelease.folder, 'symfony') };
export const sixthPackageRelease: Release = { ...sixthRelease, folder: path.join(sixthRelease.folder, 'package') };
export const seventhRelease: Release = { version: '0.7.0', folder: inRelease('0.7.0') };
export const seventhSymfonyRelease: Release = {
  ...seventhRelease,
  folder: path.join(seventhRelease.folder, 'symfony'),
};
export const seventhPackageRelease: Release = {
  ...seventhRelease,
  folder: path.join(seventhRelease.folder, 'package'),
};
export const movedRelease: Release = { ...seventhRelease, folder: path.join(seventhRelease.folder, 'moved') };
export const eighthRelease: Release = { version: '0.8.0', folder: inRelease('0.8.0') };
export const eighthSymfonyRelease: Release = { ...eighthRelease, folder: path.join(eighthRelease.folder, 'symfony') };
export const eighthPackageRelease: Release = { ...eighthRelease, folder: path.join(eighthRelease.folder, 'package') };
export const ninthRelease: Release = {
  version: '0.9.0',
  folder: inRelease('0.9.0'),
  base: eighthRelease,
};
export const ninthSymfonyRelease: Release = {
  version: '0.9.0',
  folder: path.join(ninthRelease.folder, 'symfony'),
  base: eighthSymfonyRelease,
};
export const ninthPackageRelease: Release = { version: '0.9.0', folder: path.join(ninthRelease.folder, 'package') };
export const tenthRelease: Release = { version: '0.10.0', folder: inRelease('0.10.0'), base: eighthRelease };
export const tenthSymfonyRelease: Release = {
  version: '0.10.0',
  folder: path.join(tenthRelease.folder, 'symfony'),
  base: eighthSymfonyRelease,
};
export const tenthPackageRelease: Release = { version: '0.10.0', folder: path.join(tenthRelease.folder, 'package') };
export const eleventhRelease: Release = { version: '0.11.0', folder: inRelease('0.11.0'), base: eighthRelease };
export const eleventhSymfonyRelease: Release = {
  version: '0.11.0',
  folder: path.join(eleventhRelease.folder, 'symfony'),
  base: eighthSymfonyRelease,
};
export const eleventhPackageRelease: Release = { version: '0.11.0', folder: inRelease('0.11.0', 'package') };
export const eleventhCopyRelease: Release = { version: '0.11.0', folder: inRelease('0.11.0', 'copy') };

/** The releases of the Node project. Each also has `surface/`. */
export const releases = [
  firstRelease,
  secondRelease,
  thirdRelease,
  fourthRelease,
  fifthRelease,
  sixthRelease,
  seventhRelease,
  eighthRelease,
  ninthRelease,
  tenthRelease,
  eleventhRelease,
];
export const symfonyReleases = [
  symfonyRelease,
  thirdSymfonyRelease,
  fourthSymfonyRelease,
  fifthSymfonyRelease,
  sixthSymfonyRelease,
  seventhSymfonyRelease,
  eighthSymfonyRelease,
];

/** Default scopes, which came with 0.5.0, keep the id out of the body. */
export function hasIdsInHeaders({ version }: Release): boolean {
  return version.localeCompare('0.5.0', 'en', { numeric: true }) >= 0;
}

export const evidenceFile = '.outboxify/evidence.json';

/** The line that the user added to a generated file. Only the flat layout of 0.1.0 and 0.2.0 has that file. */
export const userEdit = {
  file: 'src/outbox/store.ts',
  line: "  if (!type.includes('.')) throw new TypeError('Our message types have a dot in their name.');\n",
};

/** Returns the path and the earlier text of each file that a rewrite changed. */
export function readOriginals({ folder, base }: Release): [file: string, text: string][] {
  const originals = path.join(base?.folder ?? folder, 'originals');
  return readdirSync(originals, { recursive: true, encoding: 'utf8' })
    .filter((file) => statSync(path.join(originals, file)).isFile())
    .map((file) => [file, readText(originals, file)]);
}

const hourInMs = 3_600_000;
const startOfTests = Math.floor(Date.now() / 1_000) * 1_000;

interface Evidence {
  readonly records: readonly { kind: string; recordedAt: string; details: { instant?: string } }[];
}

/** Returns the instant of the cut-over in a project's evidence. It is empty for a project that had recovery from the start. */
export function readCutOver(project: string): string {
  const { records } = readJson<Evidence>(project, evidenceFile);
  return records.findLast(({ kind }) => kind === 'cut-over')?.details.instant ?? '';
}

/**
 * Moves every UTC timestamp in a text so that the cut-over, or else the first evidence, was `hours` ago.
 * Evidence expires, and `ops` looks back
 * a number of days by the database's clock, so the stored dates would make the results depend on today's date.
 */
function withAge({ folder, base }: Release, text: string, hours: number): string {
  const project = path.join(base?.folder ?? folder, 'project');
  const instant = readCutOver(project) || (readJson<Evidence>(project, evidenceFile).records[0]?.recordedAt ?? '');
  const offset = startOfTests - hours * hourInMs - Math.floor(Date.parse(instant) / 1_000) * 1_000;
  return text.replace(/(\d{4}-\d\d-\d\d)([T ])(\d\d:\d\d:\d\d)/g, (_, day: string, separator: string, time: string) =>
    new Date(Date.parse(`${day}T${time}Z`) + offset).toISOString().slice(0, 19).replace('T', separator),
  );
}

/** Returns a temporary copy of the project that the release left. `isRewritten` adds the further forms of rewrite in `rewritten/`. */
export function copyProject({ release = firstRelease, ageInHours = 1, isRewritten = false } = {}): string {
  const project = temporaryProject({});
  cpSync(path.join((release.base ?? release).folder, 'project'), project, { recursive: true });
  if (release.base !== undefined) {
    cpSync(path.join(release.folder, 'updated'), project, { recursive: true });
    for (const file of readText(release.folder, 'deleted.txt').match(/.+/g) ?? []) rmSync(path.join(project, file));
  }
  if (isRewritten) cpSync(path.join(release.folder, 'rewritten'), project, { recursive: true });
  editFile(project, evidenceFile, (text) => withAge(release, text, ageInHours));
  if (existsSync(path.join(project, 'src/labels'))) acceptEarlyAcks(project);
  return project;
}

export const answersFolder = '.outboxify/answers';

/** The NestJS service acknowledges on delivery. Since 0.11.0, its inboxes need this answer, and are warned of without it. */
function acceptEarlyAcks(project: string): void {
  const subscribers = { labels: 'LabelsController.onParcelPacked', tracking: 'TrackingController.onParcelShipped' };
  mkdirSync(path.join(project, answersFolder), { recursive: true });
  for (const [file, name] of Object.entries(subscribers)) {
    const answer = { schemaVersion: 1, id: `early-ack:src/labels/${file}.controller.ts:${name}`, value: 'accept-loss' };
    writeFileSync(path.join(project, answersFolder, `${file}.json`), JSON.stringify(answer));
  }
}

/** Replaces the content of a database with the tables and rows that the release left. */
export async function restoreDatabase(url: string, release = firstRelease, dump = 'database.sql'): Promise<void> {
  await query(
    url,
    `DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${withAge(release, readText((release.base ?? release).folder, dump), 1)}`,
  );
}

/** Takes the runtime's package from a registry, so that `update` does not spend seconds on packing a tarball. */
export function withoutTarball(project: string): string {
  editFile(project, 'package.json', (text) => text.replace(/file:outboxify-runtime-([\d.]+)\.tgz/, '$1'));
  return project;
}
