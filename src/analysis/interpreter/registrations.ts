import type { CallFact, Expression, FunctionFact } from '../../ir/facts.js';
import { dotted, expressionsBelow } from '../../ir/visit.js';
import { alternatives, type Value } from '../domain/values.js';
import { ERROR_PARAMETER } from '../heuristics/control-flow.js';
import { CONSUMER_METHOD, JOB_FACTORY, SUBSCRIBE_METHOD } from '../heuristics/unknown-packages.js';
import type { Program } from '../symbols/program.js';
import { ROUTE_METHODS } from './named-calls.js';
import type { InterpreterState } from './state.js';

/** Web frameworks. Their callbacks (routes, hooks, procedures) run later, once per request. */
const FRAMEWORKS = new Set([
  'express',
  'express-promise-router',
  'koa-router',
  '@koa/router',
  'koa',
  'fastify',
  'hono',
  'restify',
  'polka',
  '@hapi/hapi',
  'elysia',
  'itty-router',
  'h3',
  '@trpc/server',
  '@tinyhttp/app',
  'find-my-way',
]);
/** Methods of those frameworks that register a callback, in addition to `ROUTE_METHODS`. */
const OTHER_REGISTRATION_METHODS: ReadonlySet<string> = new Set([
  'addHook',
  'register',
  'openapi',
  'param',
  'ws',
  'any',
  'onError',
  'onRequest',
  'procedure',
  'input',
  'output',
  'query',
  'mutation',
  'subscription',
  'middleware',
]);

/** Packages that read a command line: each run of the program does the work of one command. */
const COMMAND_LINES = new Set(['yargs', 'commander', 'cac', 'sade', '@caporal/core', 'vorpal']);
const COMMAND_METHODS: ReadonlySet<string> = new Set(['command', 'action']);

/** Packages that offer tools to language models. Each tool runs separately, on request. */
const TOOL_SERVERS = new Set(['@modelcontextprotocol/sdk', '@modelcontextprotocol/server', 'fastmcp']);
const TOOL_METHODS: ReadonlySet<string> = new Set([
  'tool',
  'registerTool',
  'addTool',
  'resource',
  'registerResource',
  'addResource',
  'prompt',
  'registerPrompt',
  'addPrompt',
]);

/** True if a call only registers handlers, for requests or for messages of a package without an adapter. They run later and independently. `object` is the receiver, or else the callee. */
export function registersHandlers(state: InterpreterState, file: string, fact: CallFact, object: Value): boolean {
  const { callee, args } = fact;
  if (args[0]?.kind === 'string' && (END_EVENTS.has(args[0].value) || closesResponse(callee, args[0].value)))
    return false;
  const receivers = withoutStubs(alternatives(object), callee);
  if (!receivers.every((value) => isUnmodelled(state, value))) return false;
  if (isNamedHandler(state.program, file, fact)) return true;
  if (makesJob(fact) && alternatives(object).every((value) => (packageOf(value) ?? '') !== '')) return true;
  if (callee.kind !== 'member') return callee.kind === 'index' && alternatives(object).some(isFrameworkValue); // `app[method](…)`
  if (
    (ROUTE_METHODS.has(callee.name) || OTHER_REGISTRATION_METHODS.has(callee.name)) &&
    alternatives(object).some(isFrameworkValue)
  )
    return true;
  if (
    COMMAND_METHODS.has(callee.name) &&
    alternatives(object).some((value) => COMMAND_LINES.has(packageOf(value) ?? ''))
  )
    return true;
  if (TOOL_METHODS.has(callee.name) && alternatives(object).some((value) => TOOL_SERVERS.has(packageOf(value) ?? '')))
    return true;
  if (
    CONSUMER_METHOD.test(callee.name) &&
    args.length > 0 &&
    !isLocalObservable(callee.object) &&
    receivers.every((value) => (packageOf(value) ?? '') !== '')
  )
    return true;
  if (
    SUBSCRIBE_METHOD.test(callee.name) &&
    args.length > 1 &&
    args[0]?.kind !== 'function' &&
    callee.object.kind !== 'call'
  )
    return true;
  if (callee.name === 'route')
    return args[0]?.kind === 'object' && args[0].properties.some(({ name }) => name === 'handler');
  return ROUTE_METHODS.has(callee.name) && (isPath(args[0]) || isRouteChain(callee.object));
}

/** Beside a package's client, drops the object literals that lack the method: `isOn ? new Bus() : { isOn: () => false }`. */
function withoutStubs(receivers: readonly Value[], callee: Expression): readonly Value[] {
  if (callee.kind !== 'member' || receivers.every((value) => packageOf(value) === undefined)) return receivers;
  return receivers.filter((value) => value.kind !== 'object' || value.fields.has(callee.name));
}

function isFrameworkValue(value: Value): boolean {
  const module = packageOf(value) ?? '';
  return FRAMEWORKS.has(module) || module.endsWith('router');
}

/** True for `const sweep = createJob(() => carts.expire(), 60_000)`. If the result is discarded, the function is an ordinary callback. */
function makesJob({ callee, discarded }: CallFact): boolean {
  return !discarded && (callee.kind === 'name' || callee.kind === 'member') && JOB_FACTORY.test(callee.name);
}

/** Expression kinds that may be a handler: `place`, `orders.place`, `async () => …`. */
const HANDLER_KINDS: ReadonlySet<string> = new Set(['function', 'name', 'member']);

/** Events that fire once, after the current code: `response.on('finish', …)`, `stream.once('end', …)`. */
export const END_EVENTS: ReadonlySet<string> = new Set(['finish', 'end']);

/** True for `res.on('close', …)`, which also fires after the handler. A connection's or server's `close` has no such order. */
export function closesResponse(callee: Expression, event: string): boolean {
  return event === 'close' && /(?:^|\.)(?:res|response)\.(?:on|once)$/.test(dotted(callee) ?? '');
}

/** True for an unawaited call that registers a function under a name: `bot.command('join', async (ctx) => …);`. */
function isNamedHandler(program: Program, file: string, { args, discarded, awaited }: CallFact): boolean {
  const last = args.at(-1);
  if (
    !discarded ||
    awaited ||
    args.length < 2 ||
    args[0]?.kind !== 'string' ||
    last === undefined ||
    !HANDLER_KINDS.has(last.kind)
  )
    return false;
  const named = last.kind === 'function' ? null : program.lookup(file, dotted(last) ?? '');
  const handler =
    last.kind === 'function'
      ? program.functionFact(file, last.id)
      : named?.kind === 'function'
        ? program.functionFact(named.file, named.id)
        : null;
  const first = handler?.parameters[0]?.binding;
  return first?.kind !== 'name' || !ERROR_PARAMETER.test(first.name); // `(error, result) => …` is a completion callback
}

/** True if a function registers routes: `module.exports = (app) => { app.post('/orders', orders.place); }`. */
export function registersRoutes({ body }: FunctionFact): boolean {
  return expressionsBelow(body).some(
    (e) =>
      e.kind === 'call' &&
      e.callee.kind === 'member' &&
      ROUTE_METHODS.has(e.callee.name) &&
      e.args.length > 1 &&
      isPath(e.args[0]),
  );
}

/** RxJS functions that wrap work started here, so a subscriber runs after that work. */
const OBSERVABLE_FACTORIES = new Set(['from', 'of', 'defer', 'forkJoin', 'zip']);

/** True for an observable that is created in place: `from(orders.save(order)).pipe(…)`. */
function isLocalObservable(e: Expression): boolean {
  if (e.kind !== 'call') return false;
  return e.callee.kind === 'name'
    ? OBSERVABLE_FACTORIES.has(e.callee.name)
    : e.callee.kind === 'member' && e.callee.name === 'pipe' && isLocalObservable(e.callee.object);
}

/** True if a value is unknown, or comes from a web framework or a package without an adapter. */
function isUnmodelled({ catalog }: InterpreterState, value: Value): boolean {
  const module = packageOf(value);
  return value.kind === 'unknown' || (module !== undefined && (FRAMEWORKS.has(module) || catalog.isForeign(module)));
}

/** The package that a value comes from, if that is known. */
export function packageOf(value: Value): string | undefined {
  return value.kind === 'external' || value.kind === 'symbol'
    ? value.module
    : value.kind === 'unknown'
      ? value.foreign
      : undefined;
}

/** Whether an expression looks like a route path: `'/orders'`, `'*'`, or a template that starts with a prefix and a slash. */
function isPath(e: Expression | undefined): boolean {
  if (e?.kind === 'array') return isPath(e.items[0]);
  // Restify: `server.post({ name: 'place', path: '/orders' }, …)`.
  if (e?.kind === 'object') return e.properties.some(({ name, value }) => name === 'path' && isPath(value));
  const text = e?.kind === 'string' ? e.value : e?.kind === 'template' ? e.text : '';
  return /^(?:\/|\*$|\$\{\}\/)/.test(text);
}

/** Whether a receiver is a chain that starts with `route(path)`: `router.route('/orders').get(…).post(…)`. */
function isRouteChain(e: Expression): boolean {
  if (e.kind !== 'call' || e.callee.kind !== 'member') return false;
  return e.callee.name === 'route'
    ? isPath(e.args[0])
    : ROUTE_METHODS.has(e.callee.name) && isRouteChain(e.callee.object);
}
