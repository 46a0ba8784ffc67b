import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { query } from '../../query.js';
import { runOk } from '../../command-line.js';
import { accountFiles, onMariadb } from '../../symfony/accounts.js';
import { anyForm, cases, Shop, shopFiles } from '../../symfony/rewrites.js';
import { closing, FLUSH, php as inService, SEND } from '../../symfony/rules.js';
import { installStack } from '../../symfony/vendor.js';
import { freshDatabase, service } from '../service.js';
import { isHere, target, type Target } from '../target.js';

const [php, database] = await Promise.all([service('php'), freshDatabase()]);
await loadPhpParser();

/** Calls each handler once, and prints the types that it has added to the outbox. */
const SCRIPT = `<?php
namespace App\\Service;

require __DIR__.'/config/bootstrap.php';
$kernel = new \\App\\Kernel('prod', false);
$kernel->boot();
$get = fn (string $name) => $kernel->getContainer()->get(__NAMESPACE__.'\\\\'.$name);
$em = $kernel->getContainer()->get('doctrine')->getManager();
$order = null;
$calls = [
    'Direct' => function ($it) use (&$order) { $order = $it->run(); },
    'NoConstructor' => fn ($it, $order) => $it->run($order, $em, (fn () => $this->bus)->call($get('Direct'))),
    'InheritedConstructor' => fn ($it) => $it->place(),
    'EachRound' => fn ($it, $order) => $it->run([$order, $order]),
    'BehindCommandBus' => fn ($it, $order) => $it->run($order->getId()),
    'PublishingConsumer' => fn ($it, $order) => $it(new \\App\\Message\\OrderPlaced($order->getId())),
];
foreach (['ClassicConstructor', 'PositionalArguments', 'OwnConstructor', 'NameClash', 'EarlyReturn', 'CaughtSend', 'TwoBranches', 'ThroughPort', 'WithTrait'] as $name) {
    $calls[$name] = fn ($it, $order) => $it->run($order);
}
foreach ($calls as $name => $call) {
    $em->getConnection()->executeStatement('DELETE FROM outbox');
    $call($get($name), $order);
    $types = $em->getConnection()->fetchFirstColumn('SELECT message_type FROM outbox ORDER BY id');
    $stored[$name] = str_replace('App\\\\Message\\\\', '', implode(' ', $types));
}
echo json_encode($stored);
`;

describe.skipIf(!php.available || !database.available)('the rewritten shapes', () => {
  it('get their services from the container, and store their messages', async () => {
    const shop = new Shop(shopFiles('all'), []);
    // At outbox-only nothing connects to the broker.
    const env = {
      ...process.env,
      APP_ENV: 'prod',
      DATABASE_URL: database.url,
      MESSENGER_TRANSPORT_DSN: 'in-memory://',
    };
    const run = (...args: string[]): string => execFileSync(php.url, args, { cwd: shop.folder, env, encoding: 'utf8' });
    await runOk(shop.folder, ['init'], database.url);
    for (const role of ['outbox', 'inbox']) await runOk(shop.folder, ['migration', role, '--write'], database.url);
    for (const { name, stages, wishes } of cases)
      for (const stage of stages) expect((await shop.rewrite(name, stage, wishes)).reasons, name).toEqual([]);
    installStack(shop.folder, php.url);
    writeFileSync(path.join(shop.folder, 'calls.php'), SCRIPT);
    run('bin/console', 'lint:container');
    run('bin/console', 'doctrine:migrations:migrate', '--no-interaction');
    await query(database.url, 'CREATE TABLE orders (id serial, status text)');

    // An insert also runs PersistListener.
    expect(JSON.parse(run('calls.php'))).toEqual({
      Direct: 'OrderPlaced OrderPlaced',
      NoConstructor: 'OrderPaid',
      InheritedConstructor: 'OrderPlaced OrderPlaced',
      EachRound: 'OrderPaid OrderPaid',
      BehindCommandBus: 'OrderPaid OrderPlaced',
      PublishingConsumer: 'OrderPaid',
      ClassicConstructor: 'OrderPaid',
      PositionalArguments: 'OrderPaid',
      OwnConstructor: 'OrderPaid',
      NameClash: 'OrderPaid',
      EarlyReturn: 'OrderPaid',
      CaughtSend: 'OrderPaid',
      TwoBranches: 'OrderPaid',
      ThroughPort: 'StockChanged',
      WithTrait: 'OrderPaid',
    });
  });
});

const FIND_OR_CREATE = `$this->db->fetchOne('SELECT 1 FROM tag');
        $this->db->executeStatement('INSERT IGNORE INTO tag VALUES (?)', [$a]);
        $this->found = $this->db->fetchOne('SELECT id FROM tag WHERE id = ?', [$a]);`;

const bank = (name: string): string =>
  inService(`class ${name}
{
    public mixed $found = null;

    public function __construct(private EntityManagerInterface $em, private Connection $db, private MessageBusInterface $bus)
    {
    }

    public function transfer(int $a, int $b): void
    {
        $this->em->find(\\App\\Entity\\Account::class, $a)->add(-1);
        ${FLUSH}
        $this->em->find(\\App\\Entity\\Account::class, $b)->add(1);
        ${FLUSH}
        ${SEND}
    }

    public function deposit(int $a): void
    {
        $this->db->insert('entry', ['account_id' => $a]);
        $this->db->executeStatement('UPDATE account SET balance = balance + 1 WHERE id = ?', [$a]);
        ${SEND}
    }

    public function log(): void
    {
        $this->db->insert('history', ['state' => '${name}']);
        $this->db->insert('history', ['state' => '${name}']);
        ${SEND}
    }

    public function tag(int $a): void
    {
        $this->db->insert('history', ['state' => 'tagged']);
        ${FIND_OR_CREATE}
        ${SEND}
    }

    public function stop(int $a): void
    {
        $this->db->executeStatement('UPDATE account SET balance = 77 WHERE id = ?', [$a]);
        $this->found = $this->db->fetchFirstColumn('SELECT account_id FROM entry');
        if ([] === $this->found) {
            ${SEND}
        }
    }

    #[AsMessageHandler(bus: 'event.bus')]
    public function consume(Tagged $event): void
    {
        $a = $event->id;
        ${FIND_OR_CREATE}
    }
}`);

/** Calls one method. After its first statement that matches, it meets another call, or another connection commits a statement. */
const CALL = `<?php
require __DIR__.'/config/bootstrap.php';
[$class, $method, $arguments, $pattern, $meeting, $sql] = json_decode($argv[1]);
$kernel = new App\\Kernel('prod', false);
$kernel->boot();
$it = $kernel->getContainer()->get('App\\Service\\\\'.$class);
$db = $kernel->getContainer()->get('doctrine')->getConnection();
$elsewhere = fn (string $sql) => Doctrine\\DBAL\\DriverManager::getConnection($db->getParams())->executeStatement($sql);
$GLOBALS['statementObserver'] = function (string $moment, string $text) use ($pattern, $meeting, $sql, $elsewhere): void {
    if ('after' !== $moment || '' === $pattern || !str_starts_with($text, $pattern)) return;
    $GLOBALS['statementObserver'] = static fn () => null;
    if ('' !== $sql) $elsewhere($sql);
    if ('' !== $meeting) touch($meeting.'/'.getmypid());
    while ('' !== $meeting && count(glob($meeting.'/*')) < 2) usleep(1000);
};
try {
    $it->$method(...('consume' === $method ? [new App\\Service\\Tagged(...$arguments)] : $arguments));
} catch (Doctrine\\DBAL\\Exception $error) {
    // A deadlock on MySQL removes the savepoint of a flush, and Doctrine reports its failed rollback instead.
    $isDeadlock = $error instanceof Doctrine\\DBAL\\Exception\\DeadlockException || 1305 === $error->getCode();
    exit(json_encode($isDeadlock ? 'deadlock' : $error->getMessage()));
}
if ('' === $sql) exit('"done"');
$db->beginTransaction();
$count = $db->fetchOne('SELECT count(*) FROM tag');
$elsewhere('INSERT INTO tag SELECT max(id) + 100 FROM tag');
echo json_encode(['found' => $it->found, 'nextHasSnapshot' => $count === $db->fetchOne('SELECT count(*) FROM tag')]);
`;

describe.each(['postgresql', 'mariadb'] as const)('writes that share a transaction on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('beside the same code without a scope', () => {
    const isMysql = dialect === 'mariadb';
    let shop: Shop;
    let db: Target;
    let env: NodeJS.ProcessEnv;
    const asked: Record<string, string> = {};
    const run = async (...args: string[]): Promise<string> =>
      (await promisify(execFile)(php.url, args, { cwd: shop.folder, env, timeout: 60_000 })).stdout;
    const call = async (...args: unknown[]): Promise<unknown> =>
      JSON.parse(await run('call.php', JSON.stringify(args)));
    const atOnce = async (name: string, method: string, after: string, both: number[][]): Promise<unknown[]> => {
      const meeting = mkdtempSync(path.join(shop.folder, 'meeting-'));
      return (await Promise.all(both.map((each) => call(name, method, each, after, meeting, '')))).sort();
    };

    beforeAll(async () => {
      db = await target(dialect);
      const url = isMysql ? db.url.replace(/^\w+:/, 'mysql:') : db.url;
      env = { ...process.env, APP_ENV: 'prod', DATABASE_URL: url, MESSENGER_TRANSPORT_DSN: 'in-memory://' };
      const tagged = `class Tagged implements OrderEvent { public function __construct(public int $id = 0, public string $eventId = '018f2b6a-0000-4000-8000-000000000001') {} }`;
      const services = {
        'src/Service/Bank.php': bank('Bank'),
        'src/Service/Tagged.php': inService(tagged),
        // Symfony 8 refuses the entry of a class that is missing.
        'config/services.yaml': shopFiles([])['config/services.yaml'].replace(/^ {4}App\\Service[^]*/m, ''),
      };
      shop = new Shop({ ...shopFiles([]), ...accountFiles, ...(isMysql ? onMariadb : {}), ...services }, []);
      for (const role of ['outbox', 'inbox']) await runOk(shop.folder, ['migration', role, '--write'], url);
      for (const method of isMysql ? ['transfer', 'deposit', 'tag', 'consume'] : ['transfer', 'log']) {
        const to = method === 'consume' ? 'inbox' : 'dual-publish';
        const closed = closing(`Bank.${method}`).answers;
        const { questions = [] } = await shop.rewrite(`Bank.${method}`, to, { answers: closed });
        asked[method] = questions.map(({ id }) => id.replace(/:.*/, '')).join();
        const answers = Object.fromEntries(questions.map(({ id, choices }) => [id, choices[0]?.value ?? '']));
        if (questions.length > 0) await shop.rewrite(`Bank.${method}`, to, { answers: { ...closed, ...answers } });
        expect(shop.read('Bank')).toMatch(
          new RegExp(`function ${method}\\((?:(?!public function)[^])*\\$this->(?:out|in)box`),
        );
      }
      const answers = { 'gap:src/Service/Bank.php:Bank.stop': 'as-is' };
      expect((await shop.rewrite('Bank.stop', 'dual-publish', { ...anyForm, answers })).reasons).toEqual([]);
      installStack(shop.folder, php.url);
      writeFileSync(path.join(shop.folder, 'src/Service/Legacy.php'), bank('Legacy'));
      writeFileSync(path.join(shop.folder, 'call.php'), CALL);
      await run('bin/console', 'doctrine:migrations:migrate', '--no-interaction');
      await db.run(`${accountFiles['schema.sql']}
        CREATE TABLE account (id int PRIMARY KEY, balance int); INSERT INTO account VALUES (1, 0), (2, 0);
        CREATE TABLE entry (account_id int, FOREIGN KEY (account_id) REFERENCES account (id));
        CREATE TABLE tag (id int PRIMARY KEY)`);
    });

    it.each([
      ['transfer', 'UPDATE account', [1, 2], [2, 1]],
      ...(isMysql ? [['deposit', 'INSERT INTO entry', [1], [1]]] : []),
    ])('two calls of %s deadlock, which the rewrite has asked about', async (method, after, ...both) => {
      expect(await atOnce('Legacy', method, after, both)).toEqual(['done', 'done']);
      expect(await atOnce('Bank', method, after, both)).toEqual(['deadlock', 'done']);
      expect(asked[method]).toBe('deadlock');
    });

    // On MariaDB, the other connection would wait for a held write.
    if (!isMysql)
      it.each([
        ['Legacy', 1],
        ['Bank', 2],
      ])('%s has committed its stop flag when it searches, so that a worker sees it', async (name, id) => {
        const worker = `INSERT INTO tag SELECT id FROM account WHERE id = ${id} AND balance = 77`;

        await call(name, 'stop', [id], 'SELECT account_id', '', worker);

        expect(await query(db.url, `SELECT id FROM tag WHERE id = ${id}`)).toEqual([{ id }]);
      });

    if (isMysql)
      it.each([
        ['tag', 1],
        ['consume', 2],
      ])(
        '%s finds the row that another call has created, and the next transaction has its snapshot',
        async (method, id) => {
          expect(await call('Bank', method, [id], 'SELECT 1 FROM tag', '', `INSERT INTO tag VALUES (${id})`)).toEqual({
            found: id,
            nextHasSnapshot: true,
          });
        },
      );
    else
      it('two rows get the same time, which the rewrite has asked about', async () => {
        for (const name of ['Legacy', 'Bank']) await call(name, 'log', [], '', '', '');
        expect(
          await db.query('SELECT state, count(DISTINCT created_at)::int FROM history GROUP BY 1 ORDER BY 1'),
        ).toEqual([
          { state: 'Bank', count: 1 },
          { state: 'Legacy', count: 2 },
        ]);
        expect(asked['log']).toBe('time');
      });
  });
});
