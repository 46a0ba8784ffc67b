import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { query } from '../release/fixture.js';
import { runOk } from '../release/command-line.js';
import { cases, Shop, shopFiles } from '../symfony/rewrites.js';
import { installVendor } from '../symfony/vendor.js';
import { freshDatabase, service } from './service.js';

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
$bus = (fn () => $this->bus)->call($get('Direct'));
$order = null;
$calls = [
    'Direct' => function ($it) use (&$order) { $order = $it->run(); },
    'NoConstructor' => fn ($it, $order) => $it->run($order, $em, $bus),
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
    for (const { name, stages } of cases)
      for (const stage of stages) expect((await shop.rewrite(name, stage)).reasons, name).toEqual([]);
    installVendor(shop.folder);
    writeFileSync(path.join(shop.folder, 'calls.php'), SCRIPT);
    run('bin/console', 'lint:container');
    run('bin/console', 'doctrine:migrations:migrate', '--no-interaction');
    await query(database.url, 'CREATE TABLE orders (id int, status text); CREATE SEQUENCE orders_id_seq');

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
