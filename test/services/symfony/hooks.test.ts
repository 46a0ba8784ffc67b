// Rewrites the hooks of bundles, and looks at what a kill after each statement would leave.
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const EVENTS = String.raw`\EasyCorp\Bundle\EasyAdminBundle\Event`;
const LISTENER = String.raw`\Symfony\Component\EventDispatcher\Attribute\AsEventListener`;
const CONFIGURE = String.raw`\Symfony\Component\DependencyInjection\Attribute\Autoconfigure`;
const POST_WRITE = String.raw`\ApiPlatform\Symfony\EventListener\EventPriorities::POST_WRITE`;
const api = { head: `#[${LISTENER}('kernel.view', priority: ${POST_WRITE})]`, entity: '$event->getControllerResult()' };
const easyAdmin = (event) => ({ head: `#[${LISTENER}(${EVENTS}\\${event}::class)]`, entity: '$event->entity' });

/** Each announces the purchase whose id is its position, counted from 1. */
const hooks = [
  { name: 'Before', save: '$easyAdmin', ...easyAdmin('BeforeEntityPersistedEvent'), bus: 'commandBus' },
  { name: 'After', save: '$easyAdmin', ...easyAdmin('AfterEntityPersistedEvent') },
  { name: 'ApiFirst', save: '$api', ...api },
  { name: 'ApiSecond', save: '$api', ...api, message: 'Reminder' },
  {
    name: 'Admin',
    save: '$sonata',
    head: `#[${CONFIGURE}(public: true)]`,
    base: String.raw` extends \Sonata\AdminBundle\Admin\AbstractAdmin`,
    method: 'postPersist',
    entity: '$event',
  },
  {
    name: 'PurchaseListener',
    save: '$this->save',
    head: `#[${CONFIGURE}(tags: [['doctrine.event_listener' => ['event' => 'prePersist']]])]`,
    method: 'prePersist',
    entity: '$event->getObject()',
    message: 'Reminder',
  },
].map((hook, at) => ({ bus: 'bus', base: '', method: '__invoke', message: 'OrderPlaced', id: at + 1, ...hook }));

const render = ({ name, head, base, method, entity, bus, message, id }) => String.raw`<?php
namespace Acme\Shop;

${head}
class ${name}${base}
{
    public function __construct(private \Symfony\Component\Messenger\MessageBusInterface $${bus})
    {
    }

    public function ${method}($event): void
    {
        if (${id} !== ${entity}->id) {
            return;
        }
        $this->${bus}->dispatch(new ${`Message\\${message}`}(${id}));
    }
}
`;

/** `$states` are the numbers of purchases and of stored messages that another connection has seen. */
const PRELUDE = String.raw`
  $kernel = $this->getApplication()->getKernel();
  $events = $kernel->getContainer()->get('event_dispatcher');
  $events->addListener('kernel.view', [new ApiPlatform\Symfony\EventListener\WriteListener($this->em), 'onKernelView'], 32);
  $request = new Symfony\Component\HttpFoundation\Request();
  $api = fn ($id) => $events->dispatch(new Symfony\Component\HttpKernel\Event\ViewEvent($kernel, $request, 1, new Purchase($id)), 'kernel.view');
  $easyAdmin = fn ($id) => (new EasyCorp\Bundle\EasyAdminBundle\Controller\AbstractCrudController())->new($events, $this->em, new Purchase($id));
  $sonata = fn ($id) => $kernel->getContainer()->get(Acme\Shop\Admin::class)->create($this->em, new Purchase($id));
  $other = Doctrine\DBAL\DriverManager::getConnection($this->em->getConnection()->getParams());
  $count = fn ($table) => $other->fetchOne("SELECT COUNT(*) FROM $table");
  $states = new ArrayObject();
  $GLOBALS['statementObserver'] = fn () => $states[$count('purchase').' '.($count('outbox') + $count('messenger_messages'))] = true;
  $seen = fn () => array_keys((array) $states);`;

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb')] as const)('on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('the rewrite of a hook', () => {
    let shop: Shop;
    let refusal: string;
    const run = (code: string, env = {}) => shop.run(PRELUDE + code, env);
    beforeAll(async () => {
      shop = await Shop.create(dialect, {
        recovers: true,
        repeatsOnRequest: true,
        prepare(root) {
          copyFileSync('test/services/symfony/hooks/bundles.php', path.join(root, 'vendor/bundles.php'));
          const script = path.join(root, 'bin/console');
          writeFileSync(script, readFileSync(script, 'utf8').replace('require ', "require 'vendor/bundles.php';\n$&"));
          for (const hook of hooks) writeFileSync(path.join(root, `src/${hook.name}.php`), render(hook));
        },
      });
      const early = await outboxify(['rewrite', 'ApiSecond.__invoke', '--to', 'dual-publish'], { cwd: shop.root });
      refusal = early.stdout + early.stderr;
      const answers = ['--answer', 'event-id=yes'];
      for (const { name, method, id } of hooks)
        await shop.outboxify(
          'rewrite',
          `${name}.${method}`,
          '--to',
          'dual-publish',
          ...(id === 1 ? answers : []),
          '--write',
        );
      rmSync(path.join(shop.root, 'var/cache'), { recursive: true });
    });
    beforeEach(async () => {
      await shop.reset();
      await shop.database.run('DELETE FROM messenger_messages');
    });

    it('is refused while another listener runs between the flush and the hook', () => {
      expect(refusal).toMatch(/'ApiFirst.__invoke' runs between/);
    });

    it.each(hooks)('commits the message of $name with the flush, and sends it', async ({ save, id, message }) => {
      const result = await run(`${save}(${id}); return [$seen(), $this->countSent()];`);
      expect(result).toEqual([['0 0', '1 1'], Number(message === 'OrderPlaced')]);
    });

    it('commits a flush of which the hook tells nobody', async () => {
      const code = `return array_map(fn ($save, $id) => [$save($id), (int) $count('purchase')][1], [$api, $easyAdmin, $sonata], [7, 8, 9]);`;
      expect(await run(code)).toEqual([1, 2, 3]);
    });

    it('holds no flush across code that the rewrite has not seen, and reports that', async () => {
      const result = await run(`
        $events->addListener(${EVENTS}\\AfterEntityPersistedEvent::class, function () use ($count, &$saved) { $saved = $count('purchase'); }, 1);
        $easyAdmin(2);
        return [(int) $saved, $this->countSent()];`);
      expect(result).toEqual([1, 1]);
      expect(await shop.console(['app:outbox:metrics'])).toMatch(/early_commits_total.*before-hook.* 1/);
    });

    it('drops a message whose flush fails, and sends one that no flush follows', async () => {
      await shop.database.run('INSERT INTO purchase (id) VALUES (1)');
      expect(await run('return $this->attempt(fn () => $easyAdmin(1));')).toMatch(/duplicate/i);
      expect([await shop.rows(), shop.sent()]).toEqual([[], []]);
      await run(`$events->dispatch(new ${EVENTS}\\BeforeEntityPersistedEvent(new Purchase(1)));`);
      expect(shop.sent()).toMatchObject([{ orderId: 1 }]);
    });

    it("follows a caller's transaction, its savepoints and a flush that fails in it", async () => {
      const sentEarly = await run(`
        $db = $this->em->getConnection();
        $db->setNestTransactionsWithSavepoints(true);
        $undone = fn () => [$db->beginTransaction(), $easyAdmin(1), $db->rollBack(), $this->em->clear()];
        $undone();
        $db->transactional($undone);
        $sentEarly = $db->transactional(fn () => [$easyAdmin(1), $this->countSent()][1]);
        $this->em->clear();
        $db->transactional(fn () => $this->attempt(fn () => $easyAdmin(1)));
        return $sentEarly;`);
      expect([sentEarly, (await shop.rows()).length, shop.sent().length]).toEqual([0, 1, 1]);
    });

    it("does not wait for a test's transaction", async () => {
      const code = `$_SERVER['APP_ENV'] = $_ENV['APP_ENV'] = 'test'; putenv('APP_ENV=test');
        $this->em->beginTransaction(); $easyAdmin(1); return $this->countSent();`;
      expect(await run(code)).toBe(1);
    });

    it("lets any scope without a write wait for its caller's flush, if an entity has changed", async () => {
      const result = await run(`
        $announce = fn ($id) => $this->outbox->scope()->dualPublish([OrderPlaced::class], fn () => $this->send(new OrderPlaced($id)));
        $this->em->persist(new Purchase(7));
        $announce(7);
        $this->em->flush();
        $states = $seen();
        $announce(8);
        $sent = $this->countSent();
        $this->em->clear();
        $this->em->persist(new Purchase(7));
        $announce(9);
        $this->attempt(fn () => $this->em->flush());
        return [$states, $sent];`);
      expect(result).toEqual([['0 0', '1 1'], 2]);
      expect(shop.sent()).toMatchObject([{ orderId: 7 }, { orderId: 8 }]);
    });

    it.each(hooks.slice(0, 2))('proves $name', async ({ name, id }) => {
      await run(`$other->executeStatement('DELETE FROM purchase'); $easyAdmin(${id});`);
      const [scenario] = globSync(shop.file('scenario-*.php'), { absolute: true });
      const command = ['env', `WORK_DIR=${shop.file('.')}`, php.url, 'bin/console', 'scenario', scenario];
      expect(await shop.outboxify('prove', `${name}.__invoke`, '--', ...command)).toMatch(/(?<!not )proved/i);
    });

    it('only sends while scopes are off', async () => {
      const code = '$easyAdmin(1); $easyAdmin(2); return [$seen(), $this->countSent()];';
      expect(await run(code, { OUTBOX_SCOPES: 'off' })).toEqual([['0 0', '1 0', '2 0'], 2]);
    });
  });
});
