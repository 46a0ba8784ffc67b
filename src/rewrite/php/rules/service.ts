import { hasSymfonyCode } from '../../../templates/symfony/application.js';
import { describeSubject, type Plan } from '../plan-state.js';

/** Refuses a service that lacks the generated class, or cannot have it. */
export function checkGeneratedCode(plan: Plan, role: 'outbox' | 'inbox'): void {
  const { workspace, service } = plan.code.context;
  const { verdict } = plan;
  if (service.database === 'sqlite' || service.database === 'mongodb')
    verdict.refuse(
      'database-unsupported',
      `The database of '${service.name}' is '${service.database}'. The generated PHP needs PostgreSQL, MySQL or MariaDB.`,
    );
  else if (service.root !== '.' && !plan.subject.file.startsWith(`${service.root}/`))
    verdict.refuse(
      'shared-library',
      `${describeSubject(plan)} belongs to no service, so it has no ${role}. Put the scope around its call in each service, by hand.`,
    );
  else if (!hasSymfonyCode(workspace, service, role))
    verdict.refuse(
      role === 'outbox' ? 'no-outbox' : 'no-inbox',
      `'${service.outbox}' has no class for the ${role}. Run 'outboxify migration ${role} --write'.`,
    );
}
