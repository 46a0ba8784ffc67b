/**
 * Restores a file's `import` and `require` statements when a rewrite is taken back. They cannot be reverted line by
 * line, because later rewrites and the user add names to the same statements:
 *
 *     import { capture, withInbox, withOutbox } from './outbox';   // `withInbox` stays if a subscriber uses it
 */
import { applyEdits, type Edit } from '../../../core/edit.js';
import { ts } from '../../../core/typescript.js';
import { lineOf, walk } from '../../../editing/ast.js';
import { elementRanges } from '../../../editing/deletions.js';
import { parse } from '../../../editing/edits.js';
import { requiredModule } from '../../../editing/requires.js';
import { isLocalName } from '../../../editing/scope.js';

/** An `import` or a top-level `require` that has its lines to itself. */
export interface Import {
  readonly node: ts.Statement;
  readonly module: string;
  /** What it binds. Empty if it only loads the module. */
  readonly names: readonly string[];
  /** The part in braces, if there is nothing else. */
  readonly elements: readonly (ts.ImportSpecifier | ts.BindingElement)[];
  readonly start: number;
  /** After the end of its last line. */
  readonly end: number;
}

export function importsOf(source: ts.SourceFile): readonly Import[] {
  return source.statements.flatMap((node) => {
    const read = ts.isImportDeclaration(node) ? readImport(node) : readRequire(node);
    const start = node.getStart();
    const rest = /^[ \t]*(?:\/\/.*)?\r?\n/.exec(source.text.slice(node.end))?.[0];
    const isAlone = rest !== undefined && (start === 0 || source.text[start - 1] === '\n');
    if (read === null || !isAlone) return [];
    return { ...read, node, start, end: node.end + rest.length };
  });
}

type Bindings = Pick<Import, 'module' | 'names' | 'elements'>;

function readImport({ importClause: clause, moduleSpecifier }: ts.ImportDeclaration): Bindings {
  const bindings = clause?.namedBindings;
  const elements = bindings !== undefined && ts.isNamedImports(bindings) ? bindings.elements : [];
  const others = [clause?.name, bindings !== undefined && ts.isNamespaceImport(bindings) ? bindings.name : undefined];
  const names = [...others, ...elements.map(({ name }) => name)].flatMap((name) => name?.text ?? []);
  return { module: moduleSpecifier.getText().slice(1, -1), names, elements };
}

function readRequire(node: ts.Statement): Bindings | null {
  const [variable, ...others] =
    ts.isVariableStatement(node) && node.modifiers === undefined ? node.declarationList.declarations : [];
  const module = requiredModule(ts.isExpressionStatement(node) ? node.expression : variable?.initializer);
  if (module === null || others.length > 0) return null;
  const name = variable?.name;
  const elements = name !== undefined && ts.isObjectBindingPattern(name) ? name.elements : [];
  const names = name !== undefined && ts.isIdentifier(name) ? [name.text] : elements.map((each) => each.name.getText());
  return { module, names, elements };
}

/** Returns the indexes of the lines that imports take. */
export function importLines(source: ts.SourceFile): readonly number[] {
  return importsOf(source).flatMap(({ node }) => linesOf(node));
}

/** Returns the zero-based indexes of the lines that a node covers. */
export function linesOf(node: ts.Node): readonly number[] {
  return node
    .getText()
    .split('\n')
    .map((_, index) => lineOf(node) - 1 + index);
}

/** The texts of a file before and after a rewrite. */
export interface Versions {
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

/** Returns the names that an import binds, or its quoted module if it binds none. */
function keysOf({ module, names }: Import): readonly string[] {
  return names.length === 0 ? [`'${module}'`] : names;
}

/** Returns the imports of the rewrite that a text still has. */
export function addedImports({ file, before, after }: Versions, text: string): readonly string[] {
  const [old, made, now] = [before, after, text].map((each) => importsOf(parse(file, each)).flatMap(keysOf));
  return (made ?? []).filter((key) => old?.includes(key) !== true && now?.includes(key) === true);
}

/**
 * Brings the imports in line with code from which a rewrite was taken back: what the code needs again returns, and what
 * the rewrite added goes unless it is used. `loadsOutbox` says whether an import of generated code is needed for its
 * effect.
 */
export function undoImports(versions: Versions, text: string, loadsOutbox: boolean): string {
  const { file, before } = versions;
  const old = importsOf(parse(file, before));
  const source = parse(file, text);
  const used = usedNames(source);
  const present = importsOf(source).flatMap(keysOf);
  const missing = old.flatMap(({ names }) => names).filter((name) => !present.includes(name));
  const needed = missing.filter((name) => used.has(name));
  const restored = old.reduce(
    (result, each, index) => restoreImport(parse(file, result), each, old.slice(0, index), needed),
    text,
  );
  const candidates = [...addedImports(versions, text), ...missing];
  const edits = importsOf(parse(file, restored)).flatMap((each) => {
    const isForSideEffect =
      /\/(?:capture|enlist|join-shared)(?:\.[jt]s)?$/.test(each.module) &&
      (each.names.length === 0 || !ts.isImportDeclaration(each.node));
    if (loadsOutbox && isForSideEffect) return [];
    const gone = keysOf(each).filter((key) => candidates.includes(key) && !used.has(key));
    if (gone.length === 0) return [];
    return removeNames(each, gone, old).map((edit) => ({ ...edit, file }));
  });
  return applyEdits(restored, edits);
}

/**
 * Returns the text with the needed names of an old import back in it. `above` are the imports that preceded that one.
 */
function restoreImport(
  source: ts.SourceFile,
  old: Import,
  above: readonly Import[],
  needed: readonly string[],
): string {
  const { text } = source;
  const names = old.names.filter((name) => needed.includes(name));
  if (names.length === 0) return text;
  const now = importsOf(source);
  const line = old.node.getSourceFile().text.slice(old.start, old.end);
  const same = now.find((each) => each.module === old.module && each.names.some((name) => old.names.includes(name)));
  if (same?.names.every((name) => old.names.includes(name)) === true)
    return text.slice(0, same.start) + line + text.slice(same.end);
  const first = same?.elements[0]?.getStart();
  if (first !== undefined) {
    const elements = old.elements.filter(({ name }) => names.includes(name.getText()));
    return text.slice(0, first) + elements.map((each) => `${each.getText()}, `).join('') + text.slice(first);
  }
  const previous = above.flatMap(({ module }) => now.findLast((each) => each.module === module) ?? []).at(-1);
  const offset = previous?.end ?? now[0]?.start ?? 0;
  return text.slice(0, offset) + line + text.slice(offset);
}

/**
 * Returns the edits that take the names `gone` out of an import, or delete it if none is left. `old` are the file's
 * imports before the rewrite.
 */
function removeNames(from: Import, gone: readonly string[], old: readonly Import[]): readonly Omit<Edit, 'file'>[] {
  const { node, start, end, module, elements } = from;
  const kept = keysOf(from).filter((key) => !gone.includes(key));
  if (kept.length === 0) return [{ start, end, text: '' }];
  // The old statement has the old layout, which a formatter may have changed.
  const original = old.find((each) => each.module === module && each.names.join() === kept.join());
  if (original !== undefined) return [{ start, end: node.end, text: original.node.getText() }];
  const freed = elements.filter(({ name }) => gone.includes(name.getText()));
  if (freed.length === elements.length) return [];
  return elementRanges(elements, freed).map((range) => ({ ...range, text: '' }));
}

function usedNames(source: ts.SourceFile): ReadonlySet<string> {
  const imports = importsOf(source).map(({ node }): ts.Node => node);
  const names = new Set<string>();
  walk(source, (node) => {
    const { parent } = node;
    const isKey =
      (ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent) || ts.isClassElement(parent)) &&
      parent.name === node;
    if (ts.isIdentifier(node) && !isKey && !isLocalName(node)) names.add(node.text);
    return !imports.includes(node);
  });
  return names;
}
