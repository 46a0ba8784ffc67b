/** Where a new import goes in a project whose linter sorts them. */
import type { ts } from '../core/typescript.js';
import { foldersUp, joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { eslintSetup } from '../workspace/style-tools.js';

const CONFIGS = [
  ...['', '.json', '.js', '.cjs', '.yml', '.yaml'].map((extension) => `.eslintrc${extension}`),
  ...['js', 'mjs', 'cjs', 'ts'].map((extension) => `eslint.config.${extension}`),
];

interface Neighbour {
  readonly declaration: ts.ImportDeclaration;
  readonly isBefore: boolean;
}

export function sortsImports(workspace: Pick<Workspace, 'read'>, file: string): boolean {
  if (isConfigured(workspace, file, /\balphabetize\b|simple-import-sort|perfectionist|\bimport-sort\b/)) return true;
  // A shared preset hides its rules, so the file has to tell.
  return eslintSetup(workspace, file) !== null && hasSortedImports(workspace.read(file) ?? '');
}

/** Whether some imports share their first segment, and all that do are in order. */
function hasSortedImports(text: string): boolean {
  const specifiers = [...text.matchAll(/^(?:import .*|\}) from ['"](.+?)['"]/gm)].map(([, each = '']) => each);
  const groups = [...Map.groupBy(specifiers, (each) => each.split('/')[0]).values()].filter(({ length }) => length > 1);
  const isSorted = (group: readonly string[]): boolean =>
    group.every((each, at) => compareSpecifiers(group[at - 1] ?? each, each) <= 0);
  return groups.length > 0 && groups.every(isSorted);
}

export function groupsImports(workspace: Pick<Workspace, 'read'>, file: string): boolean {
  return isConfigured(workspace, file, /\bimport(?:-x)?\/order\b|simple-import-sort|perfectionist/);
}

function isConfigured(workspace: Pick<Workspace, 'read'>, file: string, rule: RegExp): boolean {
  return foldersUp(file)
    .slice(1)
    .some((folder) => CONFIGS.some((name) => rule.test(workspace.read(joinPath(folder, name)) ?? '')));
}

/** Compares segment by segment, as the linters do. */
export function compareSpecifiers(one: string, other: string): number {
  const [a = '', b = ''] = [one, other].map((each) => each.toLowerCase().replaceAll('/', '\0'));
  return Number(a > b) - Number(a < b);
}

/** Returns the import of a module's own group, by its first segment, that it has to follow or else precede. */
export function findNeighbour(declarations: readonly ts.ImportDeclaration[], module: string): Neighbour | null {
  const group = declarations.filter(
    (each) => each.importClause !== undefined && textOf(each).split('/')[0] === module.split('/')[0],
  );
  const previous = group.findLast((each) => compareSpecifiers(textOf(each), module) <= 0);
  const declaration = previous ?? group[0];
  return declaration === undefined ? null : { declaration, isBefore: previous !== undefined };
}

/** Returns the first import of a later group, if the file has the usual order: packages and aliases, parents, siblings. */
export function findNextGroup(declarations: readonly ts.ImportDeclaration[], module: string): Neighbour | null {
  const rankOf = (specifier: string): number => ['..', '.'].indexOf(specifier.split('/')[0] ?? '');
  const named = declarations.filter((each) => each.importClause !== undefined);
  const ranks = named.map((each) => rankOf(textOf(each)));
  const isUsual = ranks.every((rank, at) => rank >= (ranks[at - 1] ?? rank));
  const declaration = isUsual ? named[ranks.findIndex((rank) => rank > rankOf(module))] : undefined;
  return declaration === undefined ? null : { declaration, isBefore: false };
}

function textOf({ moduleSpecifier }: ts.ImportDeclaration): string {
  return moduleSpecifier.getText().slice(1, -1);
}
