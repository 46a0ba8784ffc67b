// Describes and checks the private members of a Prisma client that `join` uses, and classifies Prisma's requests.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { isJoinable, requireMember } from '../../core/connection/pool.js';
import type { Statement } from '../../core/connection/pool.js';
import { hasCode } from '../../store/shared/database-errors.js';

/** Identifies the transaction of a request. The runtime creates only interactive ones (`itx`). */
export interface Descriptor {
  readonly kind: 'itx' | 'batch';
  readonly id: string | number;
  readonly index?: number;
  readonly isolationLevel?: string;
}

export interface Request {
  readonly action: string;
  readonly modelName?: string;
  readonly args?: unknown;
  readonly transaction?: Descriptor | undefined;
}

export interface StartOptions {
  readonly timeout?: number;
  readonly isolationLevel?: string;
  /** Since Prisma 7: the transaction that this one is nested in. */
  readonly newTxId?: string;
}

interface RawQuery {
  requestTransaction(transaction: Descriptor | undefined): Promise<unknown>;
}

/** The private members of a Prisma client. Its extensions share them. */
export interface Internals {
  readonly _activeProvider: string;
  readonly _requestHandler: { request(request: Request): Promise<unknown> };
  readonly _engine: {
    transaction(action: 'start' | 'commit' | 'rollback', headers: object, given: object): Promise<unknown>;
  };
  $queryRawUnsafe(statement: string, ...values: unknown[]): RawQuery;
  $executeRawUnsafe(statement: string, ...values: unknown[]): RawQuery;
}

/** Returns the client without its extensions, or null for what is no client of a supported database. */
export function internalsOf(given: unknown): Internals | null {
  const isClient =
    typeof propertyOf(given, '_clientVersion') === 'string' && propertyOf(given, '_activeProvider') !== 'sqlite';
  if (!isJoinable(isClient, 'a PrismaClient')) return null;
  const client = (propertyOf(given, '_originalClient') ?? given) as Internals;
  requireMember(hasMethod(client._requestHandler, 'request'), '_requestHandler.request');
  requireMember(hasMethod(client._engine, 'transaction'), '_engine.transaction');
  requireMember(typeof client._activeProvider === 'string', '_activeProvider');
  requireMember(hasMethod(client.$queryRawUnsafe('SELECT 1'), 'requestTransaction'), 'requestTransaction');
  return client;
}

/** A scope checks deferred constraints by a raw statement. Throws its error with the code that the model's own call would have had. */
export function throwForModel(error: unknown): never {
  const isOfRawStatement = propertyOf(error, 'code') === 'P2010';
  if (isOfRawStatement && hasCode(error, /^23503$/)) Reflect.set(error as object, 'code', 'P2003');
  if (isOfRawStatement && hasCode(error, /^23505$/)) Reflect.set(error as object, 'code', 'P2002');
  throw error;
}

export function statementOf({ action, modelName, args }: Request, dialect: 'postgresql' | 'mysql'): Statement {
  if (/^(?:find|count$|aggregate$|groupBy$)/.test(action)) return { kind: 'read', subject: modelName ?? '' };
  if (modelName !== undefined) {
    const write: Statement = { kind: 'write', tables: [modelName] };
    return action.startsWith('create') ? write : { ...write, subject: modelName, locks: modelName.toLowerCase() };
  }
  const text = String(propertyOf(args, 'query'));
  const values = propertyOf(propertyOf(args, 'parameters'), 'values');
  return classify(
    text,
    typeof values === 'string' && text.includes('set_config') ? JSON.parse(values) : undefined,
    dialect,
  );
}
