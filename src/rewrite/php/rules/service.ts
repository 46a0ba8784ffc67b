import path from 'node:path';
import { hasSymfonyCode, takesReadCommitted } from '../../../templates/symfony/application.js';
import { questionId } from '../../engine/verdict.js';
import { describeSubject, type Plan } from './plan-state.js';

/** Refuses a service that lacks the generated class, or cannot have it. */
export function checkGeneratedCode(plan: Plan, role: 'outbox' | 'inbox', isReadCommitted = false): void {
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
  else if (isReadCommitted && !takesReadCommitted(workspace, service, role))
    verdict.refuse(
      role === 'outbox' ? 'no-outbox' : 'no-inbox',
      `The code in '${service.outbox}' is too old to set an isolation level. Run 'outboxify update --write'.`,
    );
  else checkWiring(plan);
}

/** A kernel with a layout of its own may not load the generated configuration. */
function checkWiring({ code, verdict }: Plan): void {
  const { workspace, service } = code.context;
  const { files } = code.settings;
  const wiring = files.find((file) => workspace.read(file)?.includes('outbox.senders_locator'));
  // The settings take the generated file for loaded even where it is alone in a folder that no kernel knows.
  const loads = (file: string): boolean =>
    path.posix.dirname(file) === path.posix.dirname(wiring ?? '') ||
    /\bpackages\/(?:outbox\.|\*)/.test(workspace.read(file) ?? '');
  if (wiring !== undefined && files.some((file) => file !== wiring && loads(file))) return;
  verdict.ask(
    questionId('wiring', service.name),
    `No kernel of '${service.name}' appears to load 'config/packages/outbox.yaml'. Does the container provide '${code.generatedClass('Outbox')}', with Messenger and the entity manager that does the writes? 'bin/console lint:container' tells.`,
    [
      {
        value: 'yes',
        text: 'The class gets a new dependency. If that is no service, the container fails to compile and the application does not start. With another entity manager, writes and messages do not commit together.',
      },
    ],
  );
}
