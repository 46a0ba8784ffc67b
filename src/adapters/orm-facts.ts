/**
 * What the tool knows of an ORM or a database driver, beyond the calls that its adapter lists. Each has a `facts.ts` in its
 * adapter's folder. Other code asks for a fact, and not for a name. An optional fact that is missing does not hold.
 */
import type { OrmId, ServiceConfig } from '../core/config.js';

/** What detection and set-up need to know. */
export interface OrmProjectFacts {
  readonly id: OrmId;
  /** Decides the language of the generated code, and which runtime it uses. */
  readonly platform: 'node' | 'symfony';
  /**
   * The packages that the runtime is written for, the main one first. The adapter's list is longer: `scan` also reads
   * clients such as `@neondatabase/serverless`, for which no code can be generated.
   */
  readonly packages: readonly string[];
  /** Further specifiers whose import shows that a file uses it. */
  readonly importedAs?: RegExp;
  /** The drivers that a project installs for it. */
  readonly standsOn?: readonly OrmId[];
  /** The database, if it works with one kind only. MariaDB counts as MySQL. */
  readonly database?: NonNullable<ServiceConfig['database']>;
  /** A data source in the code names its connection and the folder of its own migrations. */
  readonly hasDataSource?: true;
  /** Set-up declares the tables to it, as entities or models. */
  readonly declaresTables?: true;
  /** A connection's schema is always its `searchPath`. */
  readonly hasOnlySearchPath?: true;
  /** The package on which the relay opens it for PostgreSQL, although the service may not list that. */
  readonly relayPostgresPackage?: string;
}

/** How the rewrite reads its code. */
interface SyntaxFacts {
  /** The modules that its types come from, as the adapters name them. */
  readonly modules: readonly string[];
  /** Types at the root of a query that `enlist` can take. */
  readonly roots: RegExp;
  /** Types that stand for one connection or transaction. Their queries take part if the call that made them does. */
  readonly sessions?: RegExp;
  /** Methods that return a session. */
  readonly opensSession?: RegExp;
  /** Those of them that pass the session to a callback, and wait for that. */
  readonly tasks?: RegExp;
  /** Types of queries that run only when they are awaited. */
  readonly lazy?: RegExp;
  /** Methods that query, besides those that the adapter knows. */
  readonly reads?: RegExp;
  /** Methods of models and their instances, for an ORM whose `enlist` tells those from other objects. */
  readonly modelMethods?: RegExp;
  /** Methods that never reach the database, even if the code awaits them. */
  readonly local: RegExp;
  /** Methods that cannot run in the scope's transaction. */
  readonly unsupported: RegExp;
  /** Those of them that can, on a joined pool. */
  readonly joinable?: RegExp;
  /** A database whose savepoints it cannot use. */
  readonly lacksSavepointsOn?: string;
  /**
   * Names of entity hooks, as a decorator, a method, an argument of a registration, or `method:argument`. Anchored only
   * at its two ends.
   */
  readonly hooks?: RegExp;
  /** Like `hooks`, for those that a read runs. */
  readonly readHooks?: RegExp;
  /** Source text that makes a connection pool. */
  readonly pool: RegExp;
  /** The class of its clients, if each object of it or of a subclass has a pool of its own. */
  readonly clientClass?: string;
  /** `module:export` of the drivers that send each query by itself, and so have no transactions. */
  readonly httpDriver?: RegExp;
  /** Source text that makes the object through which a service reaches its database, or the `extends` of its class. */
  readonly connection?: RegExp;
  /** How Nest gives that object, in a service whose source matches `module`. */
  readonly provider?: { readonly module: RegExp; readonly source: Expression };
  /** The ORM's default connection, in a service whose source matches `connects`. */
  readonly global?: { readonly connects: RegExp; readonly source: Expression };
  /** A database on which it has no transactions. */
  readonly lacksTransactionsOn?: string;
  /** Source text that connects it to that database. */
  readonly withoutTransactions?: RegExp;
  /** Source text that turns on an ambient transaction. */
  readonly ambient?: RegExp;
  /** Decorators that inject one of its objects, with the index of the argument that names the connection. */
  readonly injectors?: Readonly<Record<string, number>>;
  /** How a service creates its pools. */
  readonly makers: PoolMakers;
  /** To its Nest module, a connection named 'default' is the unnamed one. */
  readonly namesDefaultConnection?: true;
  /** Its client is a function, as in `db('orders')`. */
  readonly isCallable?: true;
  /** The first major version in which a database's object leads to its client. */
  readonly reachesClientSince?: number;
  /** Source text of a model that is a property of a client with a usual name. */
  readonly modelOfClient?: RegExp;
  /** It loads all models into one object, in which the code finds them by name. */
  readonly hasModelRegistry?: true;
  /** Each query is a call on its model or on one of its rows, so the receiver names the table. */
  readonly queriesOnModel?: true;
  /** The option of a write that has the row's values. */
  readonly valuesOption?: string;
  /** A row has methods that write through an association, which the scan treats as reads. */
  readonly hasAssociationMethods?: true;
  /** Methods that may give a query another transaction or connection, or are not allowed on a transaction. */
  readonly rebinding?: RegExp;
  /** How a query goes on from a transaction's handle, as opposed to a query builder, and a query that reads nothing. */
  readonly probe?: readonly [usage: RegExp, statement: string];
}

/** How it behaves at run time. */
interface BehaviourFacts {
  /** The option by which a query takes its transaction. Without one, the query runs on the transaction's handle. */
  readonly transactionOption?: 'transaction' | 'session';
  /** A handle that a function is given is taken for a transaction, and not for the pool. */
  readonly passesTransactions?: true;
  /** The runtime finds its ambient transaction. */
  readonly joinsAmbient?: true;
  /** A transaction has `afterCommit`. */
  readonly hasAfterCommit?: true;
  /** `rollback` throws, which ends the callback of its transaction. */
  readonly rollbackThrows?: true;
  /** A transaction may be a list of queries that were built before. */
  readonly hasBatches?: true;
  /** A transaction has a time limit. */
  readonly transactionsExpire?: true;
  /** The runtime cannot reach its connections. */
  readonly hidesConnections?: true;
  /** It collects changes, and writes them at a flush or at the end of a transaction's callback. */
  readonly hasUnitOfWork?: true;
  /** Rows are objects that keep their state, save themselves and run their validators. */
  readonly hasActiveModels?: true;
  /** Methods that may run several statements. */
  readonly compound?: RegExp;
  /** Each of those opens a transaction of its own, in which its hooks run. */
  readonly wrapsCompound?: true;
  /** Source text of a call that opens a transaction, reads, and writes only if it finds nothing. */
  readonly findOrCreate?: string;
  /** `create` only creates, also in related models. */
  readonly createOnlyCreates?: true;
  /** A read runs no hooks of the models that it includes, unless it loads them separately. */
  readonly joinsIncludes?: true;
  /** Reading a property may load a relation. */
  readonly hasLazyRelations?: true;
  /** Every call only builds SQL until it is awaited, also `raw`, which may be a part of another query. */
  readonly buildsRawSql?: true;
  /** A read may leave a cursor open on the server. */
  readonly hasCursors?: true;
  /** The client fills in a column's default time, and not the database. */
  readonly setsDefaultTime?: true;
  /** It calls the methods of a subscriber by their names. */
  readonly hasSubscribers?: true;
  /** No hook of it may run in a transaction that the rewrite adds. */
  readonly hasUnfitHooks?: true;
  /** Source text that wraps each of its queries in the project's own code. */
  readonly queryExtension?: RegExp;
  /** It clears the id of a removed entity. */
  readonly clearsRemovedId?: true;
}

/** The facts of an ORM for Node. Its counterpart at run time is `orms/<id>/driver.ts`. */
export interface OrmFacts extends OrmProjectFacts, SyntaxFacts, BehaviourFacts {}

/** Source text, with the imports that it needs. */
interface Expression {
  readonly text: string;
  readonly imports: readonly { readonly name: string; readonly exported?: string; readonly package: string }[];
}

/** `value` and `promise` match a callee's `package:export`; `mention` preselects files. */
export interface PoolMakers {
  readonly mention: RegExp;
  readonly value: RegExp;
  /** Callees that return a promise of the pool. */
  readonly promise?: RegExp;
  readonly modules?: readonly NestModule[];
}

interface NestModule {
  readonly name: string;
  readonly package: string;
  /** Null if the module takes its token from its option `tag`. */
  readonly token: string | null;
}

export const SQL_DRIVERS: readonly OrmId[] = ['pg', 'mysql2'];

/** The pools of the SQL drivers. */
export const driverMakers: PoolMakers = {
  mention: /Pool|postgres/,
  value: /^pg:Pool$|^mysql2?(?:\/promise)?:createPool(?:Cluster)?$|^mariadb:createPool$|^postgres:default$/,
};

export function nestModule(name: string, token: string | null, from: string): NestModule {
  return { name, token, package: from };
}

/**
 * Builds the `provider` of an ORM whose Nest module offers its connection under `token`, which the package `from`
 * exports.
 */
export function provided(module: RegExp, token: string, from: string): NonNullable<OrmFacts['provider']> {
  return { module, source: { text: `find(${token})`, imports: [{ name: token.replace('()', ''), package: from }] } };
}
