/**
 * Follows the object of a query back to the name under which the service gets it, where no `new Pool()` or the like is
 * in sight. That name is its holder:
 *
 *     const database = openDatabase(url);   // a variable that a package's function fills
 *     exports.users = client.db('users');   // one that is set at start-up
 *     import { prisma } from '@acme/db';    // an import
 *     constructor(prisma: PrismaService)    // a parameter that Nest injects
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, findIn, isAssignment, nodesBelow } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { findInSources, oncePerService } from '../code/sources.js';
import { fileOf } from '../code/steps.js';
import { importOf } from '../values/client-source.js';
import { bare, calleeFunctions, packageExportOf, valuesOf } from '../values/origins.js';
import { findAssignmentTarget } from './pool-instances.js';

const MAX_DEPTH = 8;

export interface HandleSource {
  /** The name at its declaration or assignment. For an import, it is any use of the name. */
  readonly holder: ts.Node;
  readonly kind: 'assigned' | 'imported' | 'injected';
  /** The same for holders of one object, such as the imports of one export in several files. */
  readonly key: string;
  /** What leads from the holder to the object, such as `.getPool()`. */
  readonly path: string;
}

/** Returns where an expression's object comes from, or null. `madeBy` is its package, if the analysis knows that. */
export function findHandleSource(code: Code, root: ts.Node, madeBy: string | null): HandleSource | null {
  const traced = trace(code, root, '', 0);
  if (traced !== null || madeBy === null) return traced;
  // The object is passed around, and the package is called in one place only.
  const [only, other] = listResultsOf(code, madeBy);
  const path = /\.(?:pool|getPool\(\))$/.exec(root.getText())?.[0] ?? '';
  return only === undefined || other !== undefined ? null : { ...only, path };
}

function trace(code: Code, start: ts.Node, path: string, depth: number): HandleSource | null {
  const node = bare(start);
  const next = (inner: ts.Node, link = ''): HandleSource | null =>
    depth < MAX_DEPTH ? trace(code, inner, link + path, depth + 1) : null;
  const own = toNamedSource(code, node);
  if (own !== null) return { ...own, path };
  const values = valuesOf(code, node).filter(({ kind }) => kind !== ts.SyntaxKind.FalseKeyword);
  const [value] = values;
  if (value !== undefined) {
    if (values.length > 1) return null;
    const isMade = isPackageCall(code, value);
    const held = isMade || isSetAtStartUp(value) ? toAssignedSource(value) : null;
    return (isMade ? null : next(value)) ?? (held && { ...held, path });
  }
  if (ts.isPropertyAccessExpression(node)) return next(node.expression, `.${node.name.text}`);
  if (!ts.isCallExpression(node) || node.arguments.length > 0) return null;
  const [fn, other] = calleeFunctions(code, node);
  if (fn === undefined) return next(node.expression, '()');
  const [result, otherResult] = other === undefined ? listResults(fn) : [];
  return result === undefined || otherResult !== undefined ? null : next(result);
}

function listResults(fn: ts.Node): readonly ts.Node[] {
  if (ts.isArrowFunction(fn) && !ts.isBlock(fn.body)) return [fn.body];
  return nodesBelow(fn).flatMap((each) =>
    ts.isReturnStatement(each) && enclosingFunction(each) === fn ? (each.expression ?? []) : [],
  );
}

/** Reads an import from a package that is not in the project, and a parameter that Nest injects. */
function toNamedSource(code: Code, node: ts.Node): HandleSource | null {
  const isField = ts.isPropertyAccessExpression(node) && node.expression.kind === ts.SyntaxKind.ThisKeyword;
  if (!isField && !ts.isIdentifier(node)) return null;
  const variable = isField ? findInjected(node, node.name.text) : findVariable(node, node.getText());
  if (variable !== null && isInjected(variable)) {
    const key = [variable.type, ...decoratorsOf(variable)].map((each) => each?.getText()).join(' ');
    return { holder: variable.name, kind: 'injected', key, path: '' };
  }
  const isLocal = isField || (variable !== null && enclosingFunction(variable) !== null);
  const imported = isLocal ? null : importOf(code, node.getSourceFile(), node.getText());
  if (imported === null || !('package' in imported) || valuesOf(code, node).length > 0) return null;
  return { holder: node, kind: 'imported', key: `${imported.package} ${imported.exported ?? imported.name}`, path: '' };
}

function findInjected(at: ts.Node, name: string): ts.ParameterDeclaration | null {
  const parameters = ts.findAncestor(at, ts.isClassLike)?.members.find(ts.isConstructorDeclaration)?.parameters;
  return parameters?.find((each) => each.name.getText() === name && ts.getModifiers(each) !== undefined) ?? null;
}

function isInjected(node: ts.Node): node is ts.ParameterDeclaration {
  return (
    ts.isParameter(node) && ts.isConstructorDeclaration(node.parent) && decoratorsOf(node.parent.parent).length > 0
  );
}

function isPackageCall(code: Code, value: ts.Node): boolean {
  const call = bare(value);
  return ts.isCallOrNewExpression(call) && packageExportOf(code, call.expression) !== null;
}

/** True for a value that a function assigns to an export, or to a variable of its module. */
function isSetAtStartUp(value: ts.Node): boolean {
  const { parent } = value;
  if (!ts.isBinaryExpression(parent) || !isAssignment(parent) || enclosingFunction(parent) === null) return false;
  const name = parent.left.getText();
  const variable = ts.isIdentifier(parent.left) ? findVariable(parent, name) : null;
  return variable === null ? /^(?:module\.)?exports\./.test(name) : enclosingFunction(variable) === null;
}

/** Returns the variable or field that gets a value in a statement of its own. */
function toAssignedSource(value: ts.Node): HandleSource | null {
  const outer = ts.findAncestor(value, (each) => bare(each.parent) !== bare(value)) ?? value;
  const holder = findAssignmentTarget(outer);
  const statement = holder && (ts.isVariableDeclaration(holder.parent) ? holder.parent.parent : holder.parent).parent;
  const isAlone = statement !== null && (ts.isVariableStatement(statement) || ts.isExpressionStatement(statement));
  if (holder === null || !isAlone || !('statements' in statement.parent)) return null;
  if (!ts.isIdentifier(holder) && !ts.isPropertyAccessExpression(holder)) return null;
  return { holder, kind: 'assigned', key: `${fileOf(holder)} ${holder.getText()}`, path: '' };
}

/** Returns the variables that hold what a package's functions and classes make. */
const listResultsOf = oncePerService((code, module: string): readonly HandleSource[] =>
  findInSources(code, new RegExp(RegExp.escape(module)), ts.isCallOrNewExpression)
    .filter(
      (call) => packageExportOf(code, call.expression)?.module === module && !call.getText().startsWith('require'),
    )
    .flatMap((call) => (ts.isIdentifier(findBase(call)) && isImport(code, findBase(call)) ? call : []))
    .flatMap((call) => toAssignedSource(call) ?? []),
);

function findBase(call: ts.CallExpression | ts.NewExpression): ts.Node {
  return ts.isPropertyAccessExpression(call.expression) ? call.expression.expression : call.expression;
}

function isImport(code: Code, name: ts.Node): boolean {
  return importOf(code, name.getSourceFile(), name.getText()) !== null;
}

/** Reads the configuration's `pool`, such as `src/db.ts#database.getPool()`. Returns why it names nothing, if so. */
export function readNamedHandle(code: Code, pool: string): HandleSource | string {
  const [file = '', expression = ''] = pool.split('#');
  const source = code.project.source(file);
  if (source === null) return `its 'pool' names '${file}', which does not exist`;
  const read = (node: ts.Node): HandleSource | null => {
    const name = ts.isIdentifier(node) || ts.isPropertyAccessExpression(node) ? node.getText() : null;
    if (name === null || (expression !== name && !expression.startsWith(`${name}.`) && expression !== `${name}()`))
      return null;
    const { parent } = node;
    const value = ts.isVariableDeclaration(parent) ? parent.initializer : ts.isBinaryExpression(parent) && parent.right;
    const isSet = value && !/^(?:null|undefined|false)$/.test(value.getText()) && findAssignmentTarget(value) === node;
    const isStored = isSet && (!ts.isBinaryExpression(parent) || isAssignment(parent));
    const found = isStored ? toAssignedSource(value) : toNamedSource(code, node);
    return found && { ...found, path: expression.slice(name.length) };
  };
  const holder = findIn(source, (node) => read(node) !== null);
  return (holder && read(holder)) ?? `its 'pool' names '${expression}', which '${file}' does not assign or import`;
}
