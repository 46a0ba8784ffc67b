/**
 * Finds the other calls to a message's broker that depend on when it is sent, or on the error of its send:
 *
 *     await queue.remove(id);        // in a transaction, the row's lock keeps these two together
 *     await queue.add(name, data, { jobId: id });
 *     await redis.del(key);          // fails in an outage, although recovery would send the job
 *     channel.ack(message);          // so does this, after a publish through amqplib
 */
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  isAsync,
  isFunctionNode,
  isInside,
  type FunctionNode,
} from '../../../editing/ast.js';
import { externalRole } from '../reading/calls/external-calls.js';
import { amongReachedCalls } from '../reading/calls/reached-calls.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, levelsOf, type Level } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { removesMessages } from '../reading/stacks/buses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { isOtherQueue, moduleOf, readersOf } from '../rules/expected-messages.js';
import { catchesAt } from '../rules/catches.js';
import { listCommitHooks } from './commit-hooks.js';
import { levelAt, mayThrow } from './compensation.js';
import { listCallers, listOpenStretches } from '../rules/open-stretches.js';

const ON_REDIS = /^(?:bullmq|bull|bee-queue|ioredis|redis)$/;
/** On a closed channel of amqplib, the first throw at once, and the others reject. */
const [THROWS_AT_ONCE, ASKS_BROKER] = [
  /^(?:publish|sendToQueue|ack(?:All)?|nack(?:All)?|reject)$/,
  /^(?:waitForConfirms|close|get|(?:check|assert|bind|purge|delete)(?:Queue|Exchange))$/,
];

export const MOVE_BOTH = 'Move both out of the transaction, or undo the rewrite.';

/**
 * Says why a message cannot follow the commit of its transaction, as a clause. Null if no call to its broker is in the
 * way. `publish` is the call of the broker's client, and `step` is or runs that.
 */
export function describeCallInWay(code: Code, step: Level, publish: ts.CallExpression): string | null {
  const stretches = listOpenStretches(code, step);
  const module = moduleOf(code, publish);
  const use = stretches
    .flatMap(({ fn, site, end }) =>
      callsIn(fn)
        .filter((call) => call.end <= end)
        .flatMap((call) => [...removalsOf(code, call), ...(follows(site, call) ? readersOf(code, call) : [])]),
    )
    .find((call) => moduleOf(code, call) === module && !isOtherQueue(code, publish, call));
  if (use !== undefined) return `${describe(use)} works on its queue in that transaction`;
  const closes = (call: ts.CallExpression): boolean =>
    moduleOf(code, call) === module && /^(?:close|disconnect|quit)$/.test(methodOf(call));
  const [end] = stretches.flatMap(({ fn, site, end }) =>
    callsIn(fn).filter((call) => call.end <= end && follows(site, call) && closes(call)),
  );
  if (end !== undefined) return `${describe(end)} closes its client in that transaction`;
  const isUncommitted = (call: ts.Node): boolean =>
    stretches.some(({ fn, end }) => fn === enclosingFunction(call) && call.end <= end);
  const failsInHook = (call: ts.CallExpression): boolean =>
    passesErrorOn(code, call) && (module === 'amqplib' ? channelCallsOf : redisCommandsOf)(code, call).length > 0;
  const hooks = module === 'amqplib' || ON_REDIS.test(module) ? listCommitHooks(code, stretches) : [];
  const runsWithSend = (hook: ts.Node): boolean => stretches.every(({ site }) => !isAlternative(site, hook));
  const failing =
    listFailingCalls(code, step, publish).find((call) => !isUncommitted(call)) ??
    hooks.filter(runsWithSend).flatMap(callsIn).find(failsInHook);
  return failing === undefined ? null : `in an outage, ${describe(failing)} would fail the handler after its commit`;
}

/** Returns the later calls of the handler and its callers that fail while the broker is down, as a failed send does today. */
export function listFailingCalls(code: Code, step: Level, publish: ts.CallExpression): readonly ts.Node[] {
  const isAmqp = moduleOf(code, publish) === 'amqplib';
  if (!isAmqp && !ON_REDIS.test(moduleOf(code, publish))) return [];
  const found: ts.Node[] = [];
  const stack = levelsOf(step).map(({ node }) => node);
  const sites = new Set(stack.slice(0, 1));
  for (const site of sites) {
    const fn = enclosingFunction(site);
    if (fn === null) continue;
    // What a publisher does on its channel belongs to its send.
    const isInPublisher = stack.slice(0, -1).includes(site);
    const listCommands = (call: ts.CallExpression): readonly ts.CallExpression[] =>
      isAmqp
        ? channelCallsOf(code, call).filter((each) => !isInPublisher || throwsAtOnce(code, each))
        : redisCommandsOf(code, call);
    // The error of a send that is left to recovery reaches no `catch`.
    const catches = catchesAt(levelAt(site));
    const fails = (call: ts.CallExpression): boolean =>
      follows(site, call) &&
      !catches.some(({ body }) => isInside(call, body)) &&
      passesErrorOn(code, site, call) &&
      passesErrorOn(code, call, site) &&
      listCommands(call).some((command) => command === call || passesErrorOn(code, command));
    found.push(...callsIn(fn).filter(fails));
    if (passesErrorOn(code, site)) for (const caller of listCallers(code, stack, site, fn)) sites.add(caller);
  }
  return found;
}

/** For a patch that does not withdraw its event: says in a sentence how an outage doubles it, or returns null. */
export function describeDoubledEvent(code: Code, step: Level, publish: ts.CallExpression): string | null {
  const [failing] = listFailingCalls(code, step, publish);
  return failing === undefined ? null : `In an outage, ${describe(failing)} fails, although its event follows.`;
}

function follows(site: ts.Node, call: ts.Node): boolean {
  const { frame } = levelAt(site);
  return call.pos >= site.end && !cannotFollow({ frame, node: site }, { frame, node: call });
}

/** True if a callback is registered on another branch of the function that has `site`. */
function isAlternative(site: ts.Node, { parent: registration }: ts.Node): boolean {
  if (enclosingFunction(registration) !== enclosingFunction(site) || isInside(site, registration)) return false;
  return !follows(site, registration) && !follows(registration, site);
}

/** True if the error of a call leaves its function, or reaches a `catch` that is around `other` too. */
export function passesErrorOn(code: Code, call: ts.Node, other?: ts.Node): boolean {
  const { kind, swallowers } = useOf(call);
  const lets = catchesAt(levelAt(call)).every(
    (each) => mayThrow(each) || (other !== undefined && isInside(other, each.node)),
  );
  return (kind !== 'discarded' || failsAtOnce(code, call)) && swallowers.length === 0 && lets;
}

/** Like `throwsAtOnce`, also through the functions of the project that are not async. */
function failsAtOnce(code: Code, call: ts.Node, seen: Set<ts.Node> = new Set()): boolean {
  if (throwsAtOnce(code, call)) return true;
  const passesOn = (fn: FunctionNode, inner: ts.Node): boolean =>
    enclosingFunction(inner) === fn && failsAtOnce(code, inner, seen) && catchesAt(levelAt(inner)).every(mayThrow);
  return calleeFunctions(code, call)
    .filter(isFunctionNode)
    .some((fn) => !isAsync(fn) && !seen.has(fn) && seen.add(fn) && callsIn(fn).some((each) => passesOn(fn, each)));
}

function throwsAtOnce(code: Code, call: ts.Node): boolean {
  return ts.isCallExpression(call) && THROWS_AT_ONCE.test(methodOf(call)) && moduleOf(code, call) === 'amqplib';
}

const channelCallsOf = amongReachedCalls(
  (code, call) =>
    moduleOf(code, call) === 'amqplib' &&
    code.resolved(call)?.effects.publish !== true &&
    (throwsAtOnce(code, call) || ASKS_BROKER.test(methodOf(call))),
);

const removalsOf = amongReachedCalls((code, call) => removesMessages(moduleOf(code, call), methodOf(call)));

const redisCommandsOf = amongReachedCalls(
  (code, call) =>
    ON_REDIS.test(moduleOf(code, call)) &&
    code.resolved(call)?.effects.publish !== true &&
    /^(?:awaited|returned)$/.test(useOf(call).kind) &&
    /^(?:other|queue)$/.test(externalRole(code, call) ?? ''),
);
