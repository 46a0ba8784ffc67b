import { manifestIn, toObject, type JsonObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

type Reader = Pick<Workspace, 'read'>;

const scripts = ['js', 'cjs', 'mjs', 'ts', 'cts', 'mts'];

export const prettierCodeConfigs = scripts.flatMap((end) => [`.prettierrc.${end}`, `prettier.config.${end}`]);
export const prettierDataConfigs = ['', '.json', '.yaml', '.yml', '.json5', '.toml'].map((end) => `.prettierrc${end}`);
export const flatConfigs = scripts.map((end) => `eslint.config.${end}`);
const eslintrcs = ['', '.js', '.cjs', '.json', '.yaml', '.yml'].map((end) => `.eslintrc${end}`);

/** Returns the first of these files that a folder has. */
export function findIn(workspace: Reader, folder: string, names: readonly string[]): string | null {
  const prefix = joinPath(folder) === '.' ? '' : `${joinPath(folder)}/`;
  return names.map((name) => prefix + name).find((file) => workspace.read(file) !== null) ?? null;
}

export function dependsOn({ dependencies, devDependencies }: JsonObject, name: string): boolean {
  return (toObject(devDependencies)[name] ?? toObject(dependencies)[name]) !== undefined;
}

/** Returns the folders above a file from which the project may run Prettier, nearest first. */
export function prettierFolders(workspace: Reader, file: string): readonly string[] {
  return foldersUp(joinPath(file, '..')).filter((folder) => {
    const manifest = manifestIn(workspace, folder);
    return (
      manifest['prettier'] !== undefined ||
      Object.values(toObject(manifest['scripts'])).some((script) => /\bprettier\s/.test(String(script))) ||
      findIn(workspace, folder, [...prettierDataConfigs, ...prettierCodeConfigs]) !== null
    );
  });
}

/** Returns the biome.json that applies to a file. */
export function findBiomeConfig(workspace: Reader, file: string): string | null {
  for (const folder of foldersUp(joinPath(file, '..'))) {
    const config = findIn(workspace, folder, ['biome.json', 'biome.jsonc']);
    if (config !== null) return config;
  }
  return null;
}

/** Returns the folder in which the project runs ESLint for a file: that of its flat configuration, or the package of its eslintrc. */
export function findEslintFolder(workspace: Reader, file: string): string | null {
  const folders = foldersUp(joinPath(file, '..'));
  const has = (folder: string, names: readonly string[]): boolean => findIn(workspace, folder, names) !== null;
  const nearest = folders.findIndex(
    (folder) =>
      has(folder, [...flatConfigs, ...eslintrcs]) || manifestIn(workspace, folder)['eslintConfig'] !== undefined,
  );
  return nearest === -1
    ? null
    : (folders.slice(nearest).find((each) => has(each, [...flatConfigs, 'package.json'])) ?? null);
}

/** How ESLint is set up for a file: by `eslint.config.*`, by `.eslintrc*`, or inside a preset's own command. */
export function eslintSetup(workspace: Reader, file: string): 'flat' | 'eslintrc' | 'preset' | null {
  for (const folder of foldersUp(joinPath(file, '..'))) {
    const manifest = manifestIn(workspace, folder);
    if (findIn(workspace, folder, flatConfigs) !== null) return 'flat';
    if (findIn(workspace, folder, eslintrcs) !== null || manifest['eslintConfig'] !== undefined) return 'eslintrc';
    if (['standard', 'semistandard', 'ts-standard'].some((name) => dependsOn(manifest, name))) return 'preset';
  }
  // Oxlint reads ESLint's comments.
  return foldersUp(joinPath(file, '..')).some((folder) => dependsOn(manifestIn(workspace, folder), 'oxlint'))
    ? 'preset'
    : null;
}

/** Returns the text of the ESLint configuration that is nearest to a file. */
export function readEslintConfig(workspace: Reader, file: string): string | null {
  for (const folder of foldersUp(joinPath(file, '..'))) {
    const config = findIn(workspace, folder, [...flatConfigs, ...eslintrcs]);
    if (config !== null) return workspace.read(config);
    const inManifest = manifestIn(workspace, folder)['eslintConfig'];
    if (inManifest != null) return JSON.stringify(inManifest);
  }
  return null;
}
