// A migrator that is given an array of migrations does not find a new file by itself.
import path from 'node:path';
import { usualLineEnd } from '../../core/line-ends.js';
import { ts } from '../../core/typescript.js';
import { parse } from '../../editing/edits.js';
import { indentAt } from '../../editing/style.js';
import { joinPath } from '../../workspace/paths.js';
import { toVariableName } from './names.js';
import type { MigrationSource } from './tool.js';

/** An element of an array that stands for a migration. */
interface Entry {
  readonly element: ts.Expression;
  /** The migration in it: a name or a `require`. */
  readonly reference: ts.Expression;
  readonly specifier: ts.StringLiteralLike;
  readonly migration: MigrationSource;
}

export interface MigrationList {
  readonly array: ts.ArrayLiteralExpression;
  readonly entries: readonly Entry[];
}

export function findClassName({ text }: MigrationSource): string | undefined {
  return /^\uFEFF?(?:export (?:default )?|[\w.]+ = )?class (?!extends |implements )([\w$]+)/m.exec(text)?.[1];
}

export function toStem(file: string): string {
  return path.posix.basename(file).replace(/\.[cm]?[jt]s$/, '');
}

/** Returns the arrays of a file that have any of these migrations. */
export function findLists(file: string, text: string, migrations: readonly MigrationSource[]): MigrationList[] {
  const lists: MigrationList[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isArrayLiteralExpression(node)) {
      const entries = node.elements.flatMap((element) => readEntry(file, element, migrations));
      if (entries.length > 0) lists.push({ array: node, entries });
    }
    ts.forEachChild(node, visit);
  };
  visit(parse(file, text));
  return lists;
}

function readEntry(file: string, element: ts.Expression, migrations: readonly MigrationSource[]): Entry[] {
  const reference = ts.isObjectLiteralExpression(element) ? findReference(element) : element;
  if (reference === undefined) return [];
  const specifier = ts.isIdentifier(reference) ? findImport(reference) : readRequire(reference);
  if (specifier === undefined) return [];
  const target = specifier.text.startsWith('.') ? joinPath(file, '..', specifier.text) : null;
  const migration = migrations.find((each) => {
    const folder = joinPath(each.file, '..');
    if (target !== null && target !== folder && joinPath(target, '..') !== folder) return false;
    return toStem(each.file) === toStem(specifier.text) || findClassName(each) === reference.getText();
  });
  return migration === undefined ? [] : [{ element, reference, specifier, migration }];
}

/** MikroORM's entries are `{ name, class }`, and Umzug's `{ name, ...step }` or `{ name, up: step.up, down: step.down }`. */
function findReference({ properties }: ts.ObjectLiteralExpression): ts.Expression | undefined {
  const valueOf = (key: string): ts.Expression | undefined =>
    properties.filter(ts.isPropertyAssignment).find(({ name }) => name.getText() === key)?.initializer;
  const up = valueOf('up');
  if (up !== undefined) return ts.isPropertyAccessExpression(up) ? up.expression : up;
  return valueOf('class') ?? properties.find(ts.isSpreadAssignment)?.expression;
}

function findImport(name: ts.Identifier): ts.StringLiteralLike | undefined {
  const binds = (node: ts.Node | undefined): boolean =>
    node
      ?.getText()
      .split(/[^\w$]+/)
      .includes(name.text) === true;
  const { statements } = name.getSourceFile();
  const imported = statements.filter(ts.isImportDeclaration).find(({ importClause }) => binds(importClause));
  if (imported !== undefined) return [imported.moduleSpecifier].find(ts.isStringLiteralLike);
  const value = statements
    .filter(ts.isVariableStatement)
    .flatMap(({ declarationList }) => [...declarationList.declarations])
    .find((declaration) => binds(declaration.name))?.initializer;
  return value === undefined ? undefined : readRequire(value);
}

function readRequire(node: ts.Expression): ts.StringLiteralLike | undefined {
  if (ts.isPropertyAccessExpression(node)) return readRequire(node.expression);
  const isRequire = ts.isCallExpression(node) && node.expression.getText() === 'require';
  return isRequire ? node.arguments.find(ts.isStringLiteralLike) : undefined;
}

/** Returns the text of `file` with the migration imported, and listed like the last one. Null unless the array is plain. */
export function appendToList(file: string, { array, entries }: MigrationList, added: MigrationSource): string | null {
  const last = entries.at(-1);
  if (last === undefined || entries.length < array.elements.length) return null;
  const { parent } = last.reference;
  // Each function of such an entry has an import of its own.
  if (ts.isPropertyAssignment(parent) && parent.name.getText() === 'up') return null;
  const exported = findClassName(added) ?? /^export const (?!up\b|down\b)(\w+)/m.exec(added.text)?.[1];
  const name = exported ?? toVariableName(toStem(added.file));
  const { text } = array.getSourceFile();
  const end = usualLineEnd(text);
  const specifier = writeSpecifier(file, last, added);
  const isDefault = /^export default\b/m.test(added.text);
  const isWhole = /^module\.exports = class\b/m.test(added.text) || (exported === undefined && !isDefault);
  const required = `require(${specifier})${isDefault ? '.default' : ''}`;
  const isNamed = !isWhole && !isDefault;
  if (!ts.isIdentifier(last.reference))
    return appendElement(array, last, writeElement(last, added, isNamed ? `${required}.${name}` : required));
  const lastSpecifier = entries.map((entry) => entry.specifier).reduce((a, b) => (a.pos > b.pos ? a : b));
  const statement = ts.findAncestor(lastSpecifier, ({ parent }) => ts.isSourceFile(parent));
  if (statement === undefined) return null;
  const binding = isNamed ? `{ ${name} }` : name;
  const isNamespace = isWhole && /^export /m.test(added.text);
  const line = ts.isImportDeclaration(statement)
    ? `import ${isNamespace ? '* as ' : ''}${binding} from ${specifier}`
    : `const ${binding} = ${required}`;
  const at = skipComment(text, statement.end);
  if (at > array.pos) return null;
  const listed = appendElement(array, last, writeElement(last, added, name));
  return listed.slice(0, at) + end + line + (statement.getText().endsWith(';') ? ';' : '') + listed.slice(at);
}

function writeSpecifier(file: string, { specifier, migration }: Entry, added: MigrationSource): string {
  const written = specifier.getText();
  const isDirect = toStem(specifier.text) === toStem(migration.file);
  const toFolder = path.posix.relative(joinPath(file, '..'), joinPath(added.file, '..')) || '.';
  const folder = isDirect ? path.posix.dirname(specifier.text) : toFolder.replace(/^(?!\.)/, './');
  const extension = /\.[cm]?[jt]s$/.exec(specifier.text)?.[0] ?? '';
  return `${written.charAt(0)}${folder}/${toStem(added.file)}${extension}${written.charAt(0)}`;
}

function writeElement({ element, reference }: Entry, added: MigrationSource, value: string): string {
  if (element === reference) return value;
  const { text } = element.getSourceFile();
  const rest = text.slice(reference.end, element.end).replaceAll(`${reference.getText()}.down`, `${value}.down`);
  const copied = text.slice(element.getStart(), reference.getStart()) + value + rest;
  return copied.replace(/(?<=\bname['"]?:\s*)[^\s,}][^,}\r\n]*?(?=\s*[,}\n])/, (old) => {
    const quote = /^['"`]/.exec(old)?.[0];
    const extension = /\.[cm]?[jt]s(?=.$)/.exec(old)?.[0] ?? '';
    return quote === undefined ? `${value}.name` : quote + toStem(added.file) + extension + quote;
  });
}

function appendElement({ elements }: ts.ArrayLiteralExpression, { element }: Entry, item: string): string {
  const { text } = element.getSourceFile();
  const head = text.slice(0, element.end);
  if (!text.slice(element.pos, element.getStart()).includes('\n')) return `${head}, ${item}${text.slice(element.end)}`;
  const at = skipComment(text, elements.end);
  const line = text.slice(element.end, at) + usualLineEnd(text) + indentAt(text, element.getStart()) + item;
  return head + (elements.hasTrailingComma ? `${line},` : `,${line}`) + text.slice(at);
}

function skipComment(text: string, offset: number): number {
  return ts.getTrailingCommentRanges(text, offset)?.at(-1)?.end ?? offset;
}
