// A module that a factory replaces is never loaded, and may connect when it is. Its excerpt has only what one function needs.
import path from 'node:path';
import { ts } from '../core/typescript.js';
import { callsIn, enclosingFunction, isFunctionNode, isInside, lineOf } from '../editing/ast.js';
import type { Project } from '../editing/project.js';
import { isRequire } from '../editing/requires.js';
import { assignedNames, bindingNames, declaredNames, isReference, moduleNames } from '../editing/scope.js';
import { calledName, findRole, isSendBlock, purePackage, type OtherEffect } from './effects.js';

/** CommonJS that calls nothing while it loads. It gets its clients from `$client()` and its loggers from `$logger()`. */
export interface Excerpt {
  readonly code: string;
  /** A value that only the whole module can provide. With one, the code must not run. */
  readonly missing: OtherEffect | null;
  /** By specifier. `file` is an absolute path, and null for a package. */
  readonly imports: Readonly<Record<string, { file: string | null; excerpt: Excerpt | null; isPure: boolean }>>;
}

export interface Sources {
  readonly project: Project;
  readonly root: string;
  /** False for the files of the runtime. */
  readonly isOwnCode: (file: string) => boolean;
  /** How many imports lead from the function's file to the present one. */
  readonly depth?: number;
}

const maxImportDepth = 4;
const pureAtLoad = /^(?:Object\.freeze|Number|String|Boolean|parse(?:Int|Float)|Map|Set|Symbol|Math\.\w+)$/;
const compilerOptions = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2019, esModuleInterop: true };

/** `wanted` is a function of the file, or the names that an importer uses. */
export function toExcerpt(sources: Sources, file: string, wanted: ts.Node | string[]): Excerpt | null {
  const { project, root, isOwnCode, depth = 0 } = sources;
  const source = Array.isArray(wanted) ? project.source(file) : wanted.getSourceFile();
  if (source === null || depth > maxImportDepth || !isOwnCode(file)) return null;
  const { text, computed } = prune(source, wanted);
  const code = ts.transpileModule(text, { compilerOptions }).outputText;
  const words = [...(code.match(/[\w$]+/g) ?? [])];
  const imports = [...code.matchAll(/\brequire\(["'](.+?)["']\)/g)].map(([, specifier = '']) => {
    const target = project.resolve(specifier, file);
    const excerpt = target === null ? null : toExcerpt({ ...sources, depth: depth + 1 }, target, words);
    return [specifier, { file: target && path.resolve(root, target), excerpt, isPure: purePackage.test(specifier) }];
  });
  const missing = computed === undefined ? null : { file, line: lineOf(computed), text: labelOf(computed) };
  return { code, missing, imports: Object.fromEntries(imports) as Excerpt['imports'] };
}

/** Returns the file without its unused parts, and the first remaining node whose value needs the module to run. */
function prune(source: ts.SourceFile, wanted: ts.Node | string[]): { text: string; computed: ts.Node | undefined } {
  const fn = Array.isArray(wanted) ? null : wanted;
  const used = new Set(Array.isArray(wanted) ? [...wanted, 'module.exports', '*'] : []);
  const { factory } = ts;
  let computed: ts.Node | undefined;
  const visit = (node: ts.Node): ts.Node | undefined => {
    const isKept = (fn !== null && isInside(fn, node)) || (findNames(node, fn)?.some((name) => used.has(name)) ?? true);
    if (!isKept || ts.isDecorator(node)) return undefined;
    if (ts.isImportDeclaration(node) || (ts.isTypeNode(node) && !ts.isExpressionWithTypeArguments(node))) return node;
    // The send is dropped. The names of its calls stay, since the preload knows a function by them.
    if (isSendBlock(node)) return factory.createIdentifier(`() => '${callsIn(node).map(calledName).join(' ')}'`);
    const role = findRole(node);
    if (role !== 'other') return factory.createCallExpression(factory.createIdentifier(`$${role}`), undefined, []);
    if (ts.isIdentifier(node) && isUse(node)) used.add(node.text);
    if (ts.isNewExpression(node)) used.add(`new ${node.expression.getText()}`);
    if (needsModule(node)) computed ??= node;
    return ts.visitEachChild(node, visit, undefined);
  };
  let pruned = source;
  for (let size = -1; size !== used.size;) {
    size = used.size;
    pruned = ts.visitEachChild(source, visit, undefined);
  }
  // The function's class or object need not be exported.
  const owners = source.statements.filter((each) => fn !== null && isInside(fn, each)).flatMap(declaredNames);
  const text = `${ts.createPrinter().printFile(pruned)}\nObject.assign(module.exports, { ${owners.join()} });`;
  return { text, computed };
}

function isUse(node: ts.Identifier): boolean {
  return isReference(node) || ts.isPropertyAccessExpression(node.parent) || ts.isBindingElement(node.parent);
}

/** Returns the names whose use keeps a statement or member, or null if it stays with its parent. */
function findNames(node: ts.Node, fn: ts.Node | null): readonly string[] | null {
  const { parent } = node;
  if (ts.isExportSpecifier(node)) return fn === null ? [node.name.text] : [];
  if (ts.isBindingElement(node) && ts.isObjectBindingPattern(parent) && isRequire(parent.parent.initializer ?? node))
    return bindingNames(node.name);
  if (ts.isSourceFile(parent)) return findStatementNames(node as ts.Statement);
  if (ts.isClassElement(node) && ts.isClassDeclaration(parent)) {
    const isStatic = (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Static) !== 0;
    if (ts.isClassStaticBlockDeclaration(node)) return null;
    const isOfInstance = ts.isConstructorDeclaration(node) || (ts.isPropertyDeclaration(node) && !isStatic);
    return [isOfInstance ? `new ${parent.name?.text ?? ''}` : (node.name?.getText() ?? '')];
  }
  if (!ts.isObjectLiteralExpression(parent) || ts.isSpreadAssignment(node)) return null;
  // Other objects are data, which may be read by a computed key.
  const isApi =
    parent === fn?.parent || parent === fn?.parent.parent || /^module\.exports\s*=/.test(parent.parent.getText());
  return isApi ? [(node as ts.ObjectLiteralElement).name?.getText() ?? ''] : null;
}

function findStatementNames(node: ts.Statement): readonly string[] | null {
  if (ts.isImportDeclaration(node)) return node.importClause === undefined ? [] : null;
  if (ts.isExportDeclaration(node)) return node.exportClause === undefined ? ['*'] : null;
  if (ts.isEnumDeclaration(node)) return [node.name.text];
  const text = node.getText();
  if (!ts.isExpressionStatement(node))
    return [...declaredNames(node), ...(/^export default\b/.test(text) ? ['default'] : [])];
  const [, exported, first = ''] = /^(?:module\.)?exports\.([\w$]+)|^(module\.exports|[\w$]+)/.exec(text) ?? [];
  if (exported !== undefined || first === 'module.exports') return [exported ?? first];
  // `options.set(…)` may change what the function reads, and `start()` is taken not to.
  const isMember = text.startsWith(`${first}.`) || text.startsWith(`${first}[`);
  return isMember && moduleNames(node.getSourceFile()).has(first) ? [first] : [];
}

function needsModule(node: ts.Node): boolean {
  // No call shows what these do.
  if (ts.isAccessor(node) || ts.isClassStaticBlockDeclaration(node)) return true;
  if (isFunctionNode(node) || enclosingFunction(node) !== null) return false;
  if (ts.isVariableDeclaration(node)) return assignedNames(node.getSourceFile()).has(node.name.getText());
  if (ts.isAwaitExpression(node) || ts.isTaggedTemplateExpression(node)) return true;
  const isInvocation = ts.isCallExpression(node) || ts.isNewExpression(node);
  return isInvocation && !pureAtLoad.test(node.expression.getText()) && !isRequire(node);
}

function labelOf(node: ts.Node): string {
  const named = ts.findAncestor(node, (each) => ts.isVariableDeclaration(each) || ts.isClassElement(each));
  return (
    (named as ts.NamedDeclaration | undefined)?.name?.getText() ??
    node
      .getText()
      .replace(/[({][^]*/, '')
      .trim()
  );
}
