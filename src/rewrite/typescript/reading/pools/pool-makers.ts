/**
 * Finds a service's makers: the places where it creates the connection pools of its ORM.
 *
 *     new Pool(config)
 *     TypeOrmModule.forRoot(options)
 *     class PrismaService extends PrismaClient {}
 *
 * One of these pools has to be passed to `joinPool`. pool-instances.ts follows each maker to its variable, and
 * pool-choice.ts picks one.
 */
import { posix } from 'node:path';
import type { PoolMakers } from '../../../../adapters/orm-facts.js';
import { factsOf } from '../../../../adapters/orms.js';
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { baseOf, findPropertyValue } from '../../../../editing/ast.js';
import { isRequire } from '../../../../editing/requires.js';
import type { Code } from '../code/code.js';
import { findInSources, isImported } from '../code/sources.js';
import { fileOf } from '../code/steps.js';
import { toPattern } from '../values/constants.js';
import { endsOf, keyOf, packageExportOf } from '../values/origins.js';
import { isRedundantDataSource } from './pools.js';

/** The injection token under which Nest provides a pool. */
export interface Token {
  readonly text: string;
  /** Null if the project names the token itself. */
  readonly package: string | null;
}

/** Captures `Client` in `import { PrismaClient as Client }` and in `const { PrismaClient: Client }`. */
const PRISMA_ALIAS = /\bPrismaClient\s*(?:as\s|:)\s*([\w$]+)/g;
const DEFAULT_NAME = /^@nestjs\/(?:typeorm|sequelize)\b.*:DEFAULT_(?:DATA_SOURCE|CONNECTION)_NAME$/;

/** A place that makes a pool. An identifier is a Nest module or provider that is listed without options. */
export type Maker = ts.CallExpression | ts.NewExpression | ts.ClassLikeDeclaration | ts.Identifier;

/**
 * Paths that no running service loads. Tests and scripts are not listed, because `findInSources` already leaves them
 * out.
 */
const NON_PRODUCTION_PATH =
  /(?:^|[/.-])(?:testing|test-?(?:utils?|helpers?|setup)|fixtures?|mocks?|examples?|bench\w*|e2e|cypress|playwright|jest|vitest)[/.-]/i;

export function isProductionCode({ context: { service } }: Code, node: ts.Node): boolean {
  return !NON_PRODUCTION_PATH.test(posix.relative(service.root, fileOf(node)));
}

function patternsOf({ context: { service } }: Code): PoolMakers | undefined {
  return factsOf(service.orm).makers;
}

/** Returns the makers in the service's production code. Empty if its ORM is not known. */
export function findMakers(code: Code): readonly Maker[] {
  const makers = patternsOf(code);
  if (makers === undefined) return [];
  const isCandidate = (node: ts.Node): node is Maker =>
    ts.isCallOrNewExpression(node) ||
    ts.isClassLike(node) ||
    (ts.isIdentifier(node) &&
      /^Prisma(?:Module|Service)$/.test(node.text) &&
      ts.isArrayLiteralExpression(node.parent) &&
      /^(?:imports|providers)\b/.test(node.parent.parent.getText()));
  return findInSources(code, makers.mention, isCandidate)
    .filter((node) => {
      const name = nameOf(code, node);
      return tokenOf(code, node) !== null || makers.value.test(name) || makers.promise?.test(name) === true;
    })
    .filter(
      (node) => isProductionCode(code, node) && !isForTool(code, fileOf(node)) && !isRedundantDataSource(code, node),
    );
}

/** True for a maker that returns a promise of the pool, as `MikroORM.init(…)` does. */
export function returnsPromise(code: Code, node: Maker): boolean {
  return patternsOf(code)?.promise?.test(nameOf(code, node)) === true;
}

/**
 * True for a tool's config file that nothing imports. Other unimported files may be entry points, whose pools must be
 * found too.
 */
function isForTool(code: Code, file: string): boolean {
  return /(?:data-?source|config)[^/]*$/i.test(file) && !isImported(code, file);
}

/** Returns `package:export` of the callee or base class, such as `pg:Pool`, or '' if it is not a package's export. */
export function nameOf(code: Code, node: Maker): string {
  if (ts.isIdentifier(node)) return '';
  const callee = ts.isClassLike(node) ? baseOf(node) : node.expression;
  if (callee === undefined) return '';
  // Prisma's client can be generated into any folder, and is often not committed, so its package is left empty.
  if (/(?:^|\.)PrismaClient$/.test(callee.getText())) return ':PrismaClient';
  if (ts.isIdentifier(callee) && prismaAliasesIn(node.getSourceFile()).includes(callee.text)) return ':PrismaClient';
  if (findPgPromiseSetUp(code, node) !== undefined) return 'pg-promise:Database';
  const isMember = ts.isPropertyAccessExpression(callee) && ts.isCallOrNewExpression(callee.expression);
  const isMethodOfResult =
    isMember && !/^require\(|^(?:joinPool|registerDatabase)\(\w+\)$/.test(callee.expression.getText());
  const found = isMethodOfResult ? null : packageExportOf(code, callee);
  if (found === null || isRequire(node)) return '';
  return `${found.module}:${found.name}`;
}

/** For `pgp(url)`, which makes a pool, returns the call that has made `pgp`: `require('pg-promise')(options)`. */
export function findPgPromiseSetUp(code: Code, node: Maker): ts.CallExpression | undefined {
  if (code.context.service.orm !== 'pg' || !ts.isCallExpression(node)) return undefined;
  return endsOf(code, node.expression)
    .filter(ts.isCallExpression)
    .find(({ expression }) => {
      const found = packageExportOf(code, expression);
      return found?.module === 'pg-promise' && found.name === 'default';
    });
}

/**
 * Returns the pool's injection token if the node sets up the ORM's Nest module, as `TypeOrmModule.forRoot(…)` does.
 * Otherwise null.
 */
export function tokenOf(code: Code, node: ts.Node): Token | null {
  const callee = ts.isCallExpression(node) ? node.expression : node;
  const isSetUp = ts.isPropertyAccessExpression(callee) && /^(?:forRoot|register)(?:Async)?$/.test(callee.name.text);
  const module = isSetUp ? callee.expression : node;
  if (!ts.isIdentifier(module)) return null;
  // MikroORM's `package` is that of its token. Its module comes from another one, so the import is not compared.
  const found = patternsOf(code)?.modules?.find(
    ({ name, package: from }) =>
      name === module.text && (name === 'MikroOrmModule' || packageExportOf(code, module)?.module.startsWith(from)),
  );
  if (found === undefined) return null;
  return found.token === null ? findTag(node) : { text: found.token, package: found.package };
}

/**
 * Returns the token of a Drizzle module: its `tag`. Null if the tag is out of sight, or the module opens one connection
 * and no pool.
 */
function findTag(setUp: ts.Node): Token | null {
  const [options] = ts.isCallExpression(setUp) ? setUp.arguments : [];
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return null;
  if (options.properties.some(ts.isSpreadAssignment)) return null;
  if (/\bconnection:\s*['"]client['"]/.test(options.getText())) return null;
  return { text: findOption(setUp, /^tag$/)?.getText() ?? "'default'", package: null };
}

function findOption(call: ts.Node, key: RegExp): ts.Expression | undefined {
  if (!ts.isCallExpression(call)) return undefined;
  const option = call.arguments
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => [...properties])
    .find((each) => key.test(keyOf(each)));
  if (option === undefined) return undefined;
  return findPropertyValue(option) ?? undefined;
}

/** True for a named Nest connection, which has a different injection token from the default one. */
export function isNamedConnection(code: Code, node: ts.Node): boolean {
  // `KnexModule.forRoot(options, name)` takes the name as its second argument.
  if (ts.isCallExpression(node) && node.getText().startsWith('KnexModule') && node.arguments.length > 1) return true;
  return !isDefaultConnection(code, findOption(node, /^(?:connection|context)?[nN]ame$/));
}

/**
 * True if a connection's name is left out, or is the default one's. To Mongoose and MikroORM, 'default' is a name like
 * any other.
 */
export function isDefaultConnection(code: Code, name: ts.Expression | undefined): boolean {
  if (name === undefined || name.getText() === 'undefined') return true;
  if (factsOf(code.context.service.orm).namesDefaultConnection !== true) return false;
  if (toPattern(code, { node: name, frame: null }) === 'default') return true;
  const imported = packageExportOf(code, name);
  return imported !== null && DEFAULT_NAME.test(`${imported.module}:${imported.name}`);
}

const prismaAliasesIn = oncePerObject(({ text }: ts.SourceFile) =>
  [...text.matchAll(PRISMA_ALIAS)].map(([, alias]) => alias),
);
