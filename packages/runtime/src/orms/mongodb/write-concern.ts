// A command in a transaction cannot have a write concern. This file moves that of a call, a model or a collection to
// the commit.

import { propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import type { Transaction } from './database.js';
import { olderClients } from './versions.js';

export interface WriteConcern {
  readonly w?: unknown;
  readonly j?: unknown;
  readonly wtimeout?: unknown;
}

/** Returns the concern that the driver would give a write. Null if it is the client's, which a commit has anyway. */
export function findOwnConcern(options: unknown, collection: object, client: object): WriteConcern | null {
  // Only version 3 also reads the fields from the options themselves.
  const ofCall = toConcern(propertyOf(options, 'writeConcern') ?? (olderClients.length > 0 ? options : null));
  const own = ofCall ?? toConcern(propertyOf(collection, 'writeConcern'));
  if (own === null) return null;
  return JSON.stringify(own) === JSON.stringify(toConcern(propertyOf(client, 'writeConcern'))) ? null : own;
}

function toConcern(given: unknown): WriteConcern | null {
  if (given === undefined || given === null) return null;
  if (typeof given !== 'object') return { w: given };
  const { w, j, journal, fsync, wtimeout, wtimeoutMS } = given as Readonly<Record<string, unknown>>;
  const fields = Object.entries({ w, j: j ?? journal ?? fsync, wtimeout: wtimeout ?? wtimeoutMS });
  const set = fields.filter(([, value]) => value !== undefined && value !== null);
  return set.length === 0 ? null : Object.fromEntries(set);
}

/** False if the concern can fail, since the write itself has to get that error, or if it asks for no answer. */
export function mayWaitForCommit({ w = 1, wtimeout }: WriteConcern): boolean {
  return (w === 1 || w === 'majority') && !wtimeout;
}

/** Whether it asks for other members. In a transaction of several writes, a weaker one must not lower the client's. */
export function isReplicated({ w = 1 }: WriteConcern): boolean {
  return w !== 0 && w !== 1;
}

/** Returns the options with which a commit waits as a write with the client's concern does. */
export function findCommitOptions(client: object): object {
  const concern = toConcern(propertyOf(client, 'writeConcern'));
  return concern === null ? {} : toCommitOptions(concern);
}

/** Recent drivers give a commit a limit of ten seconds, which a write does not have. 0 is for none. */
function toCommitOptions(concern: WriteConcern): object {
  return { writeConcern: { wtimeout: 0, ...concern } };
}

/** Gives the open transaction of a session this concern. */
export function commitWith(writeConcern: WriteConcern, session: Transaction, client: object): void {
  // Each version keeps a concern in a form of its own. A transaction without a command never reaches the server.
  const sample = (client as { startSession(): Transaction }).startSession();
  sample.startTransaction(toCommitOptions(writeConcern));
  Object.assign(optionsOf(session), { writeConcern: propertyOf(optionsOf(sample), 'writeConcern') });
  Promise.resolve(sample.endSession()).catch(ignore);
}

function optionsOf(session: Transaction): object {
  return Object(propertyOf(propertyOf(session, 'transaction'), 'options')) as object;
}
