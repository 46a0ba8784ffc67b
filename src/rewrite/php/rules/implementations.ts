/**
 * Tells whether a project has what a rewrite calls. The bundle has it all, but the project's own implementation of one
 * of its interfaces, such as a test double, may lack a method.
 */
import { composerVersion } from '../../../workspace/composer.js';
import type { CodemodContext } from '../../engine/codemod.js';
import type { PhpCode } from '../reading/trace/code.js';
import type { Plan } from './plan-state.js';

/** `storeForRelay` stands for the explicit form: only a `store` beside it knows its message again at the dispatch. */
type OutboxMethod = 'scope' | 'storeForRelay' | 'afterCommit';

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

/**
 * Whether the service can run a scope of one write, which needs the driver middleware of DBAL 3.3. An unknown version passes.
 */
export function canHoldCommits({ workspace, service }: CodemodContext): boolean {
  const [major = Infinity, minor = Infinity] = composerVersion(workspace, service.root, 'doctrine/dbal') ?? [];
  return major > 3 || (major === 3 && minor >= 3);
}

/** Whether every implementation of `OutboxInterface` has a method. */
export function isImplemented(plan: Pick<Plan, 'code'>, method: OutboxMethod): boolean {
  return findImplementationWithout(plan, method) === undefined;
}

/** Refuses the rewrite if an implementation of `OutboxInterface` lacks a method. */
export function requireMethod(plan: Plan, method: OutboxMethod): void {
  const lacking = findImplementationWithout(plan, method);
  if (lacking === undefined) return;
  plan.verdict.refuse(
    'no-outbox',
    `'${lacking}' implements 'OutboxInterface' without the method '${method}', which this rewrite needs. Add it, and run this again.`,
  );
}

/** Returns why the project's own implementation of `InboxInterface` cannot claim, or null. */
export function explainWhyNoClaim(code: PhpCode): string | null {
  const lacking = findImplementationWithout({ code }, 'skipDuplicates', 'InboxInterface');
  if (lacking === undefined) return null;
  return `A claim would leave the work as it is, but needs the method 'skipDuplicates' in '${lacking}'.`;
}
