// Where nothing would run recovery, a rewrite must not hide the error of a send.
import { expect, it } from 'vitest';
import { anyForm, Shop } from '../../symfony/rewrites.js';
import { base, edited, FLUSH, open, outcomeOf, php, SEND } from '../../symfony/rules.js';

/** Opens the shop without its consumers. */
function openPublisher(files: Readonly<Record<string, string>> = {}, body = `${FLUSH}\n${SEND}`): Shop {
  const subject = open({ name: '', body, outcome: '' }, 'dual-publish').read('Subject');
  const all = Object.entries({ ...base, 'src/Service/Subject.php': subject, ...files });
  return new Shop(Object.fromEntries(all.filter(([file, text]) => !/Consumer/.test(file) && text !== '')));
}

const CONSUME = 'php bin/console messenger:consume async';
const handlerOf = (message: string): Record<string, string> => ({
  'src/Service/Handler.php': php(`#[AsMessageHandler] class Handler { function __invoke(${message} $m) {} }`),
});
const routed = (message: string): Record<string, string> =>
  edited('config/packages/messenger.yaml', 'routing:', `routing:\n            ${message}: async`);

it.each<[string, Record<string, string>]>([
  ['only publishes', {}],
  ['has only a synchronous handler', handlerOf('\\App\\Message\\PayOrder')],
  ['names a worker in its manual', { 'README.md': CONSUME }],
  ['has commented its worker out', { Procfile: `# worker: ${CONSUME}` }],
  ['lies beside an application with a worker', { 'other/composer.json': '{}', 'other/Procfile': CONSUME }],
])('withdraws the failed send of an application that %s', async (_, files) => {
  const shop = openPublisher(files);

  const { followUps, protection } = await shop.rewrite('Subject.run', 'dual-publish', anyForm);

  expect(shop.read('Subject')).toContain('scope(withdraw: true)');
  expect(protection).toBe('all-writes');
  expect(followUps.join('\n')).toMatch(/shows no worker.*throws as before[^]*app:outbox:dispatch.*--once/);
  expect(followUps.join('\n')).not.toContain('does not fail the handler');
});

it.each<[string, Record<string, string>]>([
  ['a queued handler', handlerOf('OrderPaid')],
  ['queued mails', routed('Symfony\\Component\\Mailer\\Messenger\\SendEmailMessage')],
  ['queued notifications', routed('Symfony\\Component\\Notifier\\Message\\SmsMessage')],
  ['a schedule', { 'src/Task.php': php("#[AsCronTask('@daily')] class Task { function __invoke() {} }") }],
  ['a Procfile', { Procfile: `worker: ${CONSUME}` }],
  ['a crontab', { 'deploy/crontab': '* * * * * php bin/console app:outbox:dispatch --once' }],
  ['no console', { 'bin/console': '' }],
])('leaves a failed send to recovery in a project with %s', async (_, files) => {
  const shop = openPublisher(files);

  const { followUps } = await shop.rewrite('Subject.run', 'dual-publish', anyForm);

  expect(shop.read('Subject')).toContain('alsoSends: true');
  expect(followUps.join('\n')).not.toContain('app:outbox:dispatch');
});

it('finds a worker in a hidden file', async () => {
  const shop = openPublisher({ '.platform.app.yaml': `workers: { messenger: { commands: { start: ${CONSUME} } } }` });
  expect(shop.folder).not.toBe('');

  await shop.rewrite('Subject.run', 'dual-publish', anyForm);

  expect(shop.read('Subject')).toContain('alsoSends: true');
});

it('writes the explicit form on request, and says that its events wait', async () => {
  const shop = openPublisher();

  const { followUps } = await shop.rewrite('Subject.run', 'dual-publish', { form: 'explicit' });

  expect(shop.read('Subject')).toContain('alsoSends: true');
  expect(followUps.join('\n')).toMatch(/waits until you run recovery[^]*app:outbox:dispatch/);
});

it.each([
  ['before its flush', `$this->em->persist($order);\n${SEND}\n${FLUSH}`],
  ['inside a transaction', `$this->em->wrapInTransaction(function () {\n${FLUSH}\n${SEND}\n});`],
])('moves a send %s behind the commit only on request', async (_, body) => {
  const shop = openPublisher({}, body);

  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe('nothing-to-protect');
  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', { form: 'captured' }))).toBe('');
});
