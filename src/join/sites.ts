import { posix } from 'node:path';
import type { OrmId } from '../core/config.js';
import { ts } from '../core/typescript.js';
import { isAssignment, isInside } from '../editing/ast.js';
import { ormRewriters } from '../rewrite/typescript/stacks/orms.js';
import type { Code } from '../rewrite/typescript/trace/code.js';
import { packageExportOf } from '../rewrite/typescript/trace/origins.js';
import { baseOf, countRuns, findClients, findsRepeats, isOfNestModule } from '../rewrite/typescript/trace/pools.js';
import { findInSources, isImported } from '../rewrite/typescript/trace/sources.js';
import { describe, fileOf } from '../rewrite/typescript/trace/trace.js';
import { outboxLanguage } from '../templates/language.js';
import { isInFolder } from '../workspace/paths.js';

/** Where a service makes its pool. */
export type Site =
  /** The value of this expression is what `joinPool` takes. */
  | { readonly kind: 'value'; readonly node: ts.Expression }
  /** A subclass of the client. */
  | { readonly kind: 'class'; readonly node: ts.ClassLikeDeclaration }
  /** The `forRoot` of a Nest module, with the token by which Nest gives the pool. */
  | { readonly kind: 'module'; readonly node: ts.CallExpression; readonly token: Token };

export interface Token {
  readonly text: string;
  readonly package: string;
}

/** Each matches `package:export` of a callee. */
interface Makers {
  readonly mention: RegExp;
  readonly value: RegExp;
  /** Those that return a promise of it. */
  readonly promise?: RegExp;
  readonly module?: { readonly name: string; readonly token: Token };
}

const DRIVERS = /^pg:Pool$|^mysql2(?:\/promise)?:createPool(?:Cluster)?$|^postgres:default$/;
const drivers: Makers = { mention: /Pool|postgres/, value: DRIVERS };
const ofNest = (name: string, text: string, from: string): Pick<Makers, 'module'> => ({
  module: { name, token: { text, package: from } },
});

const makersByOrm: Readonly<Partial<Record<OrmId, Makers>>> = {
  typeorm: {
    mention: /DataSource|TypeOrmModule/,
    value: /^typeorm:DataSource$/,
    ...ofNest('TypeOrmModule', 'getDataSourceToken()', '@nestjs/typeorm'),
  },
  sequelize: {
    mention: /Sequelize/,
    value: /^sequelize(?:-typescript)?:(?:Sequelize|default)$/,
    ...ofNest('SequelizeModule', 'getConnectionToken()', '@nestjs/sequelize'),
  },
  knex: { mention: /knex/, value: /^knex:(?:[kK]nex|default)$/ },
  'mikro-orm': {
    mention: /MikroO/,
    value: /^@mikro-orm\/\w+:initSync$/,
    promise: /^@mikro-orm\/\w+:init$/,
    ...ofNest('MikroOrmModule', 'MikroORM', '@mikro-orm/core'),
  },
  mongoose: {
    mention: /[mM]ongoose/,
    value: /^mongoose:(?:createConnection|connect)$/,
    ...ofNest('MongooseModule', 'getConnectionToken()', '@nestjs/mongoose'),
  },
  mongodb: { mention: /mongodb/, value: /^mongodb:MongoClient$/, promise: /^mongodb:connect$/ },
  prisma: { mention: /PrismaClient/, value: /:PrismaClient$/ },
  drizzle: {
    mention: /drizzle-orm\//,
    value: /^drizzle-orm\/(?:node-postgres|postgres-js|mysql2):drizzle$/,
  },
  kysely: drivers,
  pg: drivers,
  mysql2: drivers,
};

/** Returns the places to edit, or why the service's one pool cannot be told. */
export function findSites(code: Code): readonly Site[] | string {
  const { orm } = code.context.service;
  const makers = orm === null ? undefined : makersByOrm[orm];
  if (makers === undefined) return 'its ORM has no pool that can be joined';
  const made = findMakers(code, makers);
  const [first, ...others] = made;
  const models = first === undefined && orm === 'mongoose' ? findModelSites(code) : [];
  if (models.length > 0) return models;
  if (first === undefined) return 'the place where it makes its pool was not found';
  const isRepeat = findsRepeats(code);
  const distinct = made.filter(
    (node, at) => !isRepeat(node) && !made.slice(0, at).some((earlier) => areAlternatives(earlier, node)),
  );
  const clientClass = ormRewriters.find(({ id }) => id === orm)?.clientClass;
  const hasSeveral =
    clientClass === undefined
      ? distinct.length > 1 || (!ts.isClassLike(first) && countRuns(code, first) > 1)
      : findClients(code, clientClass).length > 1 && (distinct.length > 1 || others.length === 0);
  if (hasSeveral) return `it makes several pools, at ${made.map(describe).join(' and ')}`;
  const uncompiled = made.find((node) => cannotImportOutbox(code, fileOf(node)));
  if (uncompiled !== undefined)
    return `${describe(uncompiled)} is in JavaScript outside the sources, and cannot import TypeScript`;
  const sites = made.flatMap((node) => toSite(code, makers, node) ?? []);
  return sites.length === made.length ? sites : `the pool of ${describe(first)} is not at hand where it is made`;
}

function cannotImportOutbox({ context: { workspace, service } }: Code, file: string): boolean {
  const isTypeScript = outboxLanguage(workspace, service) === 'ts';
  return isTypeScript && /\.[cm]?js$/.test(file) && !isInFolder(file, posix.dirname(service.outbox));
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

type Maker = ts.CallExpression | ts.NewExpression | ts.ClassLikeDeclaration;

function findMakers(code: Code, { mention, value, promise, module }: Makers): readonly Maker[] {
  const isCandidate = (node: ts.Node): node is Maker => ts.isCallOrNewExpression(node) || ts.isClassLike(node);
  return findInSources(code, mention, isCandidate)
    .filter((node) => {
      const name = nameOf(code, node);
      return isModule(node, module) || value.test(name) || promise?.test(name) === true;
    })
    .filter((node) => !isForTool(code, fileOf(node)) && !isOfNestModule(code, node));
}

/** Any other file that nothing imports may be the entry of a process, whose scopes need the join, too. */
function isForTool(code: Code, file: string): boolean {
  return /(?:data-?source|config)[^/]*$/i.test(file) && !isImported(code, file);
}

function nameOf(code: Code, node: Maker): string {
  const callee = ts.isClassLike(node) ? baseOf(node) : node.expression;
  // Prisma's client is generated anywhere, and often not in the repository.
  if (callee === undefined || /(?:^|\.)PrismaClient$/.test(callee.getText()))
    return callee === undefined ? '' : ':PrismaClient';
  const isMember = ts.isPropertyAccessExpression(callee) && ts.isCallOrNewExpression(callee.expression);
  const isOfResult = isMember && !callee.expression.getText().startsWith('require(');
  const found = isOfResult ? null : packageExportOf(code, callee);
  return found === null || node.getText().match(/^require\([^()]*\)$/) !== null ? '' : `${found.module}:${found.name}`;
}

function isModule(node: Maker, module: Makers['module']): node is ts.CallExpression {
  return (
    ts.isCallExpression(node) && node.expression.getText().replace(/Async$/, '') === `${module?.name ?? ''}.forRoot`
  );
}

/** Whether only one of two places runs: they are the branches of one condition, or assign one variable. */
function areAlternatives(one: ts.Node, other: ts.Node): boolean {
  const targetOf = ({ parent }: ts.Node): string | null =>
    ts.isBinaryExpression(parent) && isAssignment(parent) ? parent.left.getText() : null;
  if (fileOf(one) !== fileOf(other)) return false;
  const branchesOf = (node: ts.Node): readonly (ts.Node | undefined)[] =>
    ts.isIfStatement(node)
      ? [node.thenStatement, node.elseStatement]
      : ts.isConditionalExpression(node)
        ? [node.whenTrue, node.whenFalse]
        : [];
  const parts = (node: ts.Node): boolean => isInside(one, branchesOf(node)[0]) && isInside(other, branchesOf(node)[1]);
  return ts.findAncestor(one, parts) !== undefined || (targetOf(one) !== null && targetOf(one) === targetOf(other));
}

function toSite(code: Code, { promise, module }: Makers, node: Maker): Site | null {
  if (ts.isClassLike(node)) return nameOf(code, node) === 'postgres:default' ? null : { kind: 'class', node };
  if (module !== undefined && isModule(node, module))
    return hasOwnName(node) ? null : { kind: 'module', node, token: module.token };
  const name = nameOf(code, node);
  if (promise?.test(name) === true)
    return ts.isAwaitExpression(node.parent) ? { kind: 'value', node: node.parent } : null;
  if (name !== 'mongoose:connect') return { kind: 'value', node };
  return ts.isPropertyAccessExpression(node.expression) ? { kind: 'value', node: node.expression.expression } : null;
}

/** A connection with a name has another token. */
function hasOwnName({ arguments: given }: ts.CallExpression): boolean {
  return given
    .filter(ts.isObjectLiteralExpression)
    .some(({ properties }) =>
      properties.some(({ name }) => /^(?:connection|context)?[nN]ame$/.test(name?.getText() ?? '')),
    );
}
