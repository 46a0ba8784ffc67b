import { redisLists } from '../../../adapters/redis-messaging/index.js';
import type { SymfonySettings } from '../../../ir/symfony-settings.js';
import { HANDLE_TRAIT } from './calls.js';
import { BROKER_METHODS } from './brokers.js';
import { isMailSender, libraryTypeOf } from './library-types.js';
import { MAIL_METHODS } from './mails.js';

/** Returns the method names that can publish, given the project's imports. Empty without Messenger or a broker client. */
export function publishingMethods(
  imported: ReadonlySet<string>,
  applications: readonly SymfonySettings[],
): readonly string[] {
  const types = [...imported].flatMap((name) => libraryTypeOf(name) ?? []);
  const hasClient = types.some((type) => /^(?:amqp|enqueue)/.test(type));
  const hasMessenger =
    [...imported].some((name) => name.startsWith('Symfony\\Component\\Messenger\\')) ||
    applications.some(({ problems, messenger }) => problems.length + messenger.transports.size > 0);
  const pushes = types.includes('redis') ? redisLists.pushes : [];
  if (!hasClient && !hasMessenger) return pushes.length === 0 ? [] : [...pushes, 'publishThrough', 'publishWith'];
  return [
    ...pushes,
    'dispatch',
    'dispatchMessage',
    'store',
    'storeForRelay',
    'publishThrough',
    'publishWith',
    ...(imported.has(HANDLE_TRAIT) ? ['handle'] : []),
    ...(types.includes('transport') ? ['send'] : []),
    ...(types.some(isMailSender) && applications.some(mayQueueMails) ? MAIL_METHODS : []),
    ...(hasClient ? BROKER_METHODS : []),
  ];
}

/** True if mails may go to a transport: the routing lists `*` or a Symfony class, or a configuration file was unreadable (`problems`). */
function mayQueueMails({ problems, messenger }: SymfonySettings): boolean {
  return problems.length > 0 || [...messenger.routing.keys()].some((key) => /^(?:\*$|Symfony\\)/.test(key));
}
