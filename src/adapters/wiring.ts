/** How frameworks and containers put a project together, as adapters describe it. */
import type { Entry } from '../core/finding.js';
import type { ExternalName, ArgumentPath } from './adapter.js';

/** Code that a framework runs around a handler, and that calls it: `@UseInterceptors(Transactional)`. */
export interface InterceptorMatcher {
  /** Its arguments are the classes, or instances of them. */
  readonly decorator: ExternalName;
  /** Token of the classes that are around every handler. */
  readonly token: ExternalName;
  readonly method: string;
  /** What its first parameter is. */
  readonly gives: ExternalName;
  /** The method of its second parameter that calls the handler. */
  readonly next: string;
  /** Calls of its first parameter that give the handler, and the class of that: their decorators may be asked for. */
  readonly tells: { readonly handler: string; readonly owner: string };
}

/** A call that gives a framework the functions which it runs for requests: `router.post('/orders', place)`; an empty name is the constructor. */
export interface HandlerMatcher {
  readonly on: readonly ExternalName[];
  readonly call: readonly string[];
  /** What their first parameters are; null: data, or what the project gives. Where the project calls one itself, with less than these, the framework adds the others. */
  readonly gives: readonly (ExternalName | null)[];
  /** Only when the first argument is one of these: `fastify.addHook('preHandler', begin)`. */
  readonly events?: readonly string[];
  /** What `this` is in them. */
  readonly self?: ExternalName;
  /** Each is done before what stands behind its call, though nobody writes `await`: steps of a workflow. */
  readonly isWaited?: boolean;
}

/** How applications and routers are put together, as far as that tells which middlewares run behind which routes. */
export interface Routing {
  /** Calls that add a route. */
  readonly routes: readonly string[];
  /** The call that adds a middleware; with `events`, only when its first argument is one of these. */
  readonly use: string;
  readonly events?: readonly string[];
  /** Which part of a middleware runs behind the route: what follows `next()`, what listens to these events of the response, or all of it, wherever it is added. */
  readonly behind: 'next' | readonly string[] | 'all';
  /** Calls that put a router or a plug-in below it. */
  readonly mounts: readonly string[];
  /** Calls that are given only a path, and yield a router for that: `router.route('/orders')`. */
  readonly branches?: readonly string[];
  /** The path of a middleware covers those below it only where it ends in `*`. */
  readonly isExact?: boolean;
}

/** The members of a handler that a package has wrapped: `middy(place).use({ after: tell })`. */
export interface Wrapping {
  /** The call that gives it the handler, where it was made without one. */
  readonly handler: string;
  /** The call that is given objects with hooks. */
  readonly use: string;
  /** The hooks: properties of those objects, and calls that are given one. */
  readonly before: string;
  readonly after: string;
  /** Where the first parameter of a hook has the result of the handler. */
  readonly result: string;
}

/** Functions that a framework calls with the application as plug-ins, found without seeing who registers them. */
export interface PlugInMatcher {
  /** Packages, and beginnings of the names of packages: who registers one of them is a plug-in, or starts the application. */
  readonly family: readonly string[];
  /** Packages that are a function around a plug-in: `fp(async (fastify) => …)`. */
  readonly wrappers: readonly string[];
  /** Those of the family that register what the files of a folder export: `register(autoload, { dir })`. */
  readonly loaders: readonly string[];
  /** The call that registers one. */
  readonly call: string;
  readonly gives: ExternalName;
}

/** What a token of a container stands for: an instance of the class that is given, the value itself, what a function gives, or what another token stands for. */
export type Use = 'class' | 'value' | 'factory' | 'existing';

/** A call by which a container is told what a token stands for. An empty name is a call of the value itself: `bind(TOKEN)`. */
export type BindingMatcher =
  /**
   * The token is the first argument; what it stands for is given to the call behind, `bind(TOKEN).to(Orders)`; `self`: the token itself.
   * `named`: calls further behind, whose arguments are what parameters must ask for beside the token.
   */
  | {
      readonly by: 'next';
      readonly call: readonly string[];
      readonly uses: Readonly<Record<string, Use | 'self'>>;
      readonly named: readonly string[];
    }
  /** The token is the first argument, what it stands for the second; without that, the token itself. */
  | { readonly by: 'argument'; readonly call: readonly string[]; readonly use: Use }
  /** An object in this argument, or each of a list of them, says it: the property that is there tells how, and where `token` is none of its properties, the first argument is the token. */
  | {
      readonly by: 'object';
      readonly call: readonly string[];
      readonly argument: number;
      readonly token?: string;
      readonly uses: Readonly<Record<string, Use>>;
    }
  /** The names in an object are the tokens, or the first argument is; functions around what they stand for say how: `register({ orders: asClass(Orders).singleton() })`. */
  | { readonly by: 'names'; readonly call: readonly string[]; readonly uses: Readonly<Record<ExternalName, Use>> }
  /** Each argument is one of those that this token of the package stands for: `useGlobalInterceptors(new Audit(), new Events())`. */
  | { readonly by: 'each'; readonly call: readonly string[]; readonly token: ExternalName }
  /** Patterns of files: each stands for what it exports, by its own name, as `camelCase` where the options say so. */
  | { readonly by: 'files'; readonly call: readonly string[] };

/** A dependency injection container: how it is told what tokens stand for, and how it is asked. */
export interface ContainerMatcher {
  readonly on: readonly ExternalName[];
  readonly binds: readonly BindingMatcher[];
  /** Decorators that say it, for the class that they stand on, or as an object or a list of them: `@registry([{ token: 'Orders', useClass: Orders }])`. */
  readonly decorators?: readonly {
    readonly decorator: ExternalName;
    readonly token: ArgumentPath | Extract<BindingMatcher, { by: 'object' }>;
  }[];
  /** Functions of the package that say it: `Module('loyalty', { service: Loyalty })`, `Layer.succeed(Orders, orders)`. */
  readonly told?: readonly {
    readonly by: ExternalName;
    readonly binding: Extract<BindingMatcher, { by: 'object' | 'argument' }>;
  }[];
  /** What the framework itself has put there, by the text or the name of its token: `order`, `Modules.ORDER`. What the project says goes before. */
  readonly holds?: Readonly<Record<string, ExternalName>>;
  /** Calls that give what their first argument stands for: one thing, everything in a list, the one of the name in the second argument, or what it makes of the argument itself. */
  readonly gives: Readonly<Record<string, 'one' | 'all' | 'named' | 'made'>>;
  /** What factories are given. */
  readonly factories: readonly ExternalName[];
  /**
   * It calls what these functions are given with an object that has everything under its name, `cradle`; where the project has one of the words `classic`, it
   * may give each parameter what that is called.
   */
  readonly byName?: {
    readonly cradle: ExternalName;
    readonly classic: readonly string[];
    readonly functions: readonly ExternalName[];
    /** Functions that are given patterns of files, which export what is to be called so. */
    readonly files: readonly ExternalName[];
  };
  /** What importing a package puts on values of a framework's type: `req.container`. */
  readonly hung?: readonly { readonly module: string; readonly on: ExternalName; readonly name: string }[];
}

/**
 * An object of the project that a framework makes a service of: `this` in its functions is that service, which has the functions under `methods`, and those of
 * its mixins. An object counts that has one of the groups and one more of these properties, in a project that imports the package.
 */
export interface ServiceMatcher {
  readonly packages: readonly string[];
  readonly self: ExternalName;
  readonly properties: readonly string[];
  readonly methods: string;
  readonly mixins: string;
  /** Functions, or objects with a `handler`, by the property that they are in, and what they are given. `subscribes`: their names are destinations of this bus. */
  readonly groups: Readonly<Record<string, { readonly gives: readonly ExternalName[]; readonly subscribes?: string }>>;
  /** The service has what calls these: `this.actions.create()`; others call them by the names of both, `broker.call('orders.create')`. */
  readonly callable: string;
  /** Those that write and that nobody spells out, by the mixin that has them, or by what a function of a package gives for all of them; `on`: the type whose members they are, `this.actions.create()`. */
  readonly stores: { readonly on: ExternalName; readonly names: Readonly<Record<ExternalName, readonly string[]>> };
  /** The property of a service, or of one action, that has the hooks of actions, and the two kinds of them. */
  readonly hooks: { readonly property: string; readonly before: string; readonly after: string };
  /** Decorators of classes that are services, and of their actions. */
  readonly decorated: { readonly service: readonly ExternalName[]; readonly action: readonly ExternalName[] };
  /** Properties that are what the service has under that name: `adapter`. */
  readonly kept: readonly string[];
  /** Functions of the object itself that are called behind a write of the service, and what they are given; null: data. */
  readonly afterWrite: {
    readonly orm: string;
    readonly names: readonly string[];
    readonly gives: readonly (ExternalName | null)[];
  };
}

/** What a framework hands to every handler: an object that the project makes for each request. */
export interface ContextMatcher {
  readonly packages: readonly string[];
  /** What stands for it: its members are those of what is made. */
  readonly type: ExternalName;
  /** Calls, or constructors, that are given the object, or the function that makes it; `type`: their type argument says what it is. `member`: it is only this member of the context. */
  readonly made: readonly {
    readonly by: readonly ExternalName[];
    readonly from: ArgumentPath | 'type';
    readonly member?: string;
  }[];
  /** The call by which a middleware hands on more of it: `next({ ctx: { user } })`. */
  readonly passedBy?: { readonly call: string; readonly at: ArgumentPath };
  /** Objects that have one of these properties hold functions for requests, which are given this; null: data. */
  readonly resolvers?: { readonly roots: readonly string[]; readonly gives: readonly (ExternalName | null)[] };
}

/** Who calls a function that nothing in the project calls. */
export interface EntryMatcher {
  /** On the method, or on its class. */
  readonly decorator: ExternalName;
  readonly entry: Entry;
  /** For class decorators: only this method. */
  readonly method?: string;
}
