import path from 'node:path';
import { withLineEndsOf } from '../core/line-ends.js';
import { toSentence } from '../core/note.js';
import { takeStyleWarnings } from '../workspace/style-warnings.js';
import { findOldestVersion, findVersion } from '../workspace/versions.js';
import { recordName } from '../workspace/generated.js';
import { editJson, parseLooseJson, toObject, toStrings } from '../workspace/json.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import { outboxFolders } from '../workspace/services.js';
import type { Change } from '../workspace/sink.js';
import { eslintSetup, findBiomeConfig, prettierFolders } from '../workspace/style-tools.js';
import { readingOnce, type Workspace } from '../workspace/workspace.js';
import type { CommandContext } from './context.js';
import { declareGeneratedImports } from './runtime-dependencies.js';
import { chain } from '../workspace/changes.js';
import { findRuntimeAround, isSettingsFile } from '../workspace/layout.js';
import { findBundleAround } from '../workspace/bundle.js';

type Project = Pick<CommandContext, 'workspace' | 'config'> & Partial<Pick<CommandContext, 'out'>>;

/** Commands rewrite these files in a format of their own. */
const ownPaths = ['.outboxify', 'OUTBOX-MIGRATION.md', 'outboxify.json'];

const readByPrettier = /\.(?:[cm]?[jt]sx?|json|ya?ml|md)$/;

/**
 * Adds the changes to the project's tool settings that keep its format check and linter green after these changes:
 * entries in .prettierignore, an override in biome.json, and an .eslintrc.json beside generated JavaScript. Tells the
 * user what these tools may still reject.
 */
export async function withExemptions(project: Project, given: readonly Change[]): Promise<readonly Change[]> {
  const changes = await addExemptions(project, given);
  const { workspace, out } = project;
  if (out === undefined || !given.some(({ file }) => /\.(?:[cm]?[jt]sx?|php)$/.test(file))) return changes;
  const { formatUndoRecords } = await import('../editing/format.js');
  const formatted = await formatUndoRecords(workspace, changes);
  const notes = takeStyleWarnings().map(toSentence);
  for (const text of notes) out.note(text);
  return notes.length === 0 ? formatted : formatted.map((change) => ({ ...change, notes }));
}

async function addExemptions(project: Project, given: readonly Change[]): Promise<readonly Change[]> {
  const declared = chain(given, declareGeneratedImports(project, given));
  const changes = await withLintIgnores(project.workspace, declared);
  const workspace = readingOnce(project.workspace);
  const written = changes.filter(({ before, after }) => after !== null && after !== before);
  const isChecked = (file: string): boolean =>
    prettierFolders(workspace, file).length > 0 ||
    findBiomeConfig(workspace, file) !== null ||
    eslintSetup(workspace, file) === 'eslintrc';
  const checked = written.filter(({ file }) => isChecked(file));
  if (checked.length === 0) return changes;

  const { formatChanges, formatNewChanges, hasPrettier } = await import('../editing/format.js');
  const isOwn = (file: string): boolean => ownPaths.some((own) => isInFolder(file, own));
  const own = checked.some(({ file }) => isOwn(file)) ? ownPaths : [];
  const records = checked.map(({ file }) => file).filter((file) => path.posix.basename(file) === recordName);
  const created = checked.filter(({ file, before }) => before === null && !isOwn(file)).map(({ file }) => file);
  const folders = [
    ...outboxFolders(workspace, project.config),
    ...new Set(created.flatMap((file) => findBundleAround(file) ?? [])),
  ];
  const placeOf = (file: string): string => folders.find((folder) => isInFolder(file, folder)) ?? file;
  const unformatted = checked.flatMap(({ file }) => findRuntimeAround(file) ?? []);
  for (const file of created)
    if (readByPrettier.test(file) && !records.includes(file) && !(await hasPrettier(workspace, file)))
      unformatted.push(placeOf(file));

  const scripts = created.filter((file) => file.endsWith('.js') && folders.includes(placeOf(file)));
  const settings = [
    ...prettierIgnores(workspace, [...own, ...unformatted, ...records]),
    ...biomeOverrides(
      workspace,
      [...own, ...created.map(placeOf)],
      (each) => each === '.outboxify' || folders.includes(each),
    ),
    ...[...new Set(scripts.map(placeOf))].flatMap((folder) => eslintrcFor(workspace, folder)),
  ];
  return [...changes, ...(await formatNewChanges(workspace, await formatChanges(workspace, settings)))];
}

/** Returns the changes that take deleted files out of .prettierignore and of our override in biome.json. */
export async function dropExemptions(project: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const workspace = readingOnce(project);
  const deleted = changes.filter(({ after }) => after === null).map(({ file }) => file);
  const ofPrettier = bySettings(deleted, (each) => listPrettierIgnores(workspace, each)).map(([file, gone]) => {
    const before = workspace.read(file);
    const rest = (before ?? '').replace(/.+(?:\r?\n|$)/g, (line) => (gone.includes(line.trim()) ? '' : line));
    return { file, before, after: rest === '' && before !== '' ? null : rest };
  });
  const ofBiome = bySettings(deleted, (each) => [findBiomeConfig(workspace, each) ?? []].flat()).map(([file, gone]) => {
    const before = workspace.read(file) ?? '';
    const after = ['include', 'includes'].reduce((text, key) => {
      const { index, present } = findOwnOverride(parseLooseJson(text), key);
      const rest = present.filter((each) => !gone.includes(each));
      return rest.length === present.length ? text : editJson(text, ['overrides', index, key], rest);
    }, before);
    return { file, before, after };
  });
  const { formatChanges } = await import('../editing/format.js');
  return formatChanges(
    workspace,
    [...ofPrettier, ...ofBiome].filter(({ before, after }) => before !== after),
  );
}

/** Only a set-up edits the settings of knip and ESLint, so an entry that the team removes stays away. */
async function withLintIgnores(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  if (!changes.some(({ file, before }) => before === null && isSettingsFile(file))) return changes;
  const { planLintIgnores } = await import('../set-up/add-table/lint-ignores.js');
  const { formatChanges, formatNewChanges } = await import('../editing/format.js');
  const edits = await formatChanges(workspace, planLintIgnores(workspace, changes));
  return chain(changes, await formatNewChanges(workspace, edits));
}

/** Groups paths by the settings files that apply to them; the paths become relative to those files. */
function bySettings(paths: readonly string[], settingsOf: (each: string) => readonly string[]): [string, string[]][] {
  const groups = new Map<string, Set<string>>();
  for (const each of paths)
    for (const file of settingsOf(each))
      groups.set(
        file,
        (groups.get(file) ?? new Set<string>()).add(path.posix.relative(path.posix.dirname(file), each)),
      );
  return [...groups].map(([file, group]) => [file, [...group]]);
}

/** Prettier reads the ignore file of the folder in which it runs. */
function listPrettierIgnores(workspace: Workspace, file: string): readonly string[] {
  return prettierFolders(workspace, file).map((folder) => joinPath(folder, '.prettierignore'));
}

function prettierIgnores(workspace: Workspace, paths: readonly string[]): readonly Change[] {
  return bySettings(paths, (each) => listPrettierIgnores(workspace, each)).flatMap(([file, wanted]) => {
    const before = workspace.read(file);
    const lines = (before ?? '').split('\n').map((line) => line.trim().replace(/^\/|\/$/g, ''));
    const missing = wanted.filter(
      (each) =>
        !lines.some((line) => isInFolder(each, line)) &&
        !wanted.some((other) => other !== each && isInFolder(each, other)),
    );
    if (missing.length === 0) return [];
    const head = before === null || before === '' || before.endsWith('\n') ? '' : '\n';
    return [{ file, before, after: (before ?? '') + withLineEndsOf(before, `${head}${missing.join('\n')}\n`) }];
  });
}

/** One override, recognised by its first path, holds all of them. */
function findOwnOverride(
  config: unknown,
  key: string,
): { readonly index: number; readonly present: readonly string[] } {
  const { overrides } = toObject(config);
  const lists = (Array.isArray(overrides) ? overrides : []).map((each) => toStrings(toObject(each)[key]));
  const index = lists.findIndex(([first]) => first === 'outboxify.json');
  return { index, present: lists[index] ?? [] };
}

function biomeOverrides(
  workspace: Workspace,
  paths: readonly string[],
  isFolder: (each: string) => boolean,
): readonly Change[] {
  return bySettings(paths, (each) => [findBiomeConfig(workspace, each) ?? []].flat()).flatMap(([file, wanted]) => {
    const before = workspace.read(file) ?? '';
    const config = parseLooseJson(before);
    if (config === null) return [];
    const folder = path.posix.dirname(file);
    const version = findVersion(workspace, folder, '@biomejs/biome')?.lowest ?? null;
    const isFirstMajor = version === null ? before.includes('/schemas/1.') : version[0] < 2;
    const key = isFirstMajor ? 'include' : 'includes';
    const { overrides } = toObject(config);
    const { index, present } = findOwnOverride(config, key);
    const globs = wanted.map((each) => (isFolder(joinPath(folder, each)) ? `${each}/**` : each));
    const list = [...new Set(['outboxify.json', ...present, ...globs])];
    if (list.length === present.length) return [];
    if (index !== -1) return [{ file, before, after: editJson(before, ['overrides', index, key], list) }];
    const off = { enabled: false };
    const override = { [key]: list, formatter: off, linter: off, [isFirstMajor ? 'organizeImports' : 'assist']: off };
    const after = Array.isArray(overrides)
      ? editJson(before, ['overrides', overrides.length], override, { isInsertion: true })
      : editJson(before, ['overrides'], [override]);
    return [{ file, before, after }];
  });
}

/** A comment cannot turn off a parse error, and presets such as airbnb parse only ES2018. ESLint 7 cannot parse class fields. */
function eslintrcFor(workspace: Workspace, folder: string): readonly Change[] {
  const file = joinPath(folder, '.eslintrc.json');
  if (eslintSetup(workspace, file) !== 'eslintrc' || workspace.read(file) !== null) return [];
  const isOld = (findOldestVersion(workspace, folder, 'eslint')?.[0] ?? 8) < 8;
  const config = isOld ? { ignorePatterns: ['*'] } : { parserOptions: { ecmaVersion: 2022 } };
  return [{ file, before: null, after: `${JSON.stringify(config, null, 2)}\n` }];
}
