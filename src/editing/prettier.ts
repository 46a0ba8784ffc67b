import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { isObject, manifestIn, toObject, toStrings, type JsonObject } from '../workspace/json.js';
import { packageRoot } from '../workspace/package.js';
import { findIn, prettierCodeConfigs, prettierDataConfigs, prettierFolders } from '../workspace/style-tools.js';
import type { Workspace } from '../workspace/workspace.js';
import { readStaticConfig } from './static-config.js';

interface Prettier {
  resolveConfig(file: string, options: JsonObject): Promise<JsonObject | null>;
  format(text: string, options: JsonObject): Promise<string>;
}

export type Formatter = (text: string) => Promise<string> | string;

/**
 * Returns Prettier as the project configures it for a file. Null if it is not installed. Throws if it needs the project's code.
 * With plugins, it is null for a new file, which is ignored instead: a plugin may sort imports whose order matters.
 */
export async function prettierFormatter(workspace: Workspace, file: string, isNew = true): Promise<Formatter | null> {
  const prettier = prettierFolders(workspace, file).length === 0 ? null : await loadPrettier(workspace, file);
  if (prettier === null) return null;
  const source = findOptions(workspace, file);
  if (source === null) throw new Error('its configuration has to be run as code, or lies outside this project');
  const filepath = path.join(workspace.root, file);
  // With an empty file as its configuration, Prettier reads only .editorconfig.
  const empty = { config: path.join(packageRoot(), 'templates/empty-prettierrc.json') };
  const resolved = await prettier.resolveConfig(filepath, { editorconfig: true, ...(source === 'data' ? {} : empty) });
  const options = { ...resolved, ...toObject(source) };
  const names = toStrings(options['plugins']);
  if (names.length > 0 && isNew) return null;
  // Prettier itself would look for them from the working directory.
  const plugins = names.map((name) => createRequire(filepath).resolve(name));
  return (text) => prettier.format(text, { ...options, plugins, filepath, endOfLine: 'auto' });
}

/** `data`: Prettier can read the configuration without running code. */
function findOptions(workspace: Workspace, file: string): JsonObject | 'data' | null {
  const folders = prettierFolders(workspace, file);
  for (const folder of folders) {
    const code = findIn(workspace, folder, prettierCodeConfigs);
    if (code !== null) return readStaticConfig(code, workspace.read(code) ?? '');
    const inManifest = manifestIn(workspace, folder)['prettier'];
    if (inManifest !== undefined) return isObject(inManifest) ? 'data' : null;
    if (findIn(workspace, folder, prettierDataConfigs) !== null) return 'data';
  }
  // A member of a workspace may have its configuration outside the project.
  return folders.length > 0 && workspace.surroundings === null ? {} : null;
}

async function loadPrettier(workspace: Workspace, file: string): Promise<Prettier | null> {
  let entry: string;
  try {
    entry = createRequire(path.join(workspace.root, file)).resolve('prettier');
  } catch {
    return null;
  }
  const loaded = toObject(await import(pathToFileURL(entry).href));
  const module: unknown = loaded['default'] ?? loaded;
  return isPrettier(module) ? module : null;
}

function isPrettier(value: unknown): value is Prettier {
  const { format, resolveConfig } = toObject(value);
  return typeof format === 'function' && typeof resolveConfig === 'function';
}
