import { oncePerPair } from '../core/memo.js';
import { isCode, type ModuleResolver } from '../ir/modules.js';
import { moduleResolver } from '../frontends/typescript/resolve-modules.js';
import { ts } from '../core/typescript.js';
import type { Edit } from '../core/edit.js';
import { importStyleOf } from './import-style.js';
import { isNodeModule } from '../workspace/module-kind.js';
import { joinPath } from '../workspace/paths.js';
import { overlay } from '../workspace/workspace.js';
import { findIn, walk } from './ast.js';
import type { EditSet, NeededImport } from './edits.js';
import { compareSpecifiers, findNeighbour, findNextGroup, groupsImports, sortsImports } from './import-order.js';
import type { Project } from './project.js';
import { refuseEdit } from './refusal.js';
import { moduleNames } from './scope.js';
import { directoriesUp, indentAt, quoted, type TextStyle } from './style.js';

/** All edits, those for the imports that were asked for included. */
export function finishEdits(edits: EditSet): readonly Edit[] {
  for (const [file, needed] of edits.imports) addImports(edits, file, needed);
  edits.imports.clear();
  return edits.all();
}

/**
 * Makes names importable in a file: adds them to an import of the same module, or adds import statements: where the project's linter
 * wants them, or else behind the last one. Names that are imported already are left alone.
 */
function addImports(edits: EditSet, file: string, needed: readonly NeededImport[]): void {
  const { source, text, style } = edits.open(file);
  const declarations = source.statements.filter(ts.isImportDeclaration);
  const modules = new Map<string, string[]>();
  const taken = moduleNames(source);
  for (const { name, module } of needed) {
    const same = declarations.filter(
      (declaration) => ts.isStringLiteral(declaration.moduleSpecifier) && declaration.moduleSpecifier.text === module,
    );
    if (same.some((declaration) => importsValue(declaration, name))) continue;
    // A manager is only ever a parameter's type; the others are needed when the code runs.
    if (name === 'EntityManager' && same.some((declaration) => importsAsType(declaration, name))) continue;
    if (taken.has(name))
      refuseEdit(
        'name-taken',
        `'${name}' means something else in ${file}. Rename it there: the rewrite needs the '${name}' of '${module}'.`,
      );
    const names = modules.get(module) ?? [];
    if (!names.includes(name)) names.push(name);
    modules.set(module, names);
  }
  const last = declarations[declarations.length - 1];
  const like = last === undefined ? style : importStyle(style, last);
  const added: string[] = [];
  const isOrdered = sortsImports(edits.workspace, file);
  const isGrouped = groupsImports(edits.workspace, file);
  const endOf = (node: ts.Node): number => ts.getTrailingCommentRanges(text, node.end)?.at(-1)?.end ?? node.end;
  for (const [module, given] of isOrdered ? [...modules].sort(([a], [b]) => compareSpecifiers(a, b)) : modules) {
    const names = isOrdered ? given.toSorted(compare) : given;
    const open = declarations.find(
      (declaration) =>
        ts.isStringLiteral(declaration.moduleSpecifier) &&
        declaration.moduleSpecifier.text === module &&
        takesNames(declaration),
    );
    const line = `import { ${names.join(', ')} } from ${quoted(like, module)}${like.semicolon}`;
    const neighbour =
      (isOrdered ? findNeighbour(declarations, module) : null) ??
      (isGrouped ? findNextGroup(declarations, module) : null);
    if (open !== undefined) extend(edits, file, open, names);
    else if (neighbour === null) added.push(line);
    else if (neighbour.isBefore) edits.insert(file, endOf(neighbour.declaration), `${style.eol}${line}`);
    else edits.insert(file, neighbour.declaration.getStart(), `${line}${style.eol}`);
  }
  if (added.length === 0) return;
  if (last !== undefined) edits.insert(file, endOf(last), added.map((line) => `${style.eol}${line}`).join(''));
  else
    edits.insert(
      file,
      source.statements[0]?.getStart() ?? text.length,
      added.map((line) => `${line}${style.eol}`).join('') + style.eol,
    );
}

/** Quotes and semicolon as the import before has them: the rest of a file may be written otherwise. */
function importStyle(style: TextStyle, last: ts.ImportDeclaration): TextStyle {
  return {
    ...style,
    quote: last.moduleSpecifier.getText().startsWith('"') ? '"' : "'",
    semicolon: last.getText().endsWith(';') ? ';' : '',
  };
}

function importsValue(declaration: ts.ImportDeclaration, name: string): boolean {
  const bindings = declaration.importClause?.namedBindings;
  if (declaration.importClause?.isTypeOnly === true || bindings === undefined || !ts.isNamedImports(bindings))
    return false;
  return bindings.elements.some(
    (element) => element.name.text === name && element.propertyName === undefined && !element.isTypeOnly,
  );
}

function importsAsType(declaration: ts.ImportDeclaration, name: string): boolean {
  const bindings = declaration.importClause?.namedBindings;
  return (
    bindings !== undefined &&
    ts.isNamedImports(bindings) &&
    bindings.elements.some((element) => element.name.text === name)
  );
}

function takesNames(declaration: ts.ImportDeclaration): boolean {
  const clause = declaration.importClause;
  return (
    clause !== undefined &&
    !clause.isTypeOnly &&
    clause.namedBindings !== undefined &&
    ts.isNamedImports(clause.namedBindings)
  );
}

function extend(edits: EditSet, file: string, declaration: ts.ImportDeclaration, names: readonly string[]): void {
  const bindings = declaration.importClause?.namedBindings;
  if (bindings === undefined || !ts.isNamedImports(bindings)) return;
  const { text, style } = edits.open(file);
  const sorted = isSorted(bindings.elements.map((element) => element.name.text));
  const multiline = bindings.getText().includes('\n');
  for (const name of names) {
    const next = sorted ? bindings.elements.find((element) => compare(element.name.text, name) > 0) : undefined;
    const last = bindings.elements[bindings.elements.length - 1];
    if (next !== undefined) {
      const gap = multiline ? `${style.eol}${indentAt(text, next.getStart())}` : ' ';
      edits.insert(file, next.getStart(), `${name},${gap}`);
    } else if (last !== undefined) {
      const gap = multiline ? `${style.eol}${indentAt(text, last.getStart())}` : ' ';
      edits.insert(file, last.getEnd(), `,${gap}${name}`);
    } else {
      edits.replace(file, { start: bindings.getStart(), end: bindings.getEnd() }, `{ ${names.join(', ')} }`);
      return;
    }
  }
}

function compare(a: string, b: string): number {
  return a.toLowerCase() < b.toLowerCase() ? -1 : 1;
}

function isSorted(names: readonly string[]): boolean {
  return names.length > 1 && names.every((name, index) => index === 0 || compare(names[index - 1] ?? '', name) <= 0);
}

/** The specifier by which a file of the project imports another one: through an alias that the file uses already, or by a relative path. */
export function specifierOf(project: Project, from: string, to: string, source: ts.SourceFile): string {
  const relative = relativeSpecifier(project, from, to, source);
  // An import from an earlier rewrite is relative too, and has to stay as it is.
  const leavesFolderByAlias = relative.startsWith('../') && !/from ['"]\.\.[/'"]/.test(source.text);
  // A linter that sorts imports wants a relative one in a group of its own.
  const prefersAlias = !/from ['"]\.\.?\//.test(source.text) && sortsImports(project.workspace, from);
  if (!relative.startsWith('../../') && !leavesFolderByAlias && !prefersAlias) return relative;
  for (const statement of source.statements) {
    if (
      !ts.isImportDeclaration(statement) ||
      !ts.isStringLiteral(statement.moduleSpecifier) ||
      statement.moduleSpecifier.text.startsWith('.')
    )
      continue;
    const used = statement.moduleSpecifier.text;
    const file = project.resolve(used, from);
    const rest = file === null ? null : sharedEnd(used, file);
    if (file === null || rest === null) continue;
    const base = file.slice(0, file.length - rest.extension.length - rest.path.length);
    if ((base === '' && !prefersAlias) || !to.startsWith(base)) continue;
    const candidate = used.slice(0, used.length - rest.path.length) + to.slice(base.length).replace(/\.[cm]?tsx?$/, '');
    if (resolverWith(project, to)(candidate, from) === to && isLoaded(statement)) return candidate;
  }
  return relative;
}

/** The compiler drops an import that only types use, so such an import does not show that its alias works at run time. */
function isLoaded(declaration: ts.ImportDeclaration): boolean {
  const clause = declaration.importClause;
  if (clause === undefined || clause.isTypeOnly) return clause === undefined;
  const names = new Set<string>();
  walk(clause, (node) => void (ts.isIdentifier(node) && names.add(node.text)));
  const isUse = (node: ts.Node): boolean =>
    ts.isIdentifier(node) &&
    names.has(node.text) &&
    ts.findAncestor(node, ts.isImportDeclaration) === undefined &&
    (ts.findAncestor(node, ts.isPartOfTypeNode) === undefined || isInjected(node.parent.parent));
  return findIn(declaration.getSourceFile(), isUse) !== undefined;
}

/** The class of such a parameter is loaded for the decorator's metadata. */
function isInjected(node: ts.Node): boolean {
  return (
    ts.isParameter(node) &&
    ts.isConstructorDeclaration(node.parent) &&
    ts.getDecorators(node) === undefined &&
    ts.getDecorators(node.parent.parent) !== undefined
  );
}

/** Returns a resolver that also finds a file which the rewrite is about to create. */
const resolverWith = oncePerPair(({ workspace, resolve }: Project, file: string): ModuleResolver =>
  workspace.read(file) === null ? moduleResolver(overlay(workspace, new Map([[file, '']]))) : resolve,
);

/** The longest path that a specifier and the file it means end with. */
function sharedEnd(specifier: string, file: string): { readonly path: string; readonly extension: string } | null {
  const extension = /(?:\/index)?\.[cm]?[jt]sx?$/.exec(file)?.[0] ?? '';
  const stem = file.slice(0, file.length - extension.length).split('/');
  const words = specifier.split('/');
  let shared = 0;
  while (
    shared < words.length - 1 &&
    shared < stem.length &&
    words[words.length - 1 - shared] === stem[stem.length - 1 - shared]
  )
    shared += 1;
  return shared === 0 ? null : { path: stem.slice(stem.length - shared).join('/'), extension };
}

function relativeSpecifier(project: Project, from: string, to: string, source: ts.SourceFile): string {
  const fromParts = from.split('/').slice(0, -1);
  const toParts = to.replace(/\.(?:[cm]?tsx?|js)$/, '').split('/');
  let shared = 0;
  while (shared < fromParts.length && shared < toParts.length - 1 && fromParts[shared] === toParts[shared]) shared += 1;
  const up = fromParts.slice(shared).map(() => '..');
  const path = [...(up.length > 0 ? up : ['.']), ...toParts.slice(shared)].join('/');
  // Node's own loader needs the extension in every ES module.
  const isNative =
    to.endsWith('.js') &&
    ts.isExternalModule(source) &&
    !/from ['"]\.[^'"]*(?<!\.[cm]?js|\.json)['"]/.test(source.text);
  return isNative ? `${path}.js` : path + importExtension(project, from, to, source);
}

/** Returns the extension that the file's relative imports have; if it has none, that of its package. */
function importExtension({ workspace }: Project, from: string, to: string, source: ts.SourceFile): string {
  const specifiers = source.statements
    .filter(ts.isImportDeclaration)
    .flatMap(({ moduleSpecifier }) => (ts.isStringLiteral(moduleSpecifier) ? [moduleSpecifier.text] : []))
    .filter((specifier) => specifier.startsWith('.') && isCode(specifier));
  const isTypeScript = to.endsWith('.ts');
  if (isTypeScript && specifiers.some((specifier) => /\.[cm]?tsx?$/.test(specifier))) return '.ts';
  if (specifiers.some((specifier) => specifier.endsWith('.js'))) return '.js';
  if (specifiers.length > 0 || !isTypeScript) return '';
  const folder = directoriesUp(from).find((each) => workspace.read(`${each}package.json`) !== null) ?? '';
  const root = joinPath(folder, '.');
  const usual = importStyleOf(workspace, { root }).importExtension;
  // Only ES modules need `.js`.
  return usual === '.js' && !isNodeModule(workspace, root) ? '' : usual;
}
