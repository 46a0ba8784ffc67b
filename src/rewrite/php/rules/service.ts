import { hasSymfonyCode } from '../../../templates/symfony/application.js';
import { ask, describeSubject, type Plan, type ScopePlan } from '../plan-state.js';
import { describe } from '../source/nodes.js';
import { classAround } from '../source/project.js';
import { isWrite, levelsOf, type Level } from '../steps.js';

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

/** The tables are on the default connection, and so is the transaction. Asks if a write may use another one. */
export function checkConnection(plan: ScopePlan): void {
  const { settings } = plan.code;
  if (settings.connections.length <= 1) return;
  const others = [...settings.connections.slice(1), ...settings.entityManagers.slice(1)];
  const doubtful = plan.steps
    .filter(isWrite)
    .find((write) => levelsOf(write).some((level) => mayUse(plan, level, others)));
  if (doubtful === undefined && settings.entityManagers.length <= 1) return;
  ask(
    plan,
    ['database'],
    `The service has several Doctrine connections. Does ${doubtful === undefined ? `each write of ${describeSubject(plan)}` : describe(doubtful)} use that of the default entity manager?`,
    [{ value: 'yes', text: 'A write on another connection would commit on its own, without its event.' }],
  );
}

/** Whether the class of a call names one of these connections, or is given one. */
function mayUse({ code: { settings } }: Plan, level: Level, names: readonly string[]): boolean {
  const plain = (text: string): string => text.replace(/[^a-z0-9]/gi, '').toLowerCase();
  const owner = classAround(level)?.name;
  const definitions = [...settings.services.values()].filter(({ className }) => className === owner);
  const bound = [...settings.bindings].filter(([key]) => level.file.text.includes(key.replace(/^.*[ \\]/, '')));
  const given = [...definitions.flatMap((each) => [...each.arguments]), ...bound].flatMap(([, value]) =>
    value.kind === 'service' ? value.id : [],
  );
  const text = plain([level.file.text, ...given].join(' '));
  return names.some((name) => text.includes(plain(name)));
}
