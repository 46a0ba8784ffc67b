import { ts } from '../../core/typescript.js';
import { isBefore, type Version } from '../../core/version-range.js';
import { applyTextEdits, type TextEdit } from './javascript/edits.js';

/** A construct of the templates, the version of TypeScript that introduced it, and its older form. */
interface Construct {
  readonly since: Version;
  readonly lower: (node: ts.Node) => readonly TextEdit[];
}

const constructs: readonly Construct[] = [
  { since: [4, 9], lower: lowerSatisfies },
  { since: [4, 5], lower: lowerTypeSpecifiers },
  { since: [4, 5], lower: lowerAwaited },
  { since: [4, 2], lower: lowerAbstractConstructor },
];

/** The team's files use no syntax that is newer than this. The runtime is written for the oldest version. */
export const templateVersion: Version = [4, 9];

/** Rewrites the syntax of a template that an older TypeScript does not know. Only types change. */
export function downlevel(text: string, version: Version): string {
  return constructs
    .filter(({ since }) => isBefore(version, since))
    .reduce((code, { lower }) => {
      const edits: TextEdit[] = [];
      const visit = (node: ts.Node): void => {
        const own = lower(node);
        edits.push(...own);
        if (own.length === 0) ts.forEachChild(node, visit);
      };
      visit(ts.createSourceFile('template.ts', code, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS));
      return applyTextEdits(code, edits);
    }, text);
}

function replace(node: ts.Node, text: string): readonly TextEdit[] {
  return [{ start: node.getStart(), end: node.end, text }];
}

/** `const a = value satisfies T` becomes `const a: T = value`. */
function lowerSatisfies(node: ts.Node): readonly TextEdit[] {
  if (!ts.isVariableDeclaration(node) || node.initializer === undefined) return [];
  if (!ts.isSatisfiesExpression(node.initializer)) return [];
  const { expression, type } = node.initializer;
  return replace(node, `${node.name.getText()}: ${type.getText()} = ${expression.getText()}`);
}

/** `import { a, type B }` becomes two declarations, and so does an export. */
function lowerTypeSpecifiers(node: ts.Node): readonly TextEdit[] {
  if (!ts.isImportDeclaration(node) && !ts.isExportDeclaration(node)) return [];
  const list = ts.isImportDeclaration(node) ? node.importClause?.namedBindings : node.exportClause;
  if (list === undefined || !('elements' in list)) return [];
  const elements: readonly (ts.ImportSpecifier | ts.ExportSpecifier)[] = list.elements;
  const names = (isType: boolean): string =>
    elements
      .filter(({ isTypeOnly }) => isTypeOnly === isType)
      .map((each) => each.getText().replace(/^type\s+/, ''))
      .join(', ');
  if (names(true) === '') return [];
  const keyword = ts.isImportDeclaration(node) ? 'import' : 'export';
  const from = node.moduleSpecifier === undefined ? '' : ` from ${node.moduleSpecifier.getText()}`;
  const values = [
    ts.isImportDeclaration(node) ? node.importClause?.name?.text : undefined,
    names(false) === '' ? undefined : `{ ${names(false)} }`,
  ].filter((part) => part !== undefined);
  const types = `${keyword} type { ${names(true)} }${from};`;
  return replace(node, values.length === 0 ? types : `${keyword} ${values.join(', ')}${from};\n${types}`);
}

function lowerAwaited(node: ts.Node): readonly TextEdit[] {
  if (!ts.isTypeReferenceNode(node) || node.typeName.getText() !== 'Awaited') return [];
  const type = `${node.typeArguments?.[0]?.getText() ?? 'never'} extends PromiseLike<infer Value> ? Value : never`;
  return replace(node, ts.isTypeNode(node.parent) ? `(${type})` : type);
}

function lowerAbstractConstructor(node: ts.Node): readonly TextEdit[] {
  if (!ts.isConstructorTypeNode(node) || node.modifiers === undefined) return [];
  return replace(node, `NewableFunction & { readonly prototype: ${node.type.getText()} }`);
}
