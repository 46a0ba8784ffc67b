import { posix } from 'node:path';
import { ts } from '../../core/typescript.js';
import {
  decoratorsOf,
  enclosingFunction,
  findIn,
  isFunctionNode,
  isInside,
  nodesBelow,
  type FunctionNode,
} from '../../editing/ast.js';
import type { Code } from '../../rewrite/typescript/reading/code/code.js';
import { findInSources } from '../../rewrite/typescript/reading/code/sources.js';
import { describe, fileOf } from '../../rewrite/typescript/reading/code/steps.js';
import { chooseHandle } from '../../rewrite/typescript/reading/pools/handle-choice.js';
import { choosePool } from '../../rewrite/typescript/reading/pools/pool-choice.js';
import type { PoolInstance } from '../../rewrite/typescript/reading/pools/pool-instances.js';
import {
  isNamedConnection,
  nameOf,
  returnsPromise,
  tokenOf,
  type Maker,
  type Token,
} from '../../rewrite/typescript/reading/pools/pool-makers.js';
import { calleeFunctions, endsOf } from '../../rewrite/typescript/reading/values/origins.js';
import { outboxLanguage } from '../../outbox-code/common/language.js';
import { forOldTypeorm, hasOldTypeorm } from '../../outbox-code/node/old-typeorm.js';
import { isInFolder } from '../../workspace/paths.js';
import { listSubjects } from '../../core/note.js';

/** Where a service makes its pool. */
export type Site =
  /** The value of this expression is what `joinPool` takes. */
  | { readonly kind: 'value'; readonly node: ts.Expression }
  /** A promise of that. */
  | { readonly kind: 'promise'; readonly node: ts.Expression }
  /** A subclass of the client. */
  | { readonly kind: 'class'; readonly node: ts.ClassLikeDeclaration }
  /** The parameter of a constructor for which Nest injects it, or an object from which `path` leads to it. */
  | { readonly kind: 'injected'; readonly node: ts.ParameterDeclaration; readonly path?: string }
  /** A name at its assignment, or one that its file imports. `path` leads from there to the pool. */
  | { readonly kind: 'assigned' | 'imported'; readonly node: ts.Node; readonly path: string }
  /** The `forRoot` of a Nest module, with the token by which Nest gives the pool. */
  | { readonly kind: 'module'; readonly node: ts.Expression; readonly token: Token };

/** Returns the places to edit, none if the service makes no pool, or why its pool cannot be told. */
export function findSites(code: Code): readonly Site[] | string {
  const { chosen, others } = choosePool(code);
  if (chosen.length === 0 && others.length === 0)
    return code.context.service.orm === 'mongoose' ? findModelSites(code) : [];
  if (chosen.length === 0)
    return `it makes several pools, at ${listSubjects([...new Set(others.map(({ at }) => describe(at)))])}`;
  const sites = new Map<ts.Node, Site>();
  for (const instance of chosen) {
    const makesOthers = others.some(({ maker }) => maker === instance.maker);
    const site = makesOthers ? toFactorySite(code, instance) : toSite(code, instance.maker);
    if (site === null) return `the pool of ${describe(instance.at)} is not at hand where it is made`;
    if (cannotImportOutbox(code, fileOf(site.node)))
      return `${describe(site.node)} is in JavaScript outside the sources, and cannot import TypeScript`;
    // One provider serves a module, however many of its imports make the pool.
    const metadata = site.kind === 'module' ? ts.findAncestor(site.node, ts.isObjectLiteralExpression) : undefined;
    sites.set(metadata ?? site.node, site);
  }
  return [...sites.values()];
}

export function cannotImportOutbox({ context: { workspace, service } }: Code, file: string): boolean {
  const isTypeScript = outboxLanguage(workspace, service) === 'ts';
  return (
    isTypeScript &&
    isInFolder(file, service.root) &&
    /\.[cm]?js$/.test(file) &&
    !isInFolder(file, posix.dirname(service.outbox))
  );
}

/** Where something else connects Mongoose, each file with models joins the default connection: any of them may be loaded alone. */
function findModelSites(code: Code): readonly Site[] {
  const objects = findInSources(code, /mongoose/, ts.isCallExpression).flatMap(({ expression }) =>
    ts.isPropertyAccessExpression(expression) && expression.getText() === 'mongoose.model' ? expression.expression : [],
  );
  return objects
    .filter((node, at) => objects.findIndex((each) => fileOf(each) === fileOf(node)) === at)
    .map((node) => ({ kind: 'value', node }));
}

/**
 * Where a package makes TypeORM's data source, each class with a handler passes on the one that it is given: any of them
 * may be loaded alone. Returns none unless they all have the default one.
 */
export function findInjectedSites(code: Code): readonly Site[] {
  const { analysis, service } = code.context;
  const isDefault = (parameter: ts.ParameterDeclaration): boolean =>
    parameter.type?.getText() === 'DataSource' &&
    decoratorsOf(parameter).every((each) => each.getText() === '@InjectDataSource()');
  const parameters = analysis.result.findings
    .filter(({ handler }) => service.orm === 'typeorm' && isInFolder(handler.file, service.root))
    .map(({ handler }) => {
      const owner = ts.findAncestor(code.functionAt(handler.span) ?? undefined, ts.isClassLike);
      const members = owner !== undefined && decoratorsOf(owner).length > 0 ? owner.members : undefined;
      return members?.find(ts.isConstructorDeclaration)?.parameters.find(isDefault);
    });
  return parameters.every((each) => each !== undefined)
    ? [...new Set(parameters)].map((node) => ({ kind: 'injected', node }))
    : [];
}

/** Returns the places where the service gets a pool that it does not visibly make, none, or why they cannot be told. */
export function findHandleSites(code: Code): readonly Site[] | string {
  const handles = chooseHandle(code, null);
  if (typeof handles === 'string') return handles;
  const outside = handles.find(({ holder }) => cannotImportOutbox(code, fileOf(holder)));
  if (outside !== undefined)
    return `${describe(outside.holder)} is in JavaScript outside the sources, and cannot import TypeScript`;
  return handles.flatMap(({ kind, holder, path }): Site | readonly Site[] => {
    if (kind !== 'injected') return { kind, node: holder, path };
    return ts.isParameter(holder.parent) ? { kind, node: holder.parent, path } : [];
  });
}

export function toSite(code: Code, node: Maker): Site | null {
  if (ts.isClassLike(node)) return nameOf(code, node) === 'postgres:default' ? null : { kind: 'class', node };
  const token = tokenOf(code, node);
  if (token !== null) {
    const text = hasOldTypeorm(code.context.workspace, code.context.service) ? forOldTypeorm(token.text) : token.text;
    return isNamedConnection(code, node) ? null : { kind: 'module', node, token: { ...token, text } };
  }
  if (returnsPromise(code, node)) return toPromiseSite(node);
  if (!ts.isCallExpression(node) || nameOf(code, node) !== 'mongoose:connect') return { kind: 'value', node };
  return ts.isPropertyAccessExpression(node.expression)
    ? { kind: 'value', node: node.expression.expression }
    : toPromiseSite(node);
}

/** A result that nothing uses may be no promise: with a callback, the drivers return none. */
function toPromiseSite(node: ts.Expression): Site | null {
  if (ts.isAwaitExpression(node.parent)) return { kind: 'value', node: node.parent };
  const given: readonly ts.Node[] = ts.isCallExpression(node) ? node.arguments : [];
  const callback = given.find(isFunctionNode);
  if (callback !== undefined) return toCallbackSite(callback);
  return ts.isExpressionStatement(node.parent) ? null : { kind: 'promise', node };
}

/** Returns `client` in `(error, client) => { …; db = client.db(); }`, where the code itself takes it for connected. */
function toCallbackSite(callback: FunctionNode): Site | null {
  const name = callback.parameters[1]?.name.getText();
  const isUse = (node: ts.Node): boolean =>
    ts.isPropertyAccessExpression(node) && node.getText() === `${name ?? ''}.db` && !ts.isOptionalChain(node);
  const use = nodesBelow(callback).filter(ts.isPropertyAccessExpression).find(isUse);
  const block = ts.findAncestor(use, ts.isStatement)?.parent;
  const isElsewhere = (node: ts.Node): boolean =>
    ts.isIdentifier(node) && node.text === name && !ts.isParameter(node.parent) && !isInside(node, block);
  return use !== undefined && findIn(callback, isElsewhere) === undefined
    ? { kind: 'value', node: use.expression }
    : null;
}

/** Of a factory that also makes other pools, only one call is joined. It has to return the pool itself. */
function toFactorySite(code: Code, { maker, at }: PoolInstance): Site | null {
  const factory = enclosingFunction(maker);
  if (factory?.body === undefined || !ts.isCallExpression(at) || !calleeFunctions(code, at).includes(factory))
    return null;
  const isPool = (node: ts.Node | undefined): boolean =>
    node !== undefined &&
    endsOf(code, node).some((end) => end === maker || end.getText().startsWith(`${maker.getText()}.$extends(`));
  if (
    !isPool(factory.body) &&
    findIn(factory, (node) => ts.isReturnStatement(node) && isPool(node.expression)) === undefined
  )
    return null;
  const isAsync = (ts.getCombinedModifierFlags(factory) & ts.ModifierFlags.Async) !== 0;
  return isAsync || returnsPromise(code, maker) ? toPromiseSite(at) : { kind: 'value', node: at };
}
