/**
 * Evaluates an expression, such as the topic of a publish, to all strings that it can be. A route has to list the
 * destinations of its event, and the source often computes them:
 *
 *     const topic = isPaid ? 'orders.paid' : `orders.${state}`;   // 'orders.paid' and 'orders.*'
 *
 * constants.ts resolves an expression to one value. This file adds branches, concatenation, `let` variables and more
 * ways to define a constant.
 */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isAssignment, unwrap } from '../../../../editing/ast.js';
import { assignedTo } from '../../../../editing/outline.js';
import { findDeclaration } from '../../../../editing/reachable.js';
import { requiredModule } from '../../../../editing/requires.js';
import { findVariable, referencedNames } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { importOf } from './client-source.js';
import { follow, propertyOf, toPattern, type Bound } from './constants.js';
import { resolveTopLevel } from './top-level.js';

const MAX_DEPTH = 8;
const MAX_ALTERNATIVES = 12;

/**
 * Returns each string that an expression can be, with `*` for unknown parts: `(paid ? 'a.' : 'b.') + id` gives `a.*`
 * and `b.*`.
 */
export function toPatterns(code: Code, bound: Bound | null, depth = 0): readonly string[] {
  if (bound === null || depth > MAX_DEPTH) return ['*'];
  // Memoized, because repeated `topic = topic + suffix` would otherwise take exponential time.
  return knownPatterns(code)(bound.node, bound.frame).getOrInsertComputed(depth, () =>
    findPatterns(code, bound, depth),
  );
}

const knownPatterns = oncePerObject((_: Code) =>
  oncePerPair((_node: ts.Node, _frame: Bound['frame']) => new Map<number, readonly string[]>()),
);

function findPatterns(code: Code, bound: Bound, depth: number): readonly string[] {
  const { node, frame } = followFurther(code, bound);
  const patternsOf = (part: ts.Expression): readonly string[] => toPatterns(code, { node: part, frame }, depth + 1);
  const concat = (parts: readonly (readonly string[])[]): readonly string[] =>
    parts.reduce((heads, tails) => dedupeOrWiden(heads.flatMap((head) => tails.map((tail) => head + tail))), ['']);
  if (ts.isConditionalExpression(node))
    return dedupeOrWiden([...patternsOf(node.whenTrue), ...patternsOf(node.whenFalse)]);
  if (ts.isTemplateExpression(node))
    return concat([
      [node.head.text],
      ...node.templateSpans.flatMap((each) => [patternsOf(each.expression), [each.literal.text]]),
    ]);
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken)
    return concat([patternsOf(node.left), patternsOf(node.right)]);
  const values = ts.isIdentifier(node) ? assignedValues(node) : [];
  if (values.length > 0) return dedupeOrWiden(values.flatMap(patternsOf));
  return [readClassName(code, { node, frame }) ?? toPattern(code, { node, frame })];
}

/** Evaluates `OrderPlaced.name`, and `event.constructor.name` of a `new OrderPlaced()`. Null for anything else. */
function readClassName(code: Code, { node, frame }: Bound): string | null {
  if (!ts.isPropertyAccessExpression(node) || node.name.text !== 'name') return null;
  let owner = follow(code, { node: node.expression, frame }).node;
  if (ts.isPropertyAccessExpression(owner) && owner.name.text === 'constructor') {
    const instance = follow(code, { node: owner.expression, frame }).node;
    if (ts.isNewExpression(instance)) owner = instance.expression;
  }
  if (!ts.isIdentifier(owner) || findVariable(owner, owner.text) !== null) return null;
  const declared = findDeclaration(code.project, owner.getSourceFile().fileName, owner.text)?.node;
  if (declared === undefined || !ts.isClassDeclaration(declared)) return null;
  const isOverridden = declared.members.some(
    (member) =>
      member.name?.getText() === 'name' && (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Static) !== 0,
  );
  return isOverridden ? null : (declared.name?.text ?? null);
}

/** Deduplicates patterns. Returns just `*` if one of them is `*`, or if there are too many. */
function dedupeOrWiden(patterns: readonly string[]): readonly string[] {
  const all = [...new Set(patterns.map((each) => each.replace(/\*+/g, '*')))];
  return all.includes('*') || all.length > MAX_ALTERNATIVES ? ['*'] : all;
}

/** Returns every value assigned to a local `let` variable, or none if any assignment is not a plain `name = value`. */
function assignedValues(name: ts.Identifier): readonly ts.Expression[] {
  const declaration = findVariable(name, name.text);
  const fn = declaration === null ? null : enclosingFunction(declaration);
  if (declaration === null || fn === null || !ts.isVariableDeclaration(declaration)) return [];
  if (!ts.isVariableStatement(declaration.parent.parent)) return [];
  if ((declaration.parent.flags & ts.NodeFlags.Let) === 0) return [];
  const values = declaration.initializer === undefined ? [] : [declaration.initializer];
  const irregularAssignment = findIn(fn, (node) => {
    if (ts.isForOfStatement(node) || ts.isForInStatement(node)) return node.initializer.getText() === name.text;
    if (!ts.isBinaryExpression(node) || !isAssignment(node) || !referencedNames(node.left).has(name.text)) return false;
    values.push(node.right);
    return !ts.isIdentifier(node.left) || node.operatorToken.kind !== ts.SyntaxKind.EqualsToken;
  });
  if (irregularAssignment !== undefined) return [];
  return values;
}

/**
 * Resolves an expression to its definition like `follow`, and also through CommonJS, namespaces, destructuring,
 * `freeze` and class constants.
 */
export function followFurther(code: Code, bound: Bound, depth = 0): Bound {
  const value = follow(code, bound);
  const next = depth > MAX_DEPTH ? null : followOneStep(code, value, depth + 1);
  return next === null ? value : followFurther(code, next, depth + 1);
}

/** Returns the value of a property of an object, or of an export of a module. Null if it has no single known value. */
export function fieldOf(code: Code, object: Bound, name: string, depth = 0): Bound | null {
  const value = followFurther(code, object, depth);
  const source = findImportedFile(code, value.node);
  if (source === null) return propertyOf(code, value, name);
  const [assigned, second] = exportsIn(source, name);
  if (assigned !== undefined) {
    const isFixed = second === undefined && isTopLevelAssignment(assigned);
    return isFixed ? { node: assigned, frame: null } : null;
  }
  const whole = wholeExportOf(source);
  if (whole !== null) return depth > MAX_DEPTH ? null : fieldOf(code, whole, name, depth + 1);
  const declaration = resolveTopLevel(code, source.fileName, name, 1);
  if (declaration === null) return null;
  if (!ts.isIdentifier(declaration.name)) return null;
  return { node: declaration.name, frame: null };
}

/**
 * Resolves one `Object.freeze(…)`, property access or destructured `const`. Returns null if the node is none of these,
 * or its value is unknown.
 */
function followOneStep(code: Code, { node, frame }: Bound, depth: number): Bound | null {
  if (ts.isCallExpression(node) && node.expression.getText() === 'Object.freeze')
    return node.arguments[0] === undefined ? null : { node: node.arguments[0], frame };
  if (ts.isPropertyAccessExpression(node))
    return classConstantOf(node) ?? fieldOf(code, { node: node.expression, frame }, node.name.text, depth);
  if (!ts.isIdentifier(node)) return null;
  const element = findVariable(node, node.text);
  if (element === null || !ts.isBindingElement(element) || !ts.isObjectBindingPattern(element.parent)) return null;
  const owner = element.parent.parent;
  const isConstant = ts.isVariableDeclaration(owner) && (owner.parent.flags & ts.NodeFlags.Const) !== 0;
  if (!isConstant || owner.initializer === undefined || element.dotDotDotToken || element.initializer) return null;
  return fieldOf(code, { node: owner.initializer, frame }, (element.propertyName ?? element.name).getText(), depth);
}

/**
 * Resolves a `private readonly` field read on `this`, or a `static readonly` one read on the class. No subclass can
 * override these.
 */
function classConstantOf(node: ts.PropertyAccessExpression): Bound | null {
  const owner = ts.findAncestor(node, ts.isClassLike);
  const member = owner?.members.filter(ts.isPropertyDeclaration).find(({ name }) => name.getText() === node.name.text);
  if (owner === undefined || member?.initializer === undefined) return null;
  const object = node.expression.getText();
  const { Private, Static, Readonly } = ts.ModifierFlags;
  const needed = Readonly | (object === 'this' ? Private : Static);
  const isFixed =
    (object === 'this' || object === owner.name?.text) &&
    (ts.getCombinedModifierFlags(member) & needed) === needed &&
    ts.getDecorators(member) === undefined &&
    assignmentsIn(owner, [node.getText()]).length === 0;
  if (!isFixed) return null;
  return { node: member.initializer, frame: null };
}

/**
 * Returns the project file behind `require('./topics')`, or behind the `topics` of `import * as topics`. Otherwise
 * null.
 */
function findImportedFile(code: Code, node: ts.Expression): ts.SourceFile | null {
  const source = node.getSourceFile();
  if (ts.isIdentifier(node)) {
    const imported = findVariable(node, node.text) === null ? importOf(code, source, node.text) : null;
    if (imported !== null && 'file' in imported && imported.exported === '*') return code.project.source(imported.file);
    return null;
  }
  const specifier = requiredModule(node);
  const file = specifier === null ? null : code.project.resolve(specifier, source.fileName);
  if (file === null) return null;
  return code.project.source(file);
}

/** Returns the values assigned to `exports.<name>`, then any assigned to `module.exports`, which may replace them. */
function exportsIn(source: ts.SourceFile, name: string): readonly ts.Expression[] {
  const named = assignmentsIn(source, [`exports.${name}`, `module.exports.${name}`]);
  if (named.length === 0) return [];
  return [...named, ...assignmentsIn(source, ['module.exports'])];
}

/** Returns the value of a file's only `module.exports = …`, if that is a top-level statement. */
function wholeExportOf(source: ts.SourceFile): Bound | null {
  const [only, second] = assignmentsIn(source, ['module.exports']);
  if (only === undefined || second !== undefined) return null;
  if (!isTopLevelAssignment(only)) return null;
  return { node: unwrap(only), frame: null };
}

/** True for the `value` of a statement `target = value` at the top level of its file. */
function isTopLevelAssignment(value: ts.Expression): boolean {
  return ts.isSourceFile(value.parent.parent.parent) && isPlainAssignment(value.parent);
}

function isPlainAssignment(node: ts.Node): boolean {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken;
}

function assignmentsIn(root: ts.Node, targets: readonly string[]): readonly ts.Expression[] {
  return targets.flatMap((target) => assignedTo(root, target));
}
