/**
 * Estimates how many connection pools a service creates. A transaction covers only the queries of one pool, so with
 * several the user has to confirm that a handler uses the right one.
 *
 * Creation sites are found by the ORM's text pattern (`OrmFacts.pool`). A site in a factory or a constructor can run
 * several times, which `countRuns` and `countInstances` estimate. The counts only tell one from several, and are not
 * exact.
 */
import type { OrmFacts } from '../../../../adapters/orm-facts.js';
import { ts } from '../../../../core/typescript.js';
import {
  baseOf,
  enclosingFunction,
  findIn,
  isAssignment,
  isInside,
  nodeAt,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { oncePerView, type Code } from '../code/code.js';
import {
  findInSources,
  isImported,
  isInSources,
  isLoadedAtRunTime,
  oncePerService,
  sourcesOf,
} from '../code/sources.js';
import { fileOf } from '../code/steps.js';
import { importOf } from '../values/client-source.js';
import { endsOf } from '../values/origins.js';

const MAX_DEPTH = 4;

function isInCommentLine(text: string, offset: number): boolean {
  return /^\s*(?:\/\/|(?!.*\*\/)\/?\*)/.test(text.slice(text.lastIndexOf('\n', offset) + 1, offset));
}

/** Returns the file of each connection pool that a service makes. A place that runs more than once is listed twice. */
export const findPools = oncePerService((code, orm: OrmFacts): readonly string[] => {
  const isDuplicate = toDuplicatePoolTest(code);
  const matched = sourcesOf(code)
    .flatMap(({ file, text }) =>
      offsetsIn(text, orm)
        .filter((start) => !isInCommentLine(text, start))
        .map((start) => ({ file, start })),
    )
    .filter(({ file }) => isLoadedAtRunTime(code, file))
    .flatMap(({ file, start }) => {
      const source = code.project.source(file);
      if (source === null) return [file];
      const node = nodeAt(source, start);
      if (isDuplicate(node) || isRedundantDataSource(code, node)) return [];
      return orm.clientClass === undefined && countRuns(code, node) > 1 ? [file, file] : [file];
    });
  const constructed = orm.clientClass === undefined ? [] : findClients(code, orm.clientClass);
  return constructed.length > matched.length ? constructed : matched;
});

/**
 * Returns a stateful test: true for a pool whose source text it has already seen in another entry file (one that
 * nothing imports), as with a server and its worker. The two pools are in different processes, and without a variable
 * in their options they name one database.
 */
export function toDuplicatePoolTest(code: Code): (node: ts.Node) => boolean {
  const firstFiles = new Map<string, string>();
  return (node) => {
    const creation = ts.findAncestor(node, ts.isCallOrNewExpression);
    if (creation === undefined) return false;
    if (creation.arguments?.some(readsVariable) === true) return false;
    if (isImported(code, fileOf(creation))) return false;
    const first = firstFiles.get(creation.getText()) ?? fileOf(creation);
    firstFiles.set(creation.getText(), first);
    return first !== fileOf(creation);
  };
}

/**
 * True for a `new DataSource` that adds no pool to that of `TypeOrmModule.forRoot`. It is either inside that call, or
 * the only other one and never initialized, as one for migrations is.
 */
export function isRedundantDataSource(code: Code, node: ts.Node): boolean {
  const isModule = (each: ts.Node): boolean =>
    ts.isCallExpression(each) && each.expression.getText().startsWith('TypeOrmModule.forRoot');
  const countOutside = (callee: RegExp): number =>
    findInSources(code, callee, ts.isCallOrNewExpression).filter(
      (each) =>
        new RegExp(`${callee.source}$`).test(each.expression.getText()) &&
        ts.findAncestor(each, isModule) === undefined,
    ).length;
  if (!node.getText().startsWith('new DataSource(')) return false;
  if (ts.findAncestor(node, isModule) !== undefined) return true;
  const hasModule = isInSources(code, 'TypeOrmModule.forRoot');
  return hasModule && countOutside(/(?<![.\w])DataSource\b/) === 1 && countOutside(/\.initialize\b/) === 0;
}

/** True if an expression uses `this` or any variable but `process`. */
function readsVariable(node: ts.Node): boolean {
  if (ts.isIdentifier(node)) return node.text !== 'process';
  if (ts.isPropertyAssignment(node)) return readsVariable(node.initializer);
  if (ts.isPropertyAccessExpression(node)) return readsVariable(node.expression);
  if (ts.isNewExpression(node)) return node.arguments?.some(readsVariable) === true;
  return node.kind === ts.SyntaxKind.ThisKeyword || node.forEachChild(readsVariable) === true;
}

/** Returns the offsets at which a file's text creates a pool. Alternatives count once. */
function offsetsIn(text: string, { pool }: OrmFacts): readonly number[] {
  // The branches of an `if` may assign one variable.
  const targetAt = (index: number): string =>
    /^\s*([\w.$]+) = $/.exec(text.slice(text.lastIndexOf('\n', index) + 1, index))?.[1] ?? String(index);
  const found = [...new Map([...text.matchAll(pool)].map(({ index }) => [targetAt(index), index])).values()];
  // A dynamic module of Nest makes its pool either in `forRoot` or in `forRootAsync`.
  const hasBoth = /static forRoot\(/.test(text) && /static forRootAsync\(/.test(text);
  return hasBoth && found.length === 2 ? found.slice(1) : found;
}

/**
 * Like `findPools`, for an ORM with one pool per object of `className` (`PrismaClient`) or of a subclass. Returns a
 * file for each object.
 */
export function findClients(code: Code, className: string): readonly string[] {
  const importedFrom = (node: ts.Expression): string | null => {
    const [base = '', ...path] = node.getText().split('.');
    const imported = importOf(code, node.getSourceFile(), base);
    // A generated client is often not in the repository, so its import does not resolve.
    const aliases = [
      ...node.getSourceFile().text.matchAll(new RegExp(`\\b${className}\\s*(?:as\\s|:)\\s*([\\w$]+)`, 'g')),
    ];
    const isAlias = path.length === 0 && aliases.some(([, alias]) => alias === base);
    if (!isAlias && (path.at(-1) ?? base) !== className) return null;
    if (imported === null) return `${fileOf(node)} ${base}`;
    return 'file' in imported ? imported.file : imported.package;
  };
  // Creation sites that yield the same client get the same key, and so count once.
  const places = new Map<unknown, readonly string[]>();
  const isDuplicate = toDuplicatePoolTest(code);
  const mayCreateClient = (node: ts.Node): node is ts.NewExpression | ts.ClassLikeDeclaration =>
    ts.isNewExpression(node) || ts.isClassLike(node);
  for (const node of findInSources(code, new RegExp(className), mayCreateClient)) {
    const base = ts.isNewExpression(node) ? node.expression : baseOf(node);
    if (base === undefined) continue;
    const from = importedFrom(base);
    if (from === null || isDuplicate(node)) continue;
    const file = fileOf(node);
    // Without arguments, the clients of one schema have one address and share a transaction, so they count once.
    if (ts.isNewExpression(node) && (node.arguments ?? []).length === 0) places.set(from, [file]);
    else {
      const count = ts.isNewExpression(node) ? countRuns(code, node) : countInstances(code, node, 0);
      const { parent } = node;
      const isAssigned = ts.isBinaryExpression(parent) && isAssignment(parent);
      const target = isAssigned ? `${file} ${parent.left.getText()}` : node;
      places.set(target, count > 1 ? [file, file] : [file]);
    }
  }
  return [...places.values()].flat();
}

/** Estimates how many times a node runs, at least 1. A loop counts as 2. */
export function countRuns(code: Code, node: ts.Node, depth = 0): number {
  if (depth > MAX_DEPTH) return 1;
  const fn = enclosingFunction(node);
  const owner = ts.findAncestor(node, ts.isClassLike);
  if (runsPerElement(node)) return 2;
  if (owner !== undefined && isOfSingleton(node, owner)) return 1;
  if (owner !== undefined && (fn === null || ts.isConstructorDeclaration(fn)))
    return countInstances(code, owner, depth + 1);
  if (fn === null) return 1;
  const cachedIn = findOuterAssignment(fn);
  if (cachedIn !== null) {
    const isPerInstance = owner !== undefined && cachedIn.startsWith('this.');
    return isPerInstance ? countInstances(code, owner, depth + 1) : 1;
  }
  const callers = code.callersOf(fn).filter((call) => sourcesOf(code).some(({ file }) => file === fileOf(call)));
  // Two callers are enough to tell one run from several.
  return Math.max(1, sum(callers.slice(0, 2).map((call) => countRuns(code, call, depth + 1))));
}

/** True if the node is guarded by `if (!Class.instance)`. */
function isOfSingleton(node: ts.Node, { name }: ts.ClassLikeDeclaration): boolean {
  const guard = ts.findAncestor(node, ts.isIfStatement);
  const [, field, owner] = /^!((\w+)\.\w+)$/.exec(guard?.expression.getText() ?? '') ?? [];
  return (
    field !== undefined &&
    owner === name?.text &&
    isInside(node, guard?.thenStatement) &&
    guard?.getText().includes(`${field} =`) === true
  );
}

/** Whether a node runs for each element of a list. A `while` or a counting loop around a connection is a retry. */
export function runsPerElement(node: ts.Node): boolean {
  const fn = enclosingFunction(node);
  const loop = ts.findAncestor(node, (each) => ts.isForOfStatement(each) || ts.isForInStatement(each));
  if (loop !== undefined && (fn === null || isInside(loop, fn))) return true;
  return (
    fn !== null &&
    ts.isCallExpression(fn.parent) &&
    /\.(?:map|flatMap|forEach|reduce)$/.test(fn.parent.expression.getText())
  );
}

/** Returns the variable or field outside a function that it assigns, as the getter of a singleton does. */
function findOuterAssignment(fn: FunctionNode): string | null {
  const found = findIn(fn, (node) => {
    if (!ts.isBinaryExpression(node) || !isAssignment(node) || ts.isElementAccessExpression(node.left)) return false;
    const declaration = findVariable(node, node.left.getText().split('.')[0] ?? '');
    return declaration === null || !isInside(declaration, fn);
  });
  if (found === undefined || !ts.isBinaryExpression(found)) return null;
  return found.left.getText();
}

/**
 * Estimates the number of instances. A class that no code constructs counts as one, created by dependency injection.
 */
export function countInstances(code: Code, owner: ts.ClassLikeDeclaration, depth: number): number {
  if (depth > MAX_DEPTH) return 1;
  const subclasses = subclassesOf(code, owner).map((each) => countInstances(code, each, depth + 1));
  return Math.max(
    1,
    sum([...subclasses, ...constructionsOf(code, owner).map((each) => countRuns(code, each, depth + 1))]),
  );
}

/** Returns each `new` of a class in the service's sources. */
export const constructionsOf = oncePerView((code, owner: ts.ClassLikeDeclaration) =>
  findUsesOfClass(code, owner, ts.isNewExpression, ({ expression }) => expression),
);

const subclassesOf = oncePerView((code, owner: ts.ClassLikeDeclaration) =>
  findUsesOfClass(code, owner, ts.isClassLike, baseOf),
);

function findUsesOfClass<Use extends ts.Node>(
  code: Code,
  owner: ts.ClassLikeDeclaration,
  isUse: (node: ts.Node) => node is Use,
  classOf: (use: Use) => ts.Expression | undefined,
): readonly Use[] {
  const name = owner.name?.text.replaceAll('$', '\\$');
  if (name === undefined) return [];
  return findInSources(code, new RegExp(name), isUse).filter((use) => {
    const named = classOf(use);
    return named !== undefined && endsOf(code, named).includes(owner);
  });
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}
