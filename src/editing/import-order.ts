/** Where a new import goes in a project whose linter sorts them. */
import type { ts } from '../core/typescript.js';
import { foldersUp, joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';

const CONFIGS = [
  ...['', '.json', '.js', '.cjs', '.yml', '.yaml'].map((extension) => `.eslintrc${extension}`),
  ...['js', 'mjs', 'cjs', 'ts'].map((extension) => `eslint.config.${extension}`),
];

export function sortsImports(workspace: Pick<Workspace, 'read'>, file: string): boolean {
  return foldersUp(file)
    .slice(1)
    .some((folder) =>
      CONFIGS.some((name) =>
        /\balphabetize\b|simple-import-sort\/imports/.test(workspace.read(joinPath(folder, name)) ?? ''),
      ),
    );
}

/** Compares segment by segment, as the linters do. */
export function compareSpecifiers(one: string, other: string): number {
  const [a = '', b = ''] = [one, other].map((each) => each.toLowerCase().replaceAll('/', '\0'));
  return Number(a > b) - Number(a < b);
}

/** Returns the import of a module's own group, by its first segment, that it has to follow or else precede. */
export function findNeighbour(
  declarations: readonly ts.ImportDeclaration[],
  module: string,
): { readonly declaration: ts.ImportDeclaration; readonly isBefore: boolean } | null {
  const textOf = ({ moduleSpecifier }: ts.ImportDeclaration): string => moduleSpecifier.getText().slice(1, -1);
  const group = declarations.filter(
    (each) => each.importClause !== undefined && textOf(each).split('/')[0] === module.split('/')[0],
  );
  const previous = group.findLast((each) => compareSpecifiers(textOf(each), module) <= 0);
  const declaration = previous ?? group[0];
  return declaration === undefined ? null : { declaration, isBefore: previous !== undefined };
}
