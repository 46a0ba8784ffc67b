// Exempts a new outbox from knip. Exempts a new folder that ESLint cannot parse from that.
import path from 'node:path';
import { isCoveredBy } from '../../core/glob.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import { ts } from '../../core/typescript.js';
import { findExportedConfig } from '../../editing/static-config.js';
import { indentAt, quoted, styleOf } from '../../editing/style.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { editJson, manifestIn, readObject, toObject, toStrings } from '../../workspace/json.js';
import { isSettingsFile } from '../../workspace/layout.js';
import { ANY_PACKAGE_NAME } from '../../workspace/runtime-package.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { dependsOn, findEslintFolder, findIn, flatConfigs, readEslintConfig } from '../../workspace/style-tools.js';
import { findTsconfig } from '../../workspace/tsconfig.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

const knipConfigs = [
  ...['knip.json', 'knip.jsonc', '.knip.json', '.knip.jsonc'],
  ...['knip.ts', 'knip.js', 'knip.config.ts', 'knip.config.js'],
];

/** Returns the edits of the tools' settings, which follow the given changes. */
export function planLintIgnores(project: Workspace, given: readonly Change[]): readonly Change[] {
  const created = given.filter(({ before }) => before === null).map(({ file }) => file);
  const outboxes = created.filter(isSettingsFile).map((file) => joinPath(file, '..'));
  let changes: readonly Change[] = [];
  const current = (): Workspace => withChanges(project, chain(given, changes));
  const planned = current();
  const unparsable = created
    .filter((file) => !outboxes.some((folder) => isInFolder(file, folder)))
    .filter((file) => isOutsideTypedLint(project, file))
    .map((file) => joinPath(file, '..'));
  for (const folder of unparsable) changes = chain(changes, ignoreInEslint(current(), folder));
  for (const settings of created.filter(isSettingsFile)) {
    const folder = joinPath(settings, '..');
    const home = findKnipFolder(planned, folder);
    if (home === null) continue;
    changes = chain(changes, addToKnip(current(), home, 'ignore', `${path.posix.relative(home, folder)}/**`));
    // Until the first rewrite, no file that knip reaches may import the package.
    const name = ANY_PACKAGE_NAME.exec(planned.read(settings) ?? '')?.[0];
    if (name !== undefined) changes = chain(changes, addToKnip(current(), home, 'ignoreDependencies', name));
  }
  return changes.filter(({ before, after }) => before !== after);
}

/**
 * Typed linting fails on a script that the tsconfig leaves out, such as the first migration. The team has already settled
 * that for a folder that has files.
 */
function isOutsideTypedLint(workspace: Workspace, file: string): boolean {
  const folder = joinPath(file, '..');
  if (!/\.[cm]?[jt]s$/.test(file) || filesIn(workspace, folder).length > 0) return false;
  if (!/\bproject(?:Service)?['"]?\s*:/.test(readEslintConfig(workspace, file) ?? '')) return false;
  const tsconfig = findTsconfig(workspace, folder);
  if (tsconfig === null) return false;
  if (file.endsWith('js') && tsconfig.options['allowJs'] !== true) return true;
  const { include = [joinPath(tsconfig.file, '..')], exclude = [] } = tsconfig.globs;
  const covers = (glob: string): boolean => isCoveredBy(file, glob);
  return !include.some(covers) || exclude.some(covers);
}

function findKnipFolder(workspace: Workspace, folder: string): string | null {
  const above = foldersUp(folder);
  const isConfigured = (each: string): boolean =>
    findIn(workspace, each, knipConfigs) !== null || manifestIn(workspace, each)['knip'] !== undefined;
  return above.find(isConfigured) ?? above.find((each) => dependsOn(manifestIn(workspace, each), 'knip')) ?? null;
}

function addToKnip(workspace: Workspace, home: string, key: string, value: string): readonly Change[] {
  const config = findIn(workspace, home, knipConfigs);
  if (config === null && manifestIn(workspace, home)['knip'] !== undefined)
    return addToJsonList(workspace, joinPath(home, 'package.json'), ['knip', key], value);
  if (config === null || /\.jsonc?$/.test(config))
    return addToJsonList(workspace, config ?? joinPath(home, 'knip.json'), [key], value);
  return editCode(workspace, config, value, (exported, literal) => {
    if (!ts.isObjectLiteralExpression(exported) || exported.properties.some(ts.isSpreadAssignment)) return null;
    const property = exported.properties.find(({ name }) => name?.getText().replace(/['"]/g, '') === key);
    if (property === undefined) return prepend(exported, exported.properties, `${key}: [${literal}]`);
    const list = ts.isPropertyAssignment(property) ? property.initializer : property;
    return ts.isArrayLiteralExpression(list) ? prepend(list, list.elements, literal) : null;
  });
}

function ignoreInEslint(workspace: Workspace, folder: string): readonly Change[] {
  const home = findEslintFolder(workspace, folder);
  if (home === null) return [];
  const pattern = `${path.posix.relative(home, folder)}/**`;
  const config = findIn(workspace, home, flatConfigs);
  if (config !== null)
    return editCode(workspace, config, pattern, (exported, literal) => {
      const isList =
        ts.isCallExpression(exported) && /(?:\.config|\bdefineConfig)$/.test(exported.expression.getText());
      const entry = `{ ignores: [${literal}] }`;
      const list = isList ? exported.arguments[0] : exported;
      if (list !== undefined && ts.isArrayLiteralExpression(list)) return prepend(list, list.elements, entry);
      return isList ? prepend(exported, exported.arguments, entry) : null;
    });
  const file = joinPath(home, '.eslintignore');
  const before = workspace.read(file);
  // ESLint reads the manifest's list only if there is no such file.
  if (before === null && manifestIn(workspace, home)['eslintIgnore'] !== undefined)
    return addToJsonList(workspace, joinPath(home, 'package.json'), ['eslintIgnore'], pattern);
  if (before?.includes(pattern) === true) return [];
  const head = (before ?? '').replace(/(?<=[^\n])$/, withLineEndsOf(before, '\n'));
  return [{ file, before, after: head + withLineEndsOf(before, `${pattern}\n`) }];
}

function addToJsonList(workspace: Workspace, file: string, keys: readonly string[], value: string): readonly Change[] {
  const before = workspace.read(file);
  const present = keys.reduce<unknown>((owner, key) => toObject(owner)[key], readObject(workspace, file));
  const list = toStrings([present].flat());
  if (list.includes(value)) return [];
  const text = before ?? '{\n  "ignore": []\n}\n';
  const after =
    Array.isArray(present) && present.length > 0
      ? editJson(text, [...keys, present.length], value, { isInsertion: true })
      : editJson(text, [...keys], [...list, value]);
  return [{ file, before, after }];
}

/** `edit` returns the new text, or null for a configuration of a shape that it does not know. */
function editCode(
  workspace: Workspace,
  file: string,
  value: string,
  edit: (exported: ts.Expression, literal: string) => string | null,
): readonly Change[] {
  const before = workspace.read(file) ?? '';
  const exported = before.includes(value) ? undefined : findExportedConfig(file, before);
  const after = exported === undefined ? null : edit(exported, quoted(styleOf(before, 80), value));
  return after === null ? [] : [{ file, before, after }];
}

/** Returns the text of the file with a new first item in a list. */
function prepend(owner: ts.Node, items: ts.NodeArray<ts.Node>, item: string): string {
  const { text } = owner.getSourceFile();
  const start = items[0]?.getStart();
  if (start === undefined) return text.slice(0, items.pos) + item + text.slice(items.pos);
  const gap = text.slice(items.pos, start);
  const space = gap.includes('\n') ? withLineEndsOf(text, `\n${indentAt(text, start)}`) : gap;
  return `${text.slice(0, items.pos)}${space}${item},${gap === '' ? ' ' : ''}${text.slice(items.pos)}`;
}
