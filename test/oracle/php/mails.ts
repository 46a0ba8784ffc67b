// Mails that Symfony's Mailer queues. They are added afterwards, so that a seed keeps the rest of its program.
import { createRandom } from '../grammar.js';
import { all, type Program, type Statement } from './grammar.js';
import type { Files } from './render.js';

const ROUTING = String.raw`framework:
    mailer: { dsn: 'null://null' }
    messenger:
        routing:
            Symfony\Component\Mailer\Messenger\SendEmailMessage: async
`;

/**
 * Turns publishes into mails that have the message in their context. The routing holds for a whole batch, so each of
 * its programs must pass through here: a mail that was sent at once becomes an SMS.
 */
export function withMails(program: Program): Program {
  const random = createRandom(program.seed + 5_000_003);
  const vary = (each: Statement): Statement => {
    if ('body' in each) return { ...each, body: each.body.map(vary) };
    if (each.kind === 'outside' && each.shape.includes('mail')) return { ...each, shape: 'sms' };
    return each.kind === 'publish' && random() < 0.7 ? { ...each, path: 'mail', stamp: 'none', style: 'inline' } : each;
  };
  return { ...program, body: program.body.map(vary) };
}

/** Installs the Mailer if a program queues a mail. */
export function withMailer(files: Files, programs: readonly Program[]): Files {
  const statements = programs.flatMap(({ body }) => all(body));
  if (!statements.some((each) => each.kind === 'publish' && each.path === 'mail')) return files;
  const manifest = files['composer.json']?.replace('"symfony/uid"', '"symfony/mailer": "5.4.*", $&') ?? '';
  return { ...files, 'composer.json': manifest, 'config/packages/mailer.yaml': ROUTING };
}
