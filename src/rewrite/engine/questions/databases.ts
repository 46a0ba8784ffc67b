/**
 * The wording of the questions about a service's databases, such as which of several pools a query uses. A write
 * commits with its event only if both use one connection, and the source does not always show that.
 *
 * The rules that ask them are in `typescript/` and `php/`, and kinds.ts has an example for each kind. Parameters such
 * as `write` and `call` are quoted code with its place.
 */
import type { Wording } from '../verdict.js';

export function entityManagerQuestion(write: string): Wording {
  return {
    text: `The service has several Doctrine connections or entity managers. Does ${write} use the default entity manager, or its connection?`,
    choices: [
      {
        value: 'yes',
        text: 'A write on another connection would still commit on its own: a crash loses its event, and a rollback leaves the write. It may also wait for a lock that the scope holds, until a timeout.',
      },
    ],
  };
}

export function tenantsQuestion(file: string): Wording {
  return {
    text: `'${file}' chooses a connection's database at run time, as for tenants. Does each database of the default connection get the tables and a relay of its own?`,
    choices: [
      {
        value: 'yes',
        text: 'Rows go to the database that is selected at the time. Without the tables there, every call fails. Without a relay there, its events are never delivered at outbox-only, and no check or metric shows that.',
      },
    ],
  };
}

export function clientSetupQuestion({
  place,
  fault,
  queries,
  worst,
}: Readonly<{ place: string; fault: string; queries: string; worst: string }>): Wording {
  return {
    text: `${place} ${fault}. Do the queries on ${queries} use another client?`,
    choices: [{ value: 'yes', text: `They run in the scope's transaction. If one does use that client, ${worst}.` }],
  };
}

export function kyselyObjectQuestion(place: string, queries: string): Wording {
  return {
    text: `${place} makes a second Kysely object. Do the queries on ${queries} all start from one and the same object?`,
    choices: [
      {
        value: 'yes',
        text: 'They run in one transaction. A query on another object would commit by itself, and could wait for ever for a connection or a lock.',
      },
    ],
  };
}

export function requestContextQuestion({
  file,
  queries,
  isJoined,
}: Readonly<{ file: string; queries: string; isJoined: boolean }>): Wording {
  return {
    text: `'${file}' allows MikroORM's global entity manager. Do the queries on ${queries} always run in a RequestContext or on a fork, also in jobs and subscribers?`,
    choices: [
      {
        value: 'yes',
        text: `They run in the transaction. A call that reaches the global entity manager ${isJoined ? "can flush other requests' changes in it, which a rollback then loses" : 'fails, and writes nothing'}.`,
      },
    ],
  };
}

export function replicaSetQuestion(name: string, transaction: string): Wording {
  return {
    text: `Is the MongoDB of '${name}' a replica set or a sharded cluster, in every environment? A standalone server has no transactions.`,
    choices: [{ value: 'yes', text: `${transaction} On a standalone server, every call fails.` }],
  };
}

export function conflictQuestion({ write, isSubscriber }: Readonly<{ write: string; isSubscriber: boolean }>): Wording {
  return {
    text: `${write} waits today for another writer of the same document. In a transaction it fails at once with a write conflict, and nothing retries it. May it fail?`,
    choices: [
      {
        value: 'fail',
        text: `Of the calls that change one document at the same time, such as a counter, all but one can fail and roll back. ${isSubscriber ? 'Their messages are lost unless the broker delivers them again.' : 'Their callers get the error.'}`,
      },
    ],
  };
}

export function collectionQuestion(option: string, call: string): Wording {
  const cause = `MongoDB allows no write in a transaction to the collection with ${option}.`;
  return {
    cause,
    text: `${cause} Does ${call} write to an ordinary collection?`,
    choices: [
      {
        value: 'yes',
        text: 'It runs in the transaction. If its collection is capped or a time series, every call fails.',
      },
    ],
  };
}

export function sharedLibraryQuestion({
  applications,
  library,
  needs,
}: Readonly<{ applications: string; library: string; needs: string }>): Wording {
  return {
    text: `${applications} import '${library}'. Do all that run this code use one database?`,
    choices: [
      {
        value: 'yes',
        text: `${needs} Without the tables every call fails, and without the relay no stored event is sent.`,
      },
    ],
  };
}

export function poolQuestion({
  pools,
  queries,
  isJoined,
}: Readonly<{ pools: string; queries: string; isJoined: boolean }>): Wording {
  return {
    text: `The service has several connections (${pools}). Do the queries on ${queries} all use ${isJoined ? 'the joined pool' : 'one connection pool'}, for the database that holds the outbox?`,
    choices: [
      {
        value: 'yes',
        text: "The event or the inbox record is stored through the pool of the first write; in the wrong database, no relay ever sends the event. If that answer is wrong, a query on another pool commits by itself, stays after a rollback, and can wait for ever for the transaction's locks.",
      },
    ],
  };
}

export function modelQuestion({ object, call, orm }: Readonly<{ object: string; call: string; orm: string }>): Wording {
  const cause = `The type of '${object}' is not known.`;
  return {
    cause,
    text: `${cause} Is ${call} a query of ${orm}?`,
    choices: [
      {
        value: 'yes',
        text: `Queries on '${object}' run in the transaction. If they are not queries, they stay outside it without a question.`,
      },
      {
        value: 'no',
        text: `Calls on '${object}' count as calls that may leave the process. If they do write, that write does not commit with the event.`,
      },
    ],
  };
}

export function bypassQuestion(write: string): Wording {
  return {
    cause: `outboxify cannot show that ${write} uses the transaction around it.`,
    text: `${write} is not given the transaction around it, and survives its rollback today. May a rollback undo it, and any other such write?`,
    choices: [
      {
        value: 'roll-back',
        text: "A rollback after that write undoes all writes of the scope, also a record of the attempt. The function then throws and sends no answer from inside the scope, even if a 'catch' there handles the error today.",
      },
    ],
  };
}

export function handleQuestion({ query, origin }: Readonly<{ query: string; origin: string }>): Wording {
  return {
    text: `${query} goes through an object ${origin}. Does that run its statements on the pool that is passed to 'registerDatabase'?`,
    choices: [
      {
        value: 'yes',
        text: "The write commits together with its event. On another pool it would commit by itself, as it does today, and a crash could still lose its event. 'prove' and 'status --db' then say so.",
      },
    ],
  };
}
