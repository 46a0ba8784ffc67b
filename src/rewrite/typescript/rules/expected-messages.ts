/**
 * Detects code that expects a message to be in the broker as soon as its publish returns:
 *
 *   await queue.add('mail', data, { jobId });
 *   const job = await queue.getJob(jobId);
 *
 * Such a send cannot wait for the commit. The same goes for a BullMQ child job, which its parent waits for.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, isInside } from '../../../editing/ast.js';
import { amongReachedCalls } from '../reading/calls/reached-calls.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, type TraceFrame, levelsOf } from '../reading/code/steps.js';
import { covers } from '../reading/region/region.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';
import { endsOf, keyOf, propertiesOf } from '../reading/values/origins.js';
import type { PlanState } from './plan-state.js';

/** Methods of BullMQ jobs that depend on child jobs. The names are distinctive enough without the receiver's type. */
const READS_CHILDREN = /^(?:moveToWaitingChildren|get(?:Failed)?ChildrenValues|getDependenciesCount)$/;

/** The methods that inspect a broker's messages, by client package. */
const READERS: readonly (readonly [module: RegExp, method: RegExp])[] = [
  [
    /^(?:bullmq|bull|bee-queue)$/,
    /^(?:get(?:Job|Waiting|Delayed|Prioritized|NextJob|Flow|Counts|Dependencies)\w*|count|fromId|promoteJobs)$/,
  ],
  [/^(?:ioredis|redis)$/, /^(?:x(?:len|range|revrange|read|readgroup)|llen|lrange|lpos|ltrim|b[lr]pop)$/i],
  [/^amqp/, /^get$/],
  [/^@azure\/service-bus$/, /^(?:peek|receive)Messages$/],
];

const MAX_DEPTH = 4;

/** Refuses the rewrite if code expects a message in the broker before the commit, as in `queue.add(…); queue.getJob(id)`. */
export function checkExpectations({ code, region, steps, verdict }: PlanState): void {
  for (const step of indexOf(steps).publishes.all) {
    const levels = levelsOf({ frame: step.frame, node: step.call });
    const isInScope = (call: ts.Node): boolean =>
      levels.some(
        ({ frame: { parent, fn } }) =>
          fileOf(fn) === fileOf(call) && (parent === null ? covers(region, call) : isInside(call, fn)),
      );
    const reason = findExpectation(
      code,
      levels.map(({ node }) => node),
      isInScope,
    );
    if (reason !== null) verdict.refuse('publish-result-used', reason);
  }
}

/**
 * Returns why a publish cannot be deferred, or null. `sites` are the broker client's call and its callers, innermost first.
 * `isEarly` is true for a call that would run before the deferred send, such as `queue.getJob(id)` after `queue.add(…)`.
 */
export function findExpectation(
  code: Code,
  sites: readonly ts.Node[],
  isEarly: (call: ts.Node) => boolean,
): string | null {
  const [publish] = sites;
  if (publish === undefined || !ts.isCallExpression(publish)) return null;
  const module = moduleOf(code, publish);
  if (!READERS.some(([modules]) => modules.test(module))) return null;
  // Only the options of a job can name a parent: the third argument of `add`, or part of an element of `addBulk`.
  const mayBeChild = module === 'bullmq' && (methodOf(publish) === 'addBulk' || publish.arguments.length > 2);
  const childJobReason = `${describe(publish)} adds a child job. It would reach the queue only later, and its parent would go on without it. Keep this publish direct.`;
  if (mayBeChild && sites.some((site) => hasParentOption(code, site))) return childJobReason;
  for (const call of withCallers(code, sites).flatMap((site) => readingCallsAfter(code, site)))
    for (const reader of readersOf(code, call)) {
      const readsChildren = READS_CHILDREN.test(methodOf(reader));
      if (readsChildren && mayBeChild) return childJobReason;
      if (!readsChildren && isEarly(call) && moduleOf(code, reader) === module && !isOtherQueue(code, publish, reader))
        return `${describe(reader)} looks into the broker after ${describe(publish)}, whose message would not be there yet. Move that call before the publish, or into the subscriber.`;
    }
  return null;
}

/** Returns the package that a call goes to, or '' if it goes to none. */
export function moduleOf(code: Code, call: ts.Node): string {
  const callee = code.resolved(call)?.callee;
  if (callee?.kind !== 'external') return '';
  return callee.module;
}

/** Whether the arguments of a call hold BullMQ's option `parent: { id, queue }`. */
const hasParentOption = oncePerView((code, site: ts.Node): boolean => {
  const seen = new Set<ts.Node>();
  const visit = (node: ts.Node): boolean => {
    if (seen.has(node)) return false;
    seen.add(node);
    if (isParentOption(code, node)) return true;
    if (!ts.isIdentifier(node)) return node.forEachChild(visit) === true;
    return endsOf(code, node).some((end) => enclosingFunction(end) !== null && visit(end));
  };
  return ts.isCallExpression(site) && site.arguments.some(visit);
});

function isParentOption(code: Code, node: ts.Node): boolean {
  if (!ts.isPropertyAssignment(node) && !ts.isShorthandPropertyAssignment(node)) return false;
  const value = ts.isPropertyAssignment(node) ? node.initializer : node.name;
  return keyOf(node) === 'parent' && propertiesOf(code, value, 'queue').length > 0;
}

/** Returns the sites, the calls that take their functions as callbacks, and up to `MAX_DEPTH` levels of callers of the outermost one. */
function withCallers(code: Code, sites: readonly ts.Node[]): readonly ts.Node[] {
  const hostOf = (site: ts.Node): readonly ts.Node[] => {
    const host = enclosingFunction(site)?.parent;
    if (host === undefined || !ts.isCallExpression(host)) return [];
    return [host, ...hostOf(host)];
  };
  const found = new Set(sites.flatMap((site) => [site, ...hostOf(site)]));
  let outermost = [...found].slice(-1);
  for (let depth = 0; depth < MAX_DEPTH; depth += 1) {
    outermost = [...new Set(outermost.flatMap((site) => enclosingFunction(site) ?? []))]
      .flatMap((fn) => code.callersOf(fn))
      .filter((site) => !code.isGenerated(site.getSourceFile().fileName))
      .flatMap((site) => [site, ...hostOf(site)])
      .filter((site) => !found.has(site));
    for (const site of outermost) found.add(site);
  }
  return [...found];
}

/** Returns the later calls in the function of `site` that inspect a broker's messages, directly or through helpers. */
const readingCallsAfter = oncePerView((code, site: ts.Node): readonly ts.CallExpression[] => {
  const fn = enclosingFunction(site);
  if (fn === null) return [];
  const frame: TraceFrame = { parent: null, site: null, kind: 'root', fn };
  return callsIn(fn).filter(
    (node) =>
      node.pos >= site.end && readersOf(code, node).length > 0 && !cannotFollow({ frame, node: site }, { frame, node }),
  );
});

/** Returns the calls that inspect a broker's messages, among a call and those that it reaches. */
export const readersOf = amongReachedCalls(isReader);

function isReader(code: Code, call: ts.CallExpression): boolean {
  const name = methodOf(call);
  return (
    READS_CHILDREN.test(name) ||
    READERS.some(([module, method]) => method.test(name) && module.test(moduleOf(code, call)))
  );
}

/** True if two calls are on queues with different literal names, as in `new Queue('mail')` and `new Queue('sms')`. */
export function isOtherQueue(code: Code, ...calls: readonly [ts.CallExpression, ts.CallExpression]): boolean {
  const [one, other] = calls.map(({ expression }) => {
    const receiver = ts.isPropertyAccessExpression(expression) ? expression.expression : expression;
    const client =
      ts.isCallExpression(receiver) && code.generatedName(receiver) !== null ? receiver.arguments.at(-1) : receiver;
    const [creation] = endsOf(code, client ?? receiver);
    const name = creation !== undefined && ts.isNewExpression(creation) ? creation.arguments?.[0] : undefined;
    if (name === undefined || !ts.isStringLiteralLike(name)) return null;
    return name.text;
  });
  return one !== null && other !== null && one !== other;
}
