import type { Target } from '../plan/next.js';
import type { Choice } from './question.js';
import type { Session } from './session.js';

export const PROVE = {
  value: 'prove',
  label: 'Prove it with my tests first',
  about: 'Writes the change, runs your command with and without the outbox, and reverts the change.',
} as const satisfies Choice;

/** Runs `prove` on a rewrite that is not kept yet. Returns whether it passed, or null if the person goes back. */
export async function proveRewrite(
  session: Session,
  { name, args }: Pick<Target, 'name' | 'args'>,
): Promise<boolean | null> {
  const { print, flags } = session;
  print('The command runs several times, against the database and broker that it is configured to use.');
  print('That database needs the outbox table. If the code is compiled, the command has to compile it.');
  const command = await session.asker.text(
    'Which command runs this handler? (such as npm test; leave empty to go back)',
  );
  if (command === '') return null;
  return session.runOnTrial([...args, ...flags], ['prove', name, ...flags, '--', command]);
}
