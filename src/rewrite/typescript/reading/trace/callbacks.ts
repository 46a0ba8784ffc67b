/**
 * Tells how a library function runs the callback that it is passed. The tracer cannot read the library, but has to know
 * whether a query in the callback ends before the transaction does. The answer is a `FrameKind`:
 *
 *     promise.then(save);   // 'then': the call returns the callback's promise
 *     orders.map(save);     // 'map': it returns them all
 *     orders.forEach(save); // 'for-each': it drops them
 *
 * Bluebird's `map`, `mapSeries`, `each`, `filter` and `reduce` (`isIterationName`) wait for their callbacks, unlike the
 * array methods of those names. They all count as 'map'.
 */
import { findOrmRewriter } from '../../../../adapters/orms.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findStaticName, isBluebirdLink, isIterationName, readMethodCall } from '../code/bluebird.js';
import { findChain } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { levelsOf, type TraceFrame, type FrameKind } from '../code/steps.js';
import { useOf } from '../code/uses.js';

/** Methods of arrays and of lodash that call back at once, and do not pass the callback's promise on. */
const DROPS_PROMISES = /^(?:forEach|each|filter|find|findIndex|findLast|some|every|reduce|sort|sortBy|groupBy|keyBy)$/;
const RETRY_PACKAGES = /^(?:async-retry|p-retry|promise-retry)$/;
/** Functions that run their callback at once, in a logging or tracing context, and return its result. */
const CONTEXTS =
  /^(?:(?:node:)?async_hooks:run|nestjs-pino(?:\/storage)?:run|newrelic:start(?:BackgroundTransaction|Segment)|@sentry\/\w+:(?:startSpan|with(?:Isolation)?Scope|suppressTracing)|dd-trace:trace)$/;

/**
 * Returns how a function outside the project runs the callback at an argument position, or null if that is not known.
 */
export function callbackKind(code: Code, node: ts.CallExpression, index: number): FrameKind | null {
  const call = code.resolved(node);
  const method = methodOf(node);
  const module = call?.callee.kind === 'external' ? call.callee.module : null;
  if (method === 'then') return index === 0 ? 'then' : 'catch';
  if (method === 'catch' || method === 'finally') return 'catch';
  if (continuesPromise(code, node)) {
    if (method === 'tapCatch') return 'catch';
    return isIterationName(method) ? 'map' : 'then';
  }
  // `each` for `Promise.each(list, save)`. As in `continuesPromise`, Bluebird counts only on a joined pool.
  const promiseClassMethod = module === 'bluebird' ? method : (findStaticName(node) ?? '');
  if (code.isJoined && isIterationName(promiseClassMethod)) return 'map';
  if (code.isJoined && /^(?:try|attempt|join)$/.test(promiseClassMethod)) return 'then';
  if (module !== null && RETRY_PACKAGES.test(module)) return 'retry';
  if (method === 'startActiveSpan' || CONTEXTS.test(`${module ?? ''}:${method}`)) return 'call';
  // Only arrays, an ORM's rows and lodash-like packages call back at once. Another library's `map` or `each` may call
  // back later.
  const isOnRows = module !== null && findOrmRewriter(module) !== undefined;
  if (module !== null && !isOnRows && !/^(?:lodash|underscore|ramda)/.test(module)) return null;
  if (method === 'map' || method === 'flatMap' || node.expression.getText() === 'Array.from') return 'map';
  if (!DROPS_PROMISES.test(method)) return null;
  return 'for-each';
}

/**
 * True for a method that Bluebird adds to a promise, such as `tap`. On a Sequelize or Knex query that nothing has
 * awaited, `map` and `each` are such methods too.
 */
export const continuesPromise = oncePerView((code, node: ts.CallExpression): boolean => {
  // Only a joined pool keeps the async context through Bluebird.
  if (!code.isJoined) return false;
  if (isBluebirdLink(node)) return true;
  const method = readMethodCall(node);
  if (method === null || !isIterationName(method.name) || !ts.isCallExpression(method.receiver)) return false;
  const chain = findChain(code, method.receiver);
  if (chain === null || !/^(?:sequelize|knex)$/.test(chain.orm.id)) return false;
  return chain.links.some(
    ({ call, type }) => call?.effects.read === true || call?.effects.write === true || chain.orm.lazy?.test(type ?? ''),
  );
});

/**
 * True for those calls of the kind 'for-each' whose callback a rewrite may wrap in `waitFor`, so that the transaction
 * waits for the dropped promise.
 */
export function isIteration(site: ts.Expression): boolean {
  return (
    (ts.isCallExpression(site) && /^(?:forEach|filter|find|some|every|reduce)$/.test(methodOf(site))) ||
    /^(?:_|lodash)\.each\(/.test(site.getText())
  );
}

/** Whether a call returns the list of its callback's promises, as opposed to one promise for them all. */
export function returnsList(site: ts.Expression): boolean {
  if (!ts.isCallExpression(site) || isBluebirdLink(site)) return false;
  const isArrayMap = /^(?:map|flatMap)$/.test(methodOf(site)) && site.arguments.length === 1;
  return isArrayMap || /^(?:Array\.from|(?:_|lodash)\.(?:map|flatMap))$/.test(site.expression.getText());
}

/** True for the callback of `mapSeries` and the like, which starts only when the one before it has ended. */
export function runsInSeries({ kind, site }: TraceFrame): boolean {
  return kind === 'map' && site !== null && ts.isCallExpression(site) && methodOf(site).endsWith('Series');
}

/** Functions whose promise settles when those of their callbacks have. They share no queue or lock between calls. */
const COMBINATORS =
  /^(?:p-(?:map|map-series|each-series|filter|reduce|times):\w*|p-iteration:(?:forEach|map)(?:Series)?|async:(?:each|forEach|map|filter|times)\w*|@supercharge\/promise-pool:process)$/;

/**
 * Classifies how an awaited library call runs its callback, whose queries join the transaction if the pool has
 * `joinPool`: `awaited`, or `unknown` if it may hold a lock or share a queue with other requests. Returns `unawaited`
 * for any other call.
 */
export function awaitedCallback(
  node: ts.CallExpression,
  call: ResolvedCall | undefined,
): 'awaited' | 'unknown' | 'unawaited' {
  if (!/^(?:awaited|returned)$/.test(useOf(node).kind)) return 'unawaited';
  const module = call?.callee.kind === 'external' ? call.callee.module : '';
  return COMBINATORS.test(`${module}:${methodOf(node)}`) || isLocalLimiter(node) ? 'awaited' : 'unknown';
}

/** True for a local `const limit = pLimit(…)` or `new PQueue(…)`, which no other request shares. */
function isLocalLimiter({ expression }: ts.CallExpression): boolean {
  const callee = unwrap(expression);
  const name = ts.isPropertyAccessExpression(callee) && callee.name.text === 'add' ? callee.expression : callee;
  const declaration = ts.isIdentifier(name) ? findVariable(name, name.text) : null;
  if (declaration === null || ts.isParameter(declaration)) return false;
  const isLimiter = /^(?:pLimit|limit|new PQueue)\(/i.test(declaration.initializer?.getText() ?? '');
  return isLimiter && enclosingFunction(declaration) !== null;
}

/** True for `list.push(x)` where `list = []` is declared in a function on the current call stack. */
export function fillsLocalList(node: ts.CallExpression, frame: TraceFrame): boolean {
  const name = /^([\w$]+)\.push$/.exec(node.expression.getText())?.[1];
  if (name === undefined || node.arguments.length !== 1) return false;
  const list = findVariable(node, name);
  if (list === null || !ts.isVariableDeclaration(list) || list.initializer?.getText() !== '[]') return false;
  return levelsOf({ node, frame }).some((level) => level.frame.fn === enclosingFunction(list));
}
