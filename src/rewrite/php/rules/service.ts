/**
 * Checks that a service is ready for a rewritten class to use its outbox or inbox: it has a supported database,
 * Doctrine ORM and the generated PHP, and each of its Symfony kernels can inject that.
 */
import { platformOf } from '../../../adapters/orms.js';
import type { Advice } from '../../../core/advice.js';
import { hasSymfonyCode } from '../../../outbox-code/common/php-application.js';
import { findCodeObstacle } from '../../../outbox-code/symfony/kernel-needs.js';
import { isInFolder } from '../../../workspace/paths.js';
import { findOuterUsers } from '../../../workspace/php-sources.js';
import { checkKernelWiring } from './kernels.js';
import { describeSubject, type Plan } from './plan-state.js';
import { checkTenantTables } from './tenants.js';

/** Refuses with the first thing that the service lacks. */
export function checkGeneratedCode(plan: Plan, role: 'outbox' | 'inbox'): void {
  const { workspace, service } = plan.code.context;
  const { verdict } = plan;
  const missing = role === 'outbox' ? 'no-outbox' : 'no-inbox';
  if (service.database === 'sqlite' || service.database === 'mongodb')
    verdict.refuse(
      'database-unsupported',
      `The database of '${service.name}' is '${service.database}'. The generated PHP needs PostgreSQL, MySQL or MariaDB.`,
    );
  else if (!isOwnCode(plan))
    verdict.refuse(
      'shared-library',
      `${describeSubject(plan)} does not belong to exactly one service, so it has no ${role}. Put the scope around its call in each service, by hand.`,
    );
  else if (platformOf(service) === 'node')
    verdict.refuse(
      missing,
      `The ${role} needs Doctrine ORM, which was not found in '${service.name}'. Run 'composer require doctrine/orm', and set 'orm' of the service to 'doctrine' in outboxify.json.`,
    );
  else if (!hasSymfonyCode(workspace, service, role)) verdict.refuse(missing, explainMissingCode(plan, role));
  else checkKernelWiring(plan, role);
  checkTenantTables(plan, role);
}

/** Where the generated PHP would not run, `migration` writes none, so it is no advice. */
function explainMissingCode({ code: { context } }: Plan, role: 'outbox' | 'inbox'): Advice | string {
  const { workspace, service, advise } = context;
  const obstacle = findCodeObstacle(workspace, service);
  return obstacle === null
    ? advise(role, `'${service.outbox}' has no class for the ${role}.`)
    : `The ${role} of '${service.name}' cannot be generated: ${obstacle}.`;
}

/** Whether only this service loads the class. Another application would not find this one's generated code. */
function isOwnCode({ code, subject: { file } }: Plan): boolean {
  const { workspace, service } = code.context;
  const users = findOuterUsers(workspace, file);
  return users.every((root) => root === service.root) && (users.length > 0 || isInFolder(file, service.root));
}
