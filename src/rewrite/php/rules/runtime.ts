/**
 * Tells which features the runtime, outboxify's generated PHP in the service, has. A rewrite must not call a method
 * that is missing there. The code of an earlier release lacks some until `outboxify update` has run.
 */
import { supports, type Feature } from '../../../outbox-code/api-level.js';
import { hasSymfonyCode } from '../../../outbox-code/common/php-application.js';
import { readClass } from '../../../outbox-code/common/php-layout.js';
import { composerVersion } from '../../../workspace/composer.js';
import type { CodemodContext } from '../../engine/codemod.js';
import type { PhpCode } from '../reading/trace/code.js';
import type { Plan } from './plan-state.js';

/**
 * Whether scopes have `keep`, `commitSoFar`, `transactional` and `publishWith`. Code that is yet to be generated will.
 */
export function hasCurrentScopes({ code: { context } }: Plan): boolean {
  return supports(context.workspace, context.service, 'commitSoFar');
}

/**
 * Returns a file whose class implements `contract` without a method. The interface does not require every
 * method, so a team's own implementation may lack one.
 */
function findImplementationWithout(
  { code: { project, context } }: Pick<Plan, 'code'>,
  method: string,
  contract = 'OutboxInterface',
): string | undefined {
  const clause = new RegExp(String.raw`\bimplements\s[\w\s\\,]*\b${contract}\b`);
  return project.filesMentioning(contract).find((file) => {
    const text = context.workspace.read(file) ?? '';
    return clause.test(text) && !text.includes(`function ${method}(`);
  });
}

/** Whether the outbox has `scope()`, which needs fewer options than `quiet()`. */
export function hasScopeDefaults(plan: Plan): boolean {
  const { workspace, service } = plan.code.context;
  return findImplementationWithout(plan, 'scope') === undefined && supports(workspace, service, 'phpScope');
}

/** Whether `store` knows its message again at the dispatch, without the envelope. */
export function hasStoredInstances(plan: Pick<Plan, 'code'>): boolean {
  const { workspace, service } = plan.code.context;
  return (
    findImplementationWithout(plan, 'storeForRelay') === undefined && supports(workspace, service, 'phpStoredInstances')
  );
}

/** Whether the explicit form is as safe as a scope. Before, a deadlock changed its error, and listeners heard of a send too early. */
export function hasSafeStores(plan: Plan): boolean {
  return hasStoredInstances(plan) && supports(plan.code.context.workspace, plan.code.context.service, 'phpDeadlocks');
}

export function hasAfterCommit(plan: Plan): boolean {
  const { workspace, service } = plan.code.context;
  return findImplementationWithout(plan, 'afterCommit') === undefined && supports(workspace, service, 'phpAfterCommit');
}

/**
 * Whether the service can run a default scope, which needs the driver middleware of DBAL 3.3. An unknown version passes.
 */
export function canHoldCommits({ workspace, service }: CodemodContext): boolean {
  const [major = Infinity, minor = Infinity] = composerVersion(workspace, service.root, 'doctrine/dbal') ?? [];
  return major > 3 || (major === 3 && minor >= 3);
}

/** Whether recovery or a relay sends the stored messages. Code that is yet to be generated has recovery. */
export function sendsStoredMessages({ workspace, service }: CodemodContext): boolean {
  return !hasSymfonyCode(workspace, service, 'outbox') || readClass(workspace, service, 'Relay/Relay.php') !== null;
}

/**
 * Refuses generated code whose default scope is missing, or lacks a feature. PHP throws over an option that it does not
 * know.
 */
export function requireDefaultScope(plan: Plan, feature: 'defaultScope' | 'oneOutcome' | 'phpScope'): void {
  const { workspace, service } = plan.code.context;
  const method = feature === 'phpScope' ? 'scope' : 'quiet';
  const lacking = findImplementationWithout(plan, method);
  if (!supports(workspace, service, feature) || (lacking !== undefined && plan.code.isGenerated(lacking)))
    refuseAsOutdated(plan);
  else if (lacking !== undefined)
    plan.verdict.refuse(
      'no-outbox',
      `'${lacking}' implements 'OutboxInterface' without the method '${method}', which this rewrite calls. Add it, and run this again.`,
    );
}

/** Returns why the generated inbox, or the project's own implementation of its interface, cannot claim; or null. */
export function explainWhyNoClaim(code: PhpCode): string | null {
  const { workspace, service, advise } = code.context;
  const lacking = findImplementationWithout({ code }, 'skipDuplicates', 'InboxInterface');
  if (!supports(workspace, service, 'claims') || (lacking !== undefined && code.isGenerated(lacking)))
    return advise('update', 'A claim would leave the work as it is, but needs a newer runtime.').message;
  if (lacking === undefined) return null;
  return `A claim would leave the work as it is, but needs the method 'skipDuplicates' in '${lacking}'.`;
}

/** Refuses generated code that is too old, or lacks a file. */
export function requireGenerated(plan: Plan, file: string): void {
  const { workspace, service } = plan.code.context;
  const isMissing = readClass(workspace, service, file) === null;
  if (hasSymfonyCode(workspace, service, 'outbox') && (isMissing || !hasCurrentScopes(plan))) refuseAsOutdated(plan);
}

export function requireFeature(plan: Plan, feature: Feature): void {
  const { workspace, service } = plan.code.context;
  if (!supports(workspace, service, feature)) refuseAsOutdated(plan);
}

export function refuseAsOutdated({ code: { context }, verdict }: Plan): void {
  verdict.refuse(
    'no-outbox',
    context.advise('update', `The code in '${context.service.outbox}' lacks what this rewrite calls.`),
  );
}
