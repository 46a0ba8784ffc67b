import type { ArgumentPath, ExternalName, Yield } from './adapter.js';
import type { Routing, Wrapping } from './wiring.js';

/** Which thing is asked for what decorators have put there under a key: `any` of them, or `each` by itself. */
export type Asking = 'any' | 'each';

/** What is known of a type of a package: what its members give, and what a value of it carries along. */
export interface TypeShape {
  /** `name` for a property, `name()` for the result of a call, `()` for that of calling the value itself: `knex('orders')`. */
  readonly members: Readonly<Record<string, Yield>>;
  /** Members that are not listed yield the receiver itself: builders. */
  readonly fluent?: boolean;
  /** Members that are not listed are of this type, and their name is the entity or table: `prisma.order`. */
  readonly anyMember?: ExternalName;
  /** It is reached from a client of that type by so many property accesses. */
  readonly memberOf?: { readonly client: ExternalName; readonly depth: number };
  /** Members that take the handle of a transaction among their arguments: what they yield is in that, `query(trx)`, `.transacting(trx)`. */
  readonly joins?: readonly string[];
  /** Members that run a query at once, unless somebody waits for them: `db.update(orders).set({ state }).run()`. */
  readonly runs?: readonly string[];
  /** The member that keeps a query for later instead of running it: each call on what it yields runs the query. */
  readonly preparedBy?: string;
  /** Members that put what they are called on into a transaction for good, by its handle or by a `session`: `doc.$session(session)`. */
  readonly adopts?: readonly string[];
  /** Members after which it is for good what they yield: `job.repeatEvery('1 day'); await job.save();`. */
  readonly becomes?: readonly string[];
  /** It is only another name for its first type argument: `Relation<Order>`. */
  readonly isTransparent?: boolean;
  /** It may have methods of the project's own that are not seen. */
  readonly isOpen?: boolean;
  /** A query being built, executed when it is waited for. A call that writes yields it, so that what follows may still say in which transaction. */
  readonly isQuery?: boolean;
  /** Members that return a query's SQL, and do not run it: `knex('orders').insert(order).toString()`. */
  readonly printedBy?: readonly string[];
  /** What the callback of a member is given: `client.withSession((session) => …)`. */
  readonly gives?: Readonly<Record<string, ExternalName>>;
  /** Members that call the function that they are given on the value itself, with what else they are given, and give it back: `schema.plugin(publishing, { topic })`. */
  readonly plugsIn?: readonly string[];
  /** Methods whose class or string argument names the entity or table: `getRepository(Order)`; an empty name is a call of the value itself. */
  readonly targetOf?: readonly string[];
  /** Methods that name it elsewhere: `client.createProducer({ topic: 'orders' })`. */
  readonly targetAt?: Readonly<Record<string, readonly ArgumentPath[]>>;
  /** A call of this member starts something with its own identity: a query runner. */
  readonly identityOf?: readonly string[];
  /** Methods of the object literal given to this member become methods of what it yields: `repository.extend({…})`. */
  readonly extendedBy?: string;
  /**
   * Members whose members are methods of what is made of a value, and what `this` is in these: `schema.methods.rename = …`. An empty name: the
   * members of the value itself, `Order.place = …`.
   */
  readonly collects?: Readonly<Record<string, ExternalName>>;
  /** Calls that add to one of those members, by a name and a function or by an object: `schema.static('close', close)`. */
  readonly collectsBy?: readonly { readonly call: string; readonly into: string }[];
  /** A call whose object has, in a property, methods for what `anyMember` gives, by its name or for `all`: `prisma.$extends({ model: { order: { close } } })`. */
  readonly extendsMembers?: { readonly call: string; readonly property: string; readonly all: string };
  /** A function of its package that gives back the value that it is given: `Prisma.getExtensionContext(this)`. */
  readonly castBy?: ExternalName;
  /** Calls that are given a class whose methods it collects: `schema.loadClass(OrderMethods)`. */
  readonly collectsFrom?: readonly string[];
  /** Members by which an object takes note of an event that it publishes later: `aggregate.apply(event)`. */
  readonly notes?: readonly string[];
  /** Members that give the events it has noted: `bus.publishAll(aggregate.getUncommittedEvents())`. */
  readonly noted?: readonly string[];
  /** Members that load a file and call what that exports with the receiver: `sequelize.import(path)`. */
  readonly loads?: readonly string[];
  /** What an unknown function makes of a value of this type and a name of its package: `require(file)(sequelize, DataTypes)`. */
  readonly makes?: ExternalName;
  /** Values that the code does not open itself are those of the request: they all take part in the transaction that one of them began, or in the ambient one. */
  readonly isShared?: boolean;
  /** Members whose argument is the SQL that what they yield runs: `db.prepare('INSERT …')`. */
  readonly sqlOf?: readonly string[];
  /** Where the constructor is given the SQL that it runs: `new PreparedQuery({ statement })`. */
  readonly sqlAt?: ArgumentPath;
  /** What is published through it goes out only with one of these calls: `pipeline.exec()`. */
  readonly sentBy?: readonly string[];
  /** Members that are told by name what to do: `redis.call('PUBLISH', channel, text)`, `redis.multi([['publish', channel, text]])`. */
  readonly spelled?: readonly string[];
  /** Members that may be given a callback `(error, result)`, which runs when they are done. */
  readonly callbacks?: readonly string[];
  /** Property of what the constructor is given that holds what runs its SQL: what is made is in the transaction of the handle that this uses, `new PgBoss({ db })`. */
  readonly madeIn?: string;
  /**
   * What the project puts on a value of this type is found on every other: by assignment, `app.bus = bus`, and by these calls, each on the type that
   * it is for: `fastify.decorateRequest('bus', bus)`. `finds`: calls that give it under its name, `app.get('bus')`.
   */
  readonly puts?: Readonly<Record<string, ExternalName>>;
  readonly finds?: readonly string[];
  /** It is an application or a router. */
  readonly routing?: Routing;
  /** It is a handler with hooks around it. */
  readonly wraps?: Wrapping;
  /** Events that it tells when a subscriber of its queue has succeeded, with the job and the result: `worker.on('completed', tell)`. */
  readonly completes?: { readonly bus: string; readonly events: readonly string[] };
  /** Each request has one of its own, with whatever was put there for it. */
  readonly isOfRequest?: boolean;
  /** What plug-ins put on it, by the name that they use, where the project itself puts nothing there: `fastify.redis`. */
  readonly plugged?: Readonly<Record<string, ExternalName>>;
  /**
   * What it keeps is there for as long as something runs, and for whatever that calls. `run`: its first argument for the callback, `storage.run(store, work)`.
   * `begin`: the callback sees what is kept, and what it keeps ends with it. `set`, `get`: under the name that is their first argument, or, without one, as a whole.
   */
  readonly keeps?: {
    readonly run?: readonly string[];
    readonly begin?: readonly string[];
    readonly set?: readonly string[];
    readonly get?: readonly string[];
  };
  /** Events that it tells once, when the code that it was given to is done: `response.on('finish', …)`. */
  readonly endsWith?: readonly string[];
  /** A class that extends this type is an entity that saves itself: active record. */
  readonly isEntity?: boolean;
  /** Members that a type argument tells, or a property of one: `c.env` of `Context<{ Bindings: Env }>`. An empty name: those of that are its own, as far as the project puts nothing else there. */
  readonly typed?: Readonly<Record<string, ArgumentPath>>;
  /** Calls that ask for it: the key is their first argument, the thing, or a list of things, their second. */
  readonly asksDecorators?: Readonly<Record<string, Asking>>;
  /** What it creates where the class of its entities isn't known: one that may save itself. */
  readonly creates?: ExternalName;
}
