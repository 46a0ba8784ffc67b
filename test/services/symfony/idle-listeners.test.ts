import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { freePort } from '../../../scripts/services/system.mjs';
import { runOk } from '../../command-line.js';
import { entity, packer } from '../../symfony/collecting-listeners.js';
import { anyForm, Shop } from '../../symfony/rewrites.js';
import { base, FLUSH, php as phpFile, SEND } from '../../symfony/rules.js';
import { installStack } from '../../symfony/vendor.js';
import { service } from '../service.js';
import { isHere, target, type Target } from '../target.js';

const php = await service('php');

/** Calls a method of the stockroom. Its first statement that starts with a text fails. */
const CALL = `<?php
require __DIR__.'/config/bootstrap.php';
[, $method, $failing] = $argv;
$kernel = new App\\Kernel('prod', false);
$kernel->boot();
$GLOBALS['statementObserver'] = function (string $moment, string $sql) use ($kernel, &$failing): void {
    if ('before' !== $moment || '' === $failing || !str_starts_with($sql, $failing)) return;
    if ('COMMIT' === $failing) $kernel->getContainer()->get('doctrine')->getConnection()->getNativeConnection()->exec('ROLLBACK');
    $failing = '';
    throw new DomainException();
};
try {
    $kernel->getContainer()->get(App\\Service\\Stockroom::class)->$method();
} catch (Throwable $error) {
}
echo json_encode(['hasFailed' => isset($error), 'labels' => $GLOBALS['labels'] ?? []]);
`;

const adding = (name: string): string => `public function add${name}(): void
    {
        $this->em->persist(new \\App\\Entity\\${name}());
        ${FLUSH}
        ${SEND}
    }`;

const files = {
  ...base,
  'config/services.yaml': `services:
    _defaults: { autowire: true, autoconfigure: true, public: true }
    App\\: { resource: '../src/', exclude: ['../src/{Entity,Message,Kernel.php}'] }
    App\\Service\\Packer:
        tags: [{ name: doctrine.event_listener, event: postPersist }, { name: doctrine.event_listener, event: postFlush }]
`,
  ...entity('Crate'),
  ...entity('Shelf'),
  // Each label says whether another connection sees its crate.
  ...packer(
    'public function postPersist($event): void { if ($event->getObject() instanceof Crate) { $this->crates[] = 1; } }',
    `while (array_pop($this->crates)) {
            exec('true');
            $other = \\Doctrine\\DBAL\\DriverManager::getConnection($this->em->getConnection()->getParams());
            $GLOBALS['labels'][] = (int) $other->fetchOne('SELECT count(*) FROM crate');
        }`,
  ),
  'src/Service/Stockroom.php': phpFile(`class Stockroom
{
    public function __construct(private EntityManagerInterface $em, private MessageBusInterface $bus)
    {
    }

    ${adding('Shelf')}

    ${adding('Crate')}
}`),
};

describe.skipIf(!php.available || !isHere.postgresql)('a handler beside a listener of another entity', () => {
  let shop: Shop;
  let db: Target;
  const run = async (args: string[], dsn = 'in-memory://'): Promise<string> => {
    const env = { ...process.env, APP_ENV: 'prod', DATABASE_URL: db.url, MESSENGER_TRANSPORT_DSN: dsn };
    return (await promisify(execFile)(php.url, args, { cwd: shop.folder, env, timeout: 60_000 })).stdout;
  };
  const count = async (from: string) => Number((await db.query(`SELECT count(*) AS n FROM ${from}`))[0]?.['n']);
  const call = async (method: string, failing = '', dsn?: string): Promise<object> => ({
    ...(JSON.parse(await run(['call.php', method, failing], dsn)) as object),
    shelves: await count('shelf'),
    stored: await count('outbox'),
  });

  beforeAll(async () => {
    db = await target('postgresql');
    shop = new Shop(files, []);
    await runOk(shop.folder, ['migration', 'outbox', '--write'], db.url);
    expect((await shop.rewrite('Stockroom.addShelf', 'dual-publish', anyForm)).protection).toBe('all-writes');
    const answers = { 'gap:src/Service/Stockroom.php:Stockroom.addCrate': 'as-is' };
    expect((await shop.rewrite('Stockroom.addCrate', 'dual-publish', { ...anyForm, answers })).protection).toBe('gap');
    installStack(shop.folder, php.url);
    writeFileSync(path.join(shop.folder, 'call.php'), CALL);
    await run(['bin/console', 'doctrine:migrations:migrate', '--no-interaction']);
    await db.run(
      'CREATE TABLE shelf (id serial PRIMARY KEY, label text); CREATE TABLE crate (LIKE shelf INCLUDING ALL)',
    );
  });

  beforeEach(() => db.run('DELETE FROM shelf; DELETE FROM crate; DELETE FROM outbox'));

  it('commits its row with its message', async () => {
    expect(await call('addShelf')).toEqual({ hasFailed: false, labels: [], shelves: 1, stored: 1 });
  });

  it.each(['INSERT INTO shelf', 'COMMIT'])('leaves neither if %s fails', async (statement) => {
    expect(await call('addShelf', statement)).toEqual({ hasFailed: true, labels: [], shelves: 0, stored: 0 });
  });

  it('keeps both if the send fails', async () => {
    expect(await call('addShelf', '', `amqp://127.0.0.1:${await freePort()}`)).toMatchObject({ shelves: 1, stored: 1 });
    expect(await count("outbox WHERE status = 'pending'")).toBe(1);
  });

  it("still commits the listener's own entity before its call", async () => {
    expect(await call('addCrate')).toMatchObject({ hasFailed: false, labels: [1] });
  });
});
