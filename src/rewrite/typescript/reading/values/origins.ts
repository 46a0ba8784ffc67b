/**
 * Resolves an expression to the places in the source that its value may come from, across files and regardless of the
 * call stack. It has three depths:
 *
 *     const pool = new Pool(config);
 *     const db = pool;
 *
 * - `valuesOf(db)` takes one step, and gives `pool`.
 * - `endsOf(db)` goes on until nothing resolves further, and gives `new Pool(config)`. These results are called ends.
 * - `originOf(db)` collects all that the value depends on, and so also has `config` and its definition.
 */
import { isPoolCall } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, isInside, unwrap, walk } from '../../../../editing/ast.js';
import { assignedTo } from '../../../../editing/outline.js';
import { isRequire } from '../../../../editing/requires.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import { oncePerView, type Code } from '../code/code.js';
import { fileOf } from '../code/steps.js';
import { importOf } from './client-source.js';
import { resolveTopLevel } from './top-level.js';

const MAX_DEPTH = 8;
const MAX_VALUES = 300;

/**
 * Returns the expressions, functions and classes directly assigned to a name or a property. Unlike `follow` in
 * constants.ts, it also takes variables that are assigned later, fields and CommonJS exports. It returns nothing for a
 * parameter.
 */
export function valuesOf(code: Code, node: ts.Node, depth = 0): readonly ts.Node[] {
  if (depth > MAX_DEPTH) return [];
  if (ts.isIdentifier(node)) return valuesOfName(code, node.text, node, depth);
  if (!ts.isPropertyAccessExpression(node)) return [];
  const object = unwrap(node.expression);
  if (object.kind === ts.SyntaxKind.ThisKeyword) return valuesOfField(node);
  const imported = ts.isIdentifier(object) ? importOf(code, object.getSourceFile(), object.text) : null;
  if (imported !== null && 'file' in imported && imported.exported === '*')
    return exportsOf(code, imported.file, node.name.text, depth + 1);
  return propertiesOf(code, object, node.name.text, depth + 1);
}

/** Returns the values of a property in the object literals that a node stands for. */
export function propertiesOf(code: Code, object: ts.Node, name: string, depth = 0): readonly ts.Node[] {
  return knownValues(code, object).getOrInsertComputed(`${depth}.${name}`, () =>
    dedupeIfLong(findProperties(code, object, name, depth)),
  );
}

function findProperties(code: Code, object: ts.Node, name: string, depth: number): readonly ts.Node[] {
  return endsOf(code, object, depth)
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => [...properties])
    .flatMap((each): readonly ts.Node[] => {
      if (ts.isSpreadAssignment(each)) return propertiesOf(code, each.expression, name, depth + 1);
      if (keyOf(each) !== name) return [];
      if (ts.isPropertyAssignment(each)) return [each.initializer];
      if (ts.isShorthandPropertyAssignment(each)) return [each.name];
      return [each];
    });
}

/** Applies `valuesOf` until nothing resolves further. A node that does not resolve at all is its own end. */
export function endsOf(code: Code, start: ts.Node, depth = 0): readonly ts.Node[] {
  if (depth > MAX_DEPTH) return [];
  return knownValues(code, start).getOrInsertComputed(depth, () => {
    const node = bare(start);
    const values = valuesOf(code, node, depth);
    return values.length === 0 ? [node] : dedupeIfLong(values.flatMap((each) => endsOf(code, each, depth + 1)));
  });
}

/** Per node, the cached results of `endsOf` (keyed by depth) and of `propertiesOf` (keyed by `depth.name`). */
const knownValues = oncePerView((_code, _node: ts.Node) => new Map<number | string, readonly ts.Node[]>());

/** Deduplicates a long list. Repeated lines like `filter = { ...filter, id }` multiply the paths to one value. */
function dedupeIfLong(values: readonly ts.Node[]): readonly ts.Node[] {
  return values.length > MAX_VALUES ? [...new Set(values)] : values;
}

/**
 * Returns an expression without its casts, parentheses, `await` and `joinPool(…)`, a generated wrapper that returns its
 * argument.
 */
export function bare(node: ts.Node): ts.Node {
  const inner = ts.isExpression(node) ? unwrap(node) : node;
  const [joined] = ts.isCallExpression(inner) && isPoolCall(inner.expression.getText()) ? inner.arguments : [];
  if (joined !== undefined) return bare(joined);
  return ts.isAwaitExpression(inner) ? bare(inner.expression) : inner;
}

/** Returns the name of a property without quotes, or '' for a spread. */
export function keyOf({ name }: ts.ObjectLiteralElementLike): string {
  return name?.getText().replace(/['"]/g, '') ?? '';
}

/** All nodes that a value transitively depends on (its backward slice). */
export interface Origin {
  readonly nodes: { has(node: ts.Node): boolean; some(test: (node: ts.Node) => boolean): boolean };
  /** False if it also depends on a parameter, or on a field that is injected. */
  readonly isComplete: boolean;
}

/** Returns the backward slice of an expression. It includes the bodies of the project's functions that it calls. */
export const originOf = oncePerView((code, start: ts.Node): Origin => {
  const parts: ReadonlySet<ts.Node>[] = [];
  const nodes: Origin['nodes'] = {
    has: (node) => parts.some((part) => part.has(node)),
    some: (test) => parts.some((part) => [...part].some(test)),
  };
  const values = new Set([start]);
  let isComplete = true;
  for (const value of values) {
    if (values.size > MAX_VALUES) return { nodes, isComplete: false };
    const part = readDirectDependencies(code, value);
    parts.push(part.nodes);
    for (const each of part.values) values.add(each);
    isComplete &&= part.isComplete;
  }
  return { nodes, isComplete };
});

/**
 * Returns one expression's nodes, and the values that its names refer to. Memoized, as most origins share large parts,
 * such as a model's class.
 */
const readDirectDependencies = oncePerView((code, value: ts.Node) => {
  const nodes = new Set<ts.Node>();
  const values = new Set<ts.Node>();
  let isComplete = true;
  const visit = (node: ts.Node): boolean => {
    if (ts.isTypeNode(node) && !ts.isExpressionWithTypeArguments(node)) return false;
    nodes.add(node);
    if (ts.isIdentifier(node) && !isReference(node)) return false;
    const found = [...valuesOf(code, node), ...(ts.isCallExpression(node) ? calleeFunctions(code, node) : [])];
    for (const each of found) values.add(each);
    const isVariable =
      ts.isIdentifier(node) &&
      findVariable(node, node.text) !== null &&
      importOf(code, node.getSourceFile(), node.text) === null;
    const mayBePassedIn = isVariable || node.kind === ts.SyntaxKind.ThisKeyword;
    if (found.length === 0 && mayBePassedIn) isComplete = false;
    // True visits the children. A resolved `config.url` depends on that property alone, not on all of `config`.
    return found.length === 0 || !ts.isPropertyAccessExpression(node);
  };
  if (visit(value)) walk(value, visit);
  return { nodes, values, isComplete };
});

/** Returns the functions of the project that a call runs, except the generated ones. */
export const calleeFunctions = oncePerView((code: Code, node: ts.Node): readonly ts.Node[] => {
  const callee = ts.isCallExpression(node) ? code.resolved(node)?.callee : undefined;
  const functions = callee?.kind === 'project' ? callee.functions : [];
  return functions.filter(({ file }) => !code.isGenerated(file)).flatMap(({ span }) => code.functionAt(span) ?? []);
});

/**
 * Returns the package and the export that a callee names: `amqp.connect`, or `Queue` under any local name. The name is
 * 'default' for the package itself. Null if the callee does not come from a package.
 */
export const packageExportOf = oncePerView(
  (code: Code, callee: ts.Expression): { readonly module: string; readonly name: string } | null => {
    const node = unwrap(callee);
    const [joined] = ts.isCallExpression(node) && isPoolCall(node.expression.getText()) ? node.arguments : [];
    if (joined !== undefined) return packageExportOf(code, joined);
    if (ts.isPropertyAccessExpression(node)) {
      const object = packageExportOf(code, node.expression);
      if (object === null) return null;
      return { module: object.module, name: node.name.text };
    }
    if (isRequire(node)) return { module: node.arguments[0]?.getText().slice(1, -1) ?? '', name: 'default' };
    if (ts.isConditionalExpression(node)) return findPackageOfBranches(code, node);
    if (!ts.isIdentifier(node)) return null;
    const imported = importOf(code, node.getSourceFile(), node.text);
    if (imported !== null && 'package' in imported)
      return { module: imported.package, name: (imported.exported ?? imported.name).replace('*', 'default') };
    const declaration = findVariable(node, node.text);
    if (declaration !== null && ts.isBindingElement(declaration) && ts.isObjectBindingPattern(declaration.parent)) {
      // An ES module takes a CommonJS package apart: `const { Pool } = pg`.
      const whole = declaration.parent.parent.initializer;
      const from = whole === undefined ? null : findWholePackage(code, whole);
      if (from !== null) return { module: from, name: declaration.propertyName?.getText() ?? node.text };
    }
    const alias = declaration !== null && ts.isVariableDeclaration(declaration) ? declaration.initializer : undefined;
    if (alias !== undefined && alias.end < node.pos) return packageExportOf(code, alias);
    return null;
  },
);

/** Returns the package that an expression stands for as a whole, or null. */
function findWholePackage(code: Code, node: ts.Expression): string | null {
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  const isEarlier = declaration === null || declaration.end <= node.pos;
  const found = ts.isIdentifier(node) && isEarlier ? packageExportOf(code, node) : null;
  return found?.name === 'default' ? found.module : null;
}

/** Reads `isBundled ? load('pg') : require('pg')`, whose branches name the same package. */
function findPackageOfBranches(code: Code, node: ts.ConditionalExpression): ReturnType<typeof packageExportOf> {
  const calls = [node.whenTrue, node.whenFalse].map(unwrap).filter(ts.isCallExpression);
  const [one, other] = calls.map((call) => call.arguments[0]?.getText());
  const required = calls.find(isRequire);
  return required !== undefined && one === other ? packageExportOf(code, required) : null;
}

/** Resolves a name as seen from the node `at`: to a function or class, an import, or the values of a variable. */
function valuesOfName(code: Code, name: string, at: ts.Node, depth: number): readonly ts.Node[] {
  const source = at.getSourceFile();
  const declaration = findVariable(at, name);
  const inner = findInnerFunction(at, name);
  if (inner !== undefined && (declaration === null || !isInside(declaration, inner.parent))) return [inner];
  const isLocal = declaration !== null && ts.findAncestor(declaration, isFunctionNode) !== undefined;
  const imported = isLocal ? null : importOf(code, source, name);
  if (imported !== null && 'package' in imported) {
    const file = code.hasLibraries ? code.project.resolve(imported.package, fileOf(source)) : null;
    if (file === null || code.isGenerated(file)) return [];
    return exportsOf(code, file, imported.exported ?? name, depth + 1);
  }
  if (imported !== null && imported.file !== fileOf(source))
    return code.isGenerated(imported.file) ? [] : exportsOf(code, imported.file, imported.exported ?? name, depth + 1);
  if (declaration === null)
    return source.statements.filter(
      (each) => (ts.isFunctionDeclaration(each) || ts.isClassDeclaration(each)) && each.name?.text === name,
    );
  if (ts.isParameter(declaration)) return [];
  if (ts.isBindingElement(declaration)) {
    const owner = declaration.parent.parent;
    const object = ts.isVariableDeclaration(owner) ? owner.initializer : undefined;
    if (object === undefined) return [];
    return propertiesOf(code, object, declaration.propertyName?.getText() ?? name, depth + 1);
  }
  const isConstant = (declaration.parent.flags & ts.NodeFlags.Const) !== 0;
  const candidates = isConstant ? [] : assignedTo(source, name);
  const assigned = candidates.filter((each) => findVariable(each, name) === declaration);
  return [declaration.initializer ?? [], assigned].flat().filter(isNotNullish);
}

/** Returns the function of a name that a block around a node declares. */
function findInnerFunction(at: ts.Node, name: string): ts.Statement | undefined {
  const isNamed = (each: ts.Statement): boolean => ts.isFunctionDeclaration(each) && each.name?.text === name;
  const block = ts.findAncestor(at, (node): node is ts.Block => ts.isBlock(node) && node.statements.some(isNamed));
  return block?.statements.findLast(isNamed);
}

function valuesOfField(field: ts.PropertyAccessExpression): readonly ts.Node[] {
  const owner = ts.findAncestor(field, ts.isClassLike);
  if (owner === undefined) return [];
  const declared = owner.members
    .filter(({ name }) => name?.getText() === field.name.text)
    .flatMap((member): ts.Node | readonly ts.Node[] =>
      ts.isPropertyDeclaration(member) ? (member.initializer ?? []) : member,
    );
  return [...declared, ...assignedTo(owner, `this.${field.name.text}`)].filter(isNotNullish);
}

/**
 * Returns the values of a file's export, in ES or CommonJS syntax. 'default' and '*' stand for the default export or
 * `module.exports`.
 */
function exportsOf(code: Code, file: string, name: string, depth: number): readonly ts.Node[] {
  if (depth > MAX_DEPTH) return [];
  const source = code.project.source(file);
  if (source === null) return [];
  const whole = assignedTo(source, 'module.exports');
  if (name === 'default' || name === '*') {
    const isDefault = (each: ts.Statement): boolean => /^export default (?:class|function|async) /.test(each.getText());
    return [
      ...source.statements.filter(ts.isExportAssignment).map(({ expression }) => expression),
      ...source.statements.filter(isDefault),
      ...whole,
    ];
  }
  const commonJs = [
    ...assignedTo(source, `exports.${name}`),
    ...assignedTo(source, `module.exports.${name}`),
    ...whole.flatMap((each) => propertiesOf(code, each, name, depth + 1)),
  ];
  if (commonJs.length > 0) return commonJs;
  return valuesOfName(code, name, resolveTopLevel(code, file, name, 1) ?? source, depth + 1);
}

function isNotNullish(node: ts.Node): boolean {
  return node.kind !== ts.SyntaxKind.NullKeyword && !(ts.isIdentifier(node) && node.text === 'undefined');
}
