/** Finds where a top-level constant or enum is declared, across the project's files. */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import type { Project } from '../../../../editing/project.js';
import type { Code } from '../code/code.js';

type Declaration = ts.VariableDeclaration | ts.EnumDeclaration;

/** A top-level declaration, import or re-export. `name` is null for `export *`. */
type Binding =
  | { readonly name: string; readonly declaration: Declaration }
  | { readonly name: string | null; readonly module: string; readonly exported?: string | undefined };

const MAX_DEPTH = 6;

const cacheFor = oncePerPair((_project: Project, _file: string) => new Map<string, Declaration | null>());

/** Resolves a top-level name to its variable or enum declaration, through imports and re-exports. `depth` counts the files followed. */
export function resolveTopLevel(
  { project }: Pick<Code, 'project'>,
  file: string,
  name: string,
  depth = 0,
): Declaration | null {
  if (depth > MAX_DEPTH) return null;
  // An index file re-exports hundreds of files. Skip those whose text lacks the name, without parsing them or caching the miss.
  if (depth > 1 && !mayHideNames(project, file) && project.text(file)?.includes(name) !== true) return null;
  return cacheFor(project, file).getOrInsertComputed(`${depth} ${name}`, () => search(project, file, name, depth));
}

function search(project: Project, file: string, name: string, depth: number): Declaration | null {
  const source = project.source(file);
  if (source === null) return null;
  for (const binding of bindingsOf(source)) {
    // `export *` provides names to importers only, not to the file itself (depth 0).
    const mayProvideName = binding.name === null ? depth !== 0 : binding.name === name;
    if (!mayProvideName) continue;
    if ('declaration' in binding) return binding.declaration;
    const target = project.resolve(binding.module, file);
    const found = target === null ? null : resolveTopLevel({ project }, target, binding.exported ?? name, depth + 1);
    if (found !== null) return found;
  }
  return null;
}

/** True if a file may export a name that its text lacks, through `export *` or a Unicode escape. Other files need no parsing. */
const mayHideNames = oncePerPair((project: Project, file: string) =>
  /export\s*(?:type\s*)?[*/]|\\u/.test(project.text(file) ?? ''),
);

const bindingsOf = oncePerObject(({ statements }: ts.SourceFile) => statements.flatMap(toBindings));

function toBindings(statement: ts.Statement): readonly Binding[] {
  if (ts.isEnumDeclaration(statement)) return [{ name: statement.name.getText(), declaration: statement }];
  if (ts.isVariableStatement(statement))
    return statement.declarationList.declarations.map((declaration) => ({
      name: declaration.name.getText(),
      declaration,
    }));
  const isLink = ts.isImportDeclaration(statement) || ts.isExportDeclaration(statement);
  if (!isLink || statement.moduleSpecifier === undefined || !ts.isStringLiteral(statement.moduleSpecifier)) return [];
  const module = statement.moduleSpecifier.text;
  const clause = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : statement.exportClause;
  if (clause === undefined) return ts.isExportDeclaration(statement) ? [{ name: null, module }] : [];
  if (!ts.isNamedImports(clause) && !ts.isNamedExports(clause)) return [];
  return clause.elements.map(({ name, propertyName }) => ({ name: name.text, module, exported: propertyName?.text }));
}
