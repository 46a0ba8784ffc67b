import { ts } from '../../core/typescript.js';
import { EXPORTED, type ExportFact, type ImportFact } from '../../ir/facts.js';
import { specifierOf } from './specifiers.js';

/** Imports and exports of a file: ES modules, `import x = require()`, and CommonJS. */
export function readModule(source: ts.SourceFile): { imports: ImportFact[]; exports: ExportFact[] } {
  const imports: ImportFact[] = [];
  const exports: ExportFact[] = [];
  for (const statement of source.statements) {
    if (ts.isImportDeclaration(statement)) imports.push(...importsOf(statement));
    else if (ts.isImportEqualsDeclaration(statement)) imports.push(...importEqualsOf(statement));
    else if (ts.isExportDeclaration(statement)) exports.push(...exportsOf(statement));
    else if (ts.isExportAssignment(statement)) exports.push(...defaultExportOf(statement));
    else if (ts.isVariableStatement(statement)) {
      imports.push(...statement.declarationList.declarations.flatMap(requireOf));
      exports.push(...statement.declarationList.declarations.flatMap(namedExportsOf));
    } else if (ts.isExpressionStatement(statement)) exports.push(...commonJsExportsOf(statement.expression));
    exports.push(...declaredExportsOf(statement));
  }
  for (const statement of source.statements.flatMap(inBlocks)) {
    if (ts.isExpressionStatement(statement))
      exports.push(...commonJsExportsOf(statement.expression).map((entry) => ({ ...entry, isPerhaps: true })));
    if (!ts.isVariableStatement(statement)) continue;
    const known = new Set(imports.map(({ local }) => local));
    imports.push(...statement.declarationList.declarations.flatMap(requireOf).filter(({ local }) => !known.has(local)));
  }
  return { imports, exports };
}

/** Statements that run on a condition: `if (isLive) { module.exports = { … }; }`. */
function inBlocks(node: ts.Statement): readonly ts.Statement[] {
  const own = (statement: ts.Statement | undefined): readonly ts.Statement[] =>
    statement === undefined
      ? []
      : ts.isBlock(statement)
        ? statement.statements.flatMap((each) => [each, ...inBlocks(each)])
        : [statement, ...inBlocks(statement)];
  if (ts.isIfStatement(node)) return [...own(node.thenStatement), ...own(node.elseStatement)];
  if (ts.isTryStatement(node)) return [...own(node.tryBlock), ...own(node.catchClause?.block)];
  return ts.isBlock(node) ? own(node) : [];
}

/** What an import, or `@import { Bus } from './bus'` in a comment, gives names in its file. */
export function importsOf(node: Pick<ts.ImportDeclaration, 'moduleSpecifier' | 'importClause'>): ImportFact[] {
  if (!ts.isStringLiteral(node.moduleSpecifier) || node.importClause === undefined) return [];
  const module = node.moduleSpecifier.text;
  const { name, namedBindings } = node.importClause;
  const result: ImportFact[] = name === undefined ? [] : [{ local: name.text, module, name: 'default' }];
  if (namedBindings === undefined) return result;
  if (ts.isNamespaceImport(namedBindings)) return [...result, { local: namedBindings.name.text, module, name: '*' }];
  return [
    ...result,
    ...namedBindings.elements.map((e) => ({ local: e.name.text, module, name: e.propertyName?.text ?? e.name.text })),
  ];
}

function importEqualsOf(node: ts.ImportEqualsDeclaration): ImportFact[] {
  const { moduleReference } = node;
  if (!ts.isExternalModuleReference(moduleReference) || !ts.isStringLiteralLike(moduleReference.expression)) return [];
  return [{ local: node.name.text, module: moduleReference.expression.text, name: '*' }];
}

/** `const x = require('m')`, `const { a, b: c } = require('m')`, `const a = require('m').a`. */
function requireOf(node: ts.VariableDeclaration): ImportFact[] {
  const required = node.initializer === undefined ? null : requiredExport(node.initializer);
  if (required === null) return [];
  const { module } = required;
  if (ts.isIdentifier(node.name)) return [{ local: node.name.text, ...required }];
  if (!ts.isObjectBindingPattern(node.name) || required.name !== '*') return [];
  return node.name.elements.flatMap((element) => {
    if (!ts.isIdentifier(element.name)) return [];
    const name =
      element.propertyName !== undefined && ts.isIdentifier(element.propertyName)
        ? element.propertyName.text
        : element.name.text;
    return [{ local: element.name.text, module, name }];
  });
}

/** `require('m')`, `require('m').a`. */
function requiredExport(node: ts.Expression): { module: string; name: string } | null {
  const isMember = ts.isPropertyAccessExpression(node);
  const module = requiredModule(isMember ? node.expression : node);
  return module === null ? null : { module, name: isMember ? node.name.text : '*' };
}

function requiredModule(node: ts.Expression): string | null {
  return ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'require'
    ? specifierOf(node.arguments[0])
    : null;
}

function exportsOf(node: ts.ExportDeclaration): ExportFact[] {
  const module =
    node.moduleSpecifier !== undefined && ts.isStringLiteral(node.moduleSpecifier) ? node.moduleSpecifier.text : null;
  if (node.exportClause === undefined) return module === null ? [] : [{ name: '*', local: '*', module }];
  if (ts.isNamespaceExport(node.exportClause)) return [{ name: node.exportClause.name.text, local: '*', module }];
  return node.exportClause.elements.map((e) => ({
    name: e.name.text,
    local: e.propertyName?.text ?? e.name.text,
    module,
  }));
}

function defaultExportOf(node: ts.ExportAssignment): ExportFact[] {
  const local = ts.isIdentifier(node.expression) ? node.expression.text : EXPORTED;
  return [{ name: node.isExportEquals === true ? '*default' : 'default', local, module: null }];
}

function declaredExportsOf(node: ts.Statement): ExportFact[] {
  if (!ts.canHaveModifiers(node)) return [];
  const modifiers = ts.getModifiers(node) ?? [];
  if (!modifiers.some((m) => m.kind === ts.SyntaxKind.ExportKeyword)) return [];
  const isDefault = modifiers.some((m) => m.kind === ts.SyntaxKind.DefaultKeyword);
  if (ts.isVariableStatement(node)) {
    return node.declarationList.declarations.flatMap((d) =>
      ts.isIdentifier(d.name) ? [{ name: d.name.text, local: d.name.text, module: null }] : [],
    );
  }
  const name = (node as ts.DeclarationStatement).name;
  if (name === undefined && isDefault) return [{ name: 'default', local: EXPORTED, module: null }];
  if (name === undefined || !ts.isIdentifier(name)) return [];
  return [{ name: isDefault ? 'default' : name.text, local: name.text, module: null }];
}

/** `exports.a` of `exports.a = …` and `module.exports.a = …`; `exports` of `module.exports = …`; null for any other target. */
export function exportTarget(target: ts.Expression): string | null {
  if (!ts.isPropertyAccessExpression(target)) return null;
  const object = target.expression;
  if (ts.isIdentifier(object)) {
    if (object.text === 'exports') return `${EXPORTED}.${target.name.text}`;
    return object.text === 'module' && target.name.text === 'exports' ? EXPORTED : null;
  }
  return exportTarget(object) === EXPORTED ? `${EXPORTED}.${target.name.text}` : null;
}

/** `exports` of `exports = module.exports = …`. */
export function isExportsName(node: ts.Expression): boolean {
  return ts.isIdentifier(node) && node.text === EXPORTED;
}

/** `const api = module.exports = …` is exported under its own name. */
function namedExportsOf({ name, initializer }: ts.VariableDeclaration): ExportFact[] {
  const exported = initializer === undefined ? [] : commonJsExportsOf(initializer);
  if (!ts.isIdentifier(name) || exported.length === 0) return [];
  const members = exported
    .filter((e) => e.name !== '*default' && e.local === `${EXPORTED}.${e.name}`)
    .map((e) => ({ ...e, local: `${name.text}.${e.name}` }));
  return [...members, { name: '*default', local: name.text, module: null }];
}

/** `module.exports = X`, `module.exports = { a, b: c, d: …, ...require('m') }`, `exports.a = X`, `module.exports.a = X`. */
function commonJsExportsOf(node: ts.Expression): ExportFact[] {
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.EqualsToken) return [];
  if (isExportsName(node.left)) return commonJsExportsOf(node.right);
  const target = exportTarget(node.left);
  if (target === null) return [];
  const local = ts.isIdentifier(node.right) ? node.right.text : target;
  if (target !== EXPORTED) return [exportedAs(target.slice(EXPORTED.length + 1), node.right)];
  if (!ts.isObjectLiteralExpression(node.right)) return [{ name: '*default', local, module: null }];
  return node.right.properties.flatMap((p) => {
    if (ts.isSpreadAssignment(p)) return spreadOf(p.expression);
    if (ts.isShorthandPropertyAssignment(p)) return [{ name: p.name.text, local: p.name.text, module: null }];
    if (p.name === undefined || !ts.isIdentifier(p.name)) return [];
    return [
      ts.isPropertyAssignment(p)
        ? exportedAs(p.name.text, p.initializer)
        : { name: p.name.text, local: `${EXPORTED}.${p.name.text}`, module: null },
    ];
  });
}

/** A value that is exported under a name; `require('m')` hands on what is in another module. */
function exportedAs(name: string, value: ts.Expression): ExportFact {
  const required = requiredExport(value);
  if (required !== null) return { name, local: required.name, module: required.module };
  return { name, local: ts.isIdentifier(value) ? value.text : `${EXPORTED}.${name}`, module: null };
}

/** What a module exports of another as a whole: `...require('m')`; or of a value that it has, `...sequelize.models`. */
function spreadOf(node: ts.Expression): ExportFact[] {
  const module = requiredModule(node);
  return [{ name: '*', local: module !== null ? '*' : ts.isIdentifier(node) ? node.text : EXPORTED, module }];
}
