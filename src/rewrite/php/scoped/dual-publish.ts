import type { Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { shortName } from '../../../ir/php.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Injector } from './injection.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { anchorOf, findRegions, isInInbox, hasOuterTransaction, surveyOf } from '../trace/regions.js';
import { checkFlushingCallers } from '../rules/callers.js';
import { checkFlushAfterScope } from '../rules/late-flushes.js';
import { checkGeneratedCode } from '../rules/service.js';
import { blocked, checkScope, isBlocked, readFunction, renderScope, toResult, type ScopeMethod } from './scope.js';
import { planCaptures, wrapRegion } from '../source/closure.js';
import { Imports } from '../source/imports.js';
import { contains, type Located } from '../source/nodes.js';
import { referenceTakers } from '../source/references.js';
import type { Region } from '../source/region.js';
import { traceRegion } from '../trace/tracer.js';

export const ALL_OR_NOTHING =
  'The writes and their messages now commit together. An error between the first write and the last publish rolls all of them back, and messages are sent only after the commit.';
const JOINED =
  'The messages are now stored in the transaction that is already open, and sent after its commit. A failed send is logged, not thrown.';
export const DEPLOY_FIRST =
  "Before this goes live, run the outbox's migration and restart the workers and the relay with the generated code: messages now carry its EventIdStamp.";

/** Puts a scope around the writes and publishes of a handler. */
export function planScoped(plan: Plan, findings: HandlerFindings, method: ScopeMethod = 'dualPublish'): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, findings[0].handler.span);
  const regions = handler === null ? null : findRegions(code, handler, findings);
  if (handler !== null && regions === null)
    verdict.refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(plan)} are not statements of one function body. Put them into one.`,
    );
  if (handler === null || regions === null) return blocked(plan, renderSnippet(findings));
  checkFlushingCallers(plan, handler);
  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  const plans = regions.map((region) => toScopePlan(plan, handler, region, findings));
  if (!plans.every(({ isJoined }) => isJoined)) checkFlushAfterScope(plan, handler);
  const planned = plans.map((each) => {
    const scope = checkScope(each);
    const captures = planCaptures(
      each.region,
      { takesReference: referenceTakers(code.project), mayReturn: true },
      verdict,
    );
    const { wrapper, edits } = renderScope({ ...scope, method }, injector, imports);
    return { scope, edits: [...wrapRegion(each.region, captures, [wrapper]), ...edits] };
  });
  const injected = injector.edits(imports);
  const isReadCommitted = planned.some(({ scope }) => scope.isReadCommitted);
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'outbox', isReadCommitted);
  if (isBlocked(plan)) return blocked(plan, renderSnippet(findings));
  return toResult(
    plan,
    [...imports.edits(), ...injected, ...planned.flatMap(({ edits }) => edits)],
    planned.map(({ scope }) => scope),
    [plans.every(({ isJoined }) => isJoined) ? JOINED : ALL_OR_NOTHING, DEPLOY_FIRST],
  );
}

export function toScopePlan(plan: Plan, handler: Located, region: Region, all: readonly Finding[]): ScopePlan {
  const steps = traceRegion(plan.code, region, plan.verdict);
  const isReached = ({ publish }: Finding): boolean => {
    const anchor = anchorOf(plan.code, handler, publish);
    return anchor !== undefined && contains(region, anchor);
  };
  // A region around a second call of a helper has the findings that show the first.
  const isRepeated = ({ publish: { span } }: Finding): boolean =>
    steps.some(({ kind, file, node }) => kind === 'publish' && file.path === span.file && node.start === span.start);
  const findings = all.some(isReached) ? all.filter(isReached) : all.filter(isRepeated);
  const isJoined = isInInbox(region) || hasOuterTransaction(handler, findings, surveyOf(plan.code, handler));
  return { ...plan, region, findings, steps, isJoined, isSubscriber: false };
}

/** The code to write by hand. */
export function renderSnippet(findings: HandlerFindings): string {
  const classes = new Set(findings.flatMap(({ publish }) => publish.messageClasses ?? []).map(shortName));
  const places = (all: readonly { readonly file: string; readonly line: number }[]): string =>
    [...new Set(all.map(({ file, line }) => `${file}:${line}`))].slice(0, 4).join(', ');
  return [
    '// Inject the generated Outbox, and add a class to its Routes folder for each message.',
    `$this->outbox->dualPublish([${[...(classes.size > 0 ? classes : ['Message'])].map((name) => `${name}::class`).join(', ')}], function (): void {`,
    `    // The writes, with their flush: ${places(findings.flatMap(({ writes }) => writes))}`,
    `    // The dispatch: ${places(findings.map(({ publish }) => publish))}`,
    '});',
  ].join('\n');
}
