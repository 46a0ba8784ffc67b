/** The first scope of a service hooks its pool, so the wizard asks before it writes one. */
import { count } from '../report/figures.js';
import { printable } from '../report/text.js';
import type { FormComparison, Session } from './session.js';

const known = new WeakMap<Session, Map<string, boolean>>();

/** Asks once for each service. Returns false if one of them is to stay without hooks. */
export async function allowsHooks(session: Session, comparisons: readonly FormComparison[]): Promise<boolean> {
  const answers = known.get(session) ?? new Map<string, boolean>();
  known.set(session, answers);
  for (const each of comparisons) answers.set(each.service, answers.get(each.service) ?? (await ask(session, each)));
  return comparisons.every(({ service }) => answers.get(service) === true);
}

async function ask({ asker, print }: Session, { service, countProtected }: FormComparison): Promise<boolean> {
  const { handlers, withHooks, withoutHooks } = countProtected();
  print(
    [
      '',
      `Where a plain transaction does not fit, a handler can get a scope. A scope hooks the connection pool and Node's sockets, to delay the commit until the event is stored: see outboxify's docs/hooks.md.`,
      `'${printable(service)}' has ${count(handlers, 'handler')} left. outboxify can protect ${withoutHooks} without hooks, and ${withHooks} with them.`,
    ].join('\n'),
  );
  const choices = [
    { value: 'no', label: 'No', about: 'Where a plain transaction does not fit, you get the code to write by hand.' },
    { value: 'yes', label: 'Yes', about: 'Undoing the last scope removes them again.' },
  ];
  return (await asker.choose({ message: `Allow hooks in '${printable(service)}'?`, choices })) === 'yes';
}
