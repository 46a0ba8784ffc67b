import type {
  InterceptorMatcher,
  HandlerMatcher,
  ContainerMatcher,
  ServiceMatcher,
  ContextMatcher,
  EntryMatcher,
  PlugInMatcher,
} from './wiring.js';
import type { Transport } from '../core/finding.js';
import type { TypeShape } from './type-shape.js';

/** `module:Export` of a type or function of a package: `typeorm:Repository`. Sub-paths of a package count as the package. */
export type ExternalName = `${string}:${string}`;

/** Where a matcher takes a value from: the n-th argument, or a property of it, `target.address` for one within another; of a command, a property of what it was made with. */
export type ArgumentPath = number | { readonly argument: number; readonly property: string };

/**
 * What a member of an external type yields: another type, `this`, the value of an argument (`argument:0`), or an instance of
 * the class given as an argument (`instance-of:0`), a text (`text:INSERT INTO ${}`), or of the entity that the receiver is for, where entities save themselves (`entity`). `data` is nothing that has effects, `merged` the first argument with the members of the others, `picked` the first one with the members that the others name, `bound` the function that is the first one, which has been given the others, `item` one of the list that the first one is, `chunks` that in several lists, `flat` its lists as one, `list:…` a list of that type, and `in:value` what holds the first one under a name. What the receiver carries (transaction, entity, token) is passed on.
 */
export type Yield =
  | ExternalName
  | `text:${string}`
  | 'this'
  | 'entity'
  | 'data'
  | 'merged'
  | 'picked'
  | 'bound'
  | 'item'
  | 'chunks'
  | 'flat'
  | `in:${string}`
  | `argument:${number}`
  | `instance-of:${number}`;

/** What a function is given by a framework: a type, or what a type argument says. */
export type Given = ExternalName | `argument:${number}`;

export interface WriteMatcher {
  /** `stage`: a unit of work takes note of it; a flush writes. */
  readonly effect: 'write' | 'read' | 'stage';
  readonly on: readonly ExternalName[];
  /** An empty name is a call of the value itself. */
  readonly call: readonly string[];
  /** Names that begin so, where the type has no such member: methods that the library makes of the project's names, `order.addItem(…)`. */
  readonly prefixes?: readonly string[];
  /** Only when the SQL in this argument, or the first of them that is a text, changes rows, or that which the receiver was made of: `` sql`…`.execute(db) ``. */
  readonly sql?: ArgumentPath | readonly ArgumentPath[] | 'receiver';
  /** What that is written in, where it is no SQL. */
  readonly language?: 'cypher' | 'aql';
  /** It is done when the call returns. */
  readonly isSync?: boolean;
  /** Only when it is called as the tag of a template; otherwise it helps to make one. */
  readonly isTag?: boolean;
  /** Where what it gives holds the rows: in this property of it, as the first item of a list, or as the list itself. */
  readonly rows?: { readonly property: string } | 'first' | 'itself';
  /** Only when the object that is the first argument, or one in the list that it is, has one of these keys; otherwise it reads: `aggregate([…, { $merge }])`. */
  readonly stages?: readonly string[];
  /** Calls of these names give a list of rows. */
  readonly many?: readonly string[];
  /** Calls of these names give a list of rows, where `rows` says, beside their number. */
  readonly counted?: readonly string[];
  /** Calls of these names give one row. */
  readonly one?: readonly string[];
  /** Argument that names the entity, when it is a class: `manager.save(Order, …)`; or is the entity itself. */
  readonly target?: ArgumentPath;
  /** Property of an argument that holds the handle of the transaction, `{ transaction: t }`, or the argument that is the handle. */
  readonly joins?: string | number;
  /** How a call says whether the ORM opens a transaction for it: by an option, `{ transaction: false }`, or by a method of the builder. */
  readonly implicitTransactionBy?: { readonly option: string } | { readonly method: string };
  /** Only when the first argument is one of these: `client.send(new PutItemCommand({…}))`. */
  readonly commands?: readonly ExternalName[];
}

export interface PublishMatcher {
  /**
   * `request`: somebody waits for the reply. `dispatch`: a call of the one subscriber there is, in this process: no message can be lost. `signal`: one of whoever
   * listens to this very object: nobody misses it, only what they publish.
   */
  readonly effect: 'publish' | 'request' | 'dispatch' | 'signal';
  readonly on: readonly ExternalName[];
  readonly call: readonly string[];
  readonly bus: string;
  readonly transport: Transport;
  /** First one that is a non-empty string names the destination; a class instance gives its class. */
  readonly destination: readonly ArgumentPath[];
  /** Names that begin so, where the type has no such member: commands that the project adds to a client, `redis.enqueueOrder(…)`. */
  readonly prefixes?: readonly string[];
  /** The arguments name jobs as those of Bull's `add` and `addBulk` do. */
  readonly namesJobs?: boolean;
  /** What carries it, if that keeps no message for a subscriber that is not connected. Its findings are warnings that name this. */
  readonly notKeptBy?: string;
  /** Only who is connected at that moment gets it, and the scan knows them: one whose listeners only look on is no finding. */
  readonly isFleeting?: boolean;
  /** Where the arguments name no destination, what the receiver was made for does: a queue, a topic. `first`: it does so also where they do. */
  readonly isForOne?: boolean | 'first';
  /** The event is of the class of the project that the call is made on: `OrderPlaced.dispatch(order)`. */
  readonly isOfClass?: boolean;
  /** Only when the first argument is one of these: `client.send(new PublishCommand({…}))`. */
  readonly commands?: readonly ExternalName[];
  /** Of a queue in a database: which one that is. */
  readonly database?: Database;
  /** Property of an argument that holds what runs its SQL, `{ db }`: the job is in the transaction of the handle that this uses, or else in that of the receiver. Otherwise the queue has a connection of its own. */
  readonly joins?: string;
  /** What a message calls the address of its reply: what is sent there answers a request, `channel.sendToQueue(message.properties.replyTo, …)`. */
  readonly replyTo?: string;
  /** The call returns no promise. The caller waits for the broker by awaiting this method afterwards. */
  readonly confirmedBy?: string;
  /** Where this is given, somebody waits for the reply. */
  readonly asks?: ArgumentPath;
  /** Members of what the call gives by which one waits for the answer: `const job = await queue.add(…); return job.waitUntilFinished(events);`. */
  readonly answeredBy?: readonly string[];
  /** What a message that was received calls its body: where this is sent once more because handling it has failed, nothing new is said. */
  readonly received?: string;
  /** Only where the text of an argument says that it is a bus: the path of a request. */
  readonly only?: { readonly argument: ArgumentPath; readonly matches: RegExp };
  /** Destinations that are no events: `error` of an emitter. */
  readonly except?: readonly string[];
  /** Where this is given, it goes to a person and no service: `PhoneNumber` of a text message. */
  readonly unless?: ArgumentPath;
  /** Only where the project calls one of these members somewhere: `commit` of an aggregate tells nobody before `mergeObjectContext` has connected it. */
  readonly connectedBy?: readonly string[];
  /** An argument that makes up for a missing call of `connectedBy`, such as the name of a queue. */
  readonly connectedIf?: { readonly argument: ArgumentPath; readonly matches: RegExp };
  /** What the project has put there publishes in its place, `bus.publisher = …`: its method for each call. */
  readonly through?: {
    readonly on: ExternalName;
    readonly member: string;
    readonly calls: Readonly<Record<string, string>>;
  };
  /** Packages that put a publisher of their own into such a bus: where one is imported, its events leave the process. */
  readonly carriedBy?: readonly string[];
  /** Of the calls, those that publish what the receiver has taken note of. */
  readonly tellsNoted?: readonly string[];
  /** Of a request: who waits for it has the reply, whether or not it is looked at. Otherwise one whose reply nobody looks at is a command. */
  readonly isCall?: boolean;
  /** Of a request: it gives an observable, and sends nothing before somebody subscribes to that. */
  readonly isCold?: boolean;
  /** A job that runs again and again: where the code itself fixes what it is known by, it is a schedule of the service and no event; nowhere: by what it was made for. `when`: only where this argument is given. */
  readonly repeats?: { readonly by: readonly ArgumentPath[]; readonly when?: ArgumentPath };
  /** What becomes the message body; with `of`, an argument of the call that made the receiver: `queue.createJob(data).save()`. */
  readonly message: ArgumentPath | { readonly argument: number; readonly of: string };
  readonly route?:
    | { readonly transport: 'nest'; readonly pattern: ArgumentPath }
    | { readonly transport: 'amqp'; readonly exchange: ArgumentPath; readonly routingKey: ArgumentPath }
    | { readonly transport: 'amqp'; readonly queue: ArgumentPath };
}

/** A function of a database that stores a job, and so in the transaction of the connection that runs it: `SELECT graphile_worker.add_job('pack', …)`. */
export interface JobFunction {
  /** In lower case. */
  readonly name: string;
  readonly bus: string;
  readonly database: Database;
}

/** A method of an outbox library that stores messages in the transaction it is given. */
export interface StoreMatcher {
  readonly on: ExternalName;
  readonly call: string;
  /** Index of the argument that is the handle of the transaction. */
  readonly transaction: number;
  /** Index of the argument that is a message or a list of messages, and the property that names the destination of each. */
  readonly messages: { readonly argument: number; readonly destination: string };
}

/** What a library keeps its data in, where that is always the same. */
export type Database = 'postgres' | 'mysql' | 'sqlite' | 'mongodb' | 'dynamodb';

export type EffectMatcher = WriteMatcher | PublishMatcher;

/** What something yields, or, where the project imports one of the packages, what is named with that. */
export interface OfAdapter {
  readonly yields: ExternalName;
  readonly besides?: Readonly<Record<string, ExternalName>>;
}

/** The ORM and the operation by which a transaction writes at its end. */
export interface Flush {
  readonly orm: string;
  readonly operation: string;
}

export type TransactionMatcher =
  /**
   * The callback runs inside; its first parameter is the handle. `opens`: without a callback, the call opens a transaction and yields its
   * handle, which `imperative` ends. `batch`: an array of writes in place of the callback runs inside.
   * `joins`: property of an argument that holds the handle of the transaction that this one is a savepoint of.
   * `bindsModels`: models among the arguments are passed to the callback before the handle, and their queries take part.
   * `ambientBy`: where the project calls this static method, or calls it with this text, `set('name')`, every write inside takes part.
   */
  | {
      readonly style: 'callback';
      readonly on: readonly ExternalName[];
      readonly call: readonly string[];
      readonly handle: ExternalName;
      readonly opens?: boolean;
      readonly batch?: boolean;
      readonly joins?: string;
      readonly ambientBy?: string;
      readonly bindsModels?: boolean;
    }
  /** Without `open`, it is open from when it is there. `flushes`: what the function has read or staged is written before the commit. */
  | {
      readonly style: 'imperative';
      readonly on: readonly ExternalName[];
      readonly open?: string;
      readonly commit: string;
      readonly rollback: string;
      readonly flushes?: Flush;
    }
  /** Gives back the function that it is given; each call of that runs in a transaction, and so does every write in it: `db.transaction(fn)(order)`. */
  | { readonly style: 'wrapper'; readonly on: readonly ExternalName[]; readonly call: readonly string[] }
  /** A call with the SQL that opens or ends a transaction: `client.query('BEGIN')`. */
  | {
      readonly style: 'statement';
      readonly on: readonly ExternalName[];
      readonly call: readonly string[];
      readonly sql: readonly ArgumentPath[];
    }
  /**
   * `joins`: `all` when every write of the ORM takes part, `handle` when only writes through the library's own handle do. `handle`: the
   * callback is given one of the ambient transaction. `flushes`: what was read or staged inside is written at its end.
   */
  | {
      readonly style: 'decorator';
      readonly decorator: ExternalName;
      readonly joins: 'all' | 'handle';
      readonly flushes?: Flush;
    }
  | {
      readonly style: 'ambient-callback';
      readonly on: readonly ExternalName[];
      readonly call: readonly string[];
      readonly joins: 'all' | 'handle';
      readonly handle?: ExternalName;
      readonly flushes?: Flush;
    }
  /** The callback runs in the transaction of the receiver, which the call opens and commits; writes join that by naming the receiver. */
  | { readonly style: 'session'; readonly on: readonly ExternalName[]; readonly call: readonly string[] }
  /** The callback runs after the commit of the transaction whose handle it is called on, or else of the ambient one. `event`: only when this is the first argument, `trx.after('commit', tell)`. */
  | {
      readonly style: 'after-commit';
      readonly on: readonly ExternalName[];
      readonly call: readonly string[];
      readonly event?: string;
    };

export type SubscriberMatcher =
  /**
   * With `method`, the decorator stands on the class, and this method is the subscriber. Arguments that are classes each name a destination.
   * `within`: a decorator of the class, whose arguments name the destination instead. `completed`: a decorator of the methods of that class which run when the subscriber has succeeded; with `event`, only when that is its argument.
   */
  | {
      readonly by: 'decorator';
      readonly decorator: ExternalName;
      readonly bus: string;
      readonly destination: readonly ArgumentPath[];
      readonly method?: string;
      /** It takes only the jobs that its argument names, as Bull's `@Process` does. */
      readonly namesJobs?: boolean;
      readonly within?: ExternalName;
      readonly completed?: { readonly decorator: ExternalName; readonly event?: string };
    }
  /**
   * The callbacks that are there are the subscribers; in place of one, an object of them, whose names are the destinations. An empty name is
   * the constructor. `events`: only when the first argument is one of these, `client.on('message', …)`. `isForOne`: the constructor names the one queue.
   * `isAround`: the function that the call stands in is the subscriber, of the events whose classes are given; with the decorator `gives`, its operators make commands of them, which the bus runs. Without callbacks, the call tells
   * the destination of those that a later call on the same receiver gives: `consumer.subscribe({ topic })`, `consumer.run({ eachMessage })`.
   * `picks`: an operator that picks events by their classes from the stream that the callback is given to, `bus.pipe(ofType(OrderPlaced)).subscribe(tell)`; without one, it hears all.
   * `method`: in place of a callback, a list may have classes with this method, and the name of another one: `emitter.on(OrderPlaced, [TellSales, 'placed'])`.
   */
  | {
      readonly by: 'call';
      readonly on: readonly ExternalName[];
      readonly call: readonly string[];
      readonly bus: string;
      readonly destination: readonly ArgumentPath[];
      readonly callback: readonly ArgumentPath[];
      readonly events?: readonly string[];
      readonly isForOne?: boolean;
      readonly isAround?: boolean;
      readonly gives?: ExternalName;
      readonly method?: string;
      readonly picks?: string;
      /** It takes only the jobs that its first argument names, as Bull's `process` does. */
      readonly namesJobs?: boolean;
      /** In place of the callback it takes the path of a file that exports one, which runs in a process of its own. */
      readonly takesPath?: boolean;
    }
  /** A loop over a value of these types is the subscriber: `for await (const message of subscription)`. */
  | { readonly by: 'loop'; readonly on: readonly ExternalName[]; readonly bus: string };

/** An event for which an ORM calls hooks. */
export interface HookEvent {
  /** What stands for the write in a report: `AfterInsert`. */
  readonly name: string;
  /** Whether the hook runs before the write is committed. `as-written`: only if the write that fires it is in a transaction. `unknown`: not modelled. */
  readonly isInside: boolean | 'as-written' | 'unknown';
  /** Methods, or types of builders, whose writes fire the event; the usual one first. Absent: all. */
  readonly firedBy?: readonly string[];
  /** Those of them for which the ORM opens a transaction around the hook. */
  readonly implicitTransaction?: {
    readonly of: readonly string[];
    /** The ORM opens none if the project sets this option to `false`, or imports one of these drivers and does not set it to `true`. */
    readonly unless?: { readonly option: string; readonly drivers: readonly string[] };
  };
}

/** A function that an ORM calls around a write. */
export interface HookMatcher extends HookEvent {
  /** A decorator of the function; with `method`, a decorator of its class, an interface that this implements, or a class that it extends. */
  readonly by: ExternalName;
  readonly method?: string;
  /** The method of a subscriber that returns the entities it listens to. */
  readonly entitiesBy?: string;
}

/** A call that gives an ORM functions which it calls around its writes: `schema.post('save', tell)`. */
export interface HookCall {
  /** `module:*` with the decorator's name among `call`: a decorator of a class. */
  readonly on: readonly ExternalName[];
  readonly call: readonly string[];
  /**
   * Where the functions are: behind the text, or list of texts, that names the event; in a call whose own name says it; or in an object,
   * each under the name of its event, which may lie below the name of an entity.
   */
  readonly given:
    | { readonly event: ArgumentPath | 'call'; readonly callback: readonly ArgumentPath[] }
    | { readonly object: ArgumentPath; readonly byEntity?: boolean };
  /** The events that are writes. */
  readonly events: Readonly<Record<string, HookEvent>>;
  /** Events that no write fires. If this is given, a hook for any other event is not modelled. */
  readonly unrelated?: RegExp;
  /** What it works on, which has the methods of what the call is made on: `this` for these events, and with `isGiven` also its first parameter. */
  readonly row?: { readonly yields: ExternalName; readonly events: readonly string[]; readonly isGiven: boolean };
  /** The hook itself runs the write, by calling this parameter of its, or property of that. */
  readonly through?: { readonly parameter: ArgumentPath; readonly yields: ExternalName };
}

/** What one library means to the analysis. Data first; unknown means no effect. */
export interface StackAdapter {
  /** Kebab-case. */
  readonly name: string;
  /** Packages that switch the adapter on. */
  readonly enablers: readonly string[];
  /** Exports by which a client is known that a generator makes into the project: where its files are not there, they are those of the first enabler. */
  readonly generated?: readonly string[];
  readonly types?: Readonly<Record<ExternalName, TypeShape>>;
  /** Types that are declared for every file, where the project depends on the library: nobody imports them. */
  readonly globals?: Readonly<Record<string, ExternalName>>;
  /** Variables that every file has, or that functions are given under this very name: `strapi`. `module:*` is what the package exports. */
  readonly variables?: Readonly<Record<string, ExternalName>>;
  /** Folders whose files every other file has under their names, and what those are: `Order` for `api/models/Order.js`. */
  readonly folders?: Readonly<Record<string, ExternalName | 'exports'>>;
  /** Files beside a manifest in which a tool declares types of the project for every file: `worker-configuration.d.ts`. */
  readonly declarations?: readonly string[];
  /** Other names of the same type: sub-types, and names of older versions. */
  readonly aliases?: Readonly<Record<ExternalName, ExternalName>>;
  /** For another package's interface, this package's class that stands for it in a project that imports this package. */
  readonly implementations?: Readonly<Record<ExternalName, ExternalName>>;
  /** Names of writes that nothing else has: they say it even where it isn't known what they are called on. */
  readonly unmistakable?: readonly string[];
  /** Packages whose functions run those that they are given, also in a list or an object, until each has called back: `async.waterfall([find, save], done)`. */
  readonly sequencers?: readonly string[];
  /** Packages whose functions describe work, which is done by whoever is given that: `Effect.gen(function* () { … })`. */
  readonly describers?: readonly string[];
  /** Functions called `pipe` or `flow` that do the steps which they are given, each with what the one before gives: `pipe(order, save, TE.chain(tell))`. */
  readonly pipes?: readonly ExternalName[];
  /** Packages whose functions go over the list that is their first argument, as the methods of lists do: `_.find(orders, isOpen)`. */
  readonly listHelpers?: readonly string[];
  /** Packages whose functions run those that they are given at set times, each as a task of its own: `schedule('0 8 * * 1', sendLetters)`. */
  readonly schedulers?: readonly string[];
  /** Packages that load the files of a folder and give what each exports, by its name. */
  readonly folderLoaders?: readonly string[];
  /** Exports that are no functions. */
  readonly exported?: Readonly<Record<ExternalName, ExternalName>>;
  /** What calling a function of a package yields. */
  readonly functions?: Readonly<Record<ExternalName, Yield>>;
  /** Constructors and functions that say elsewhere than in their first argument what queue or topic they make something for: `new QueueClient(url, 'orders')`. */
  readonly madeFor?: Readonly<Record<ExternalName, readonly ArgumentPath[]>>;
  /** What a path into a package exports as a whole: `aws-sdk/clients/sns`. */
  readonly paths?: Readonly<Record<string, ExternalName>>;
  readonly effects?: readonly EffectMatcher[];
  /** The database that its writes go to; absent: one of several. */
  readonly database?: Database;
  readonly jobs?: readonly JobFunction[];
  readonly stores?: readonly StoreMatcher[];
  readonly transactions?: readonly TransactionMatcher[];
  readonly subscribers?: readonly SubscriberMatcher[];
  readonly hooks?: readonly HookMatcher[];
  readonly hookCalls?: readonly HookCall[];
  readonly entries?: readonly EntryMatcher[];
  readonly handlers?: readonly HandlerMatcher[];
  readonly plugIns?: readonly PlugInMatcher[];
  /** Types of functions, and what these are given: `RequestHandler`; of an object that has functions, each of them, `ExportedHandler.fetch`. `argument:0`: what the first type argument says. */
  readonly signatures?: Readonly<Record<ExternalName, readonly Given[]>>;
  readonly interceptors?: readonly InterceptorMatcher[];
  /** Functions that make one decorator of those that they are given. */
  readonly composers?: readonly ExternalName[];
  /** Functions that make a decorator which puts their second argument under the key in their first: `SetMetadata('silent', true)`. */
  readonly markers?: readonly ExternalName[];
  /** Functions that make a decorator of parameters of a function, and what the second parameter of that is. */
  readonly parameterMakers?: Readonly<Record<ExternalName, ExternalName>>;
  /** Functions whose callbacks run when what comes before has `failed`, or `either` when it goes on or when it has failed: the second one, or that called `error` in an object. */
  readonly continuations?: Readonly<Record<ExternalName, 'failed' | 'either'>>;
  readonly containers?: readonly ContainerMatcher[];
  readonly services?: readonly ServiceMatcher[];
  readonly contexts?: readonly ContextMatcher[];
  /** Decorators that give the injection token of a parameter or field in their first argument. */
  readonly injectors?: readonly ExternalName[];
  /** What a parameter or field with one of these decorators or tokens is, where its declared type does not tell. */
  readonly injects?: Readonly<Record<ExternalName, ExternalName>>;
  /** Functions that are given a list of objects, and what then stands for the token in the `name` of each: `ClientsModule.register([{ name: 'ORDERS' }])`. */
  readonly registers?: Readonly<Record<ExternalName, ExternalName>>;
  /** Those that ask for everything that the token stands for. */
  readonly multiInjectors?: readonly ExternalName[];
  /** Decorators that say beside the token which of several bindings is meant: `@named('cold')`. */
  readonly qualifiers?: readonly ExternalName[];
  /** Parameter and field decorators that give a value whatever its declared type: `@InjectTransaction()`. */
  readonly injected?: readonly (OfAdapter & { readonly decorator: ExternalName; readonly ambient: boolean })[];
  /** Members of these types are handles of the ambient transaction. */
  readonly ambientHandles?: readonly (OfAdapter & { readonly on: ExternalName; readonly member: string })[];
  /** Class decorators whose argument lists providers of a dependency injection container. */
  readonly modules?: readonly ExternalName[];
}
