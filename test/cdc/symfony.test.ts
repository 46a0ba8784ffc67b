import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { readConnector } from '../../src/plan/connector.js';
import { symfonyRuntimeChanges } from '../../src/outbox-code/symfony/whitelist.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { detectServices } from '../../src/workspace/services.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

const root = temporaryProject({
  'composer.json': JSON.stringify({
    name: 'acme/shop',
    require: { 'doctrine/orm': '^3', 'doctrine/migrations': '^3', 'symfony/messenger': '^7.2', 'symfony/uid': '^7.2' },
    autoload: { 'psr-4': { 'App\\': 'src/' } },
  }),
  'config/packages/doctrine.yaml': 'doctrine:\n  dbal:\n    driver: pdo_pgsql\n  orm:\n    auto_mapping: true\n',
  'config/bundles.php': "<?php return [FrameworkBundle::class => ['all' => true]];",
  'src/Kernel.php': '<?php\nnamespace App;\nclass Kernel {}\n',
  'src/Fact.php': '<?php\nnamespace App;\ninterface Fact {}\n',
  'src/Order/Placed.php':
    '<?php\nnamespace App\\Order;\nuse App\\Fact as Base;\nfinal class Placed implements Base {}\n',
  'src/Paid.php': "<?php\nnamespace App;\n#[AsMessage('events')]\nfinal class Paid implements Fact {}\n",
});
const workspace = () => openWorkspace(root, { exclude: [] });
const delivered = () =>
  detectServices(workspace()).flatMap((service) => readConnector(workspace(), service, [service])?.types);

function allow(messages: readonly string[], ports: readonly string[]): void {
  mkdirSync(path.join(root, 'src/Outbox/Routes'), { recursive: true });
  const { newFiles } = symfonyRuntimeChanges(workspace(), { root: '.', outbox: 'src/Outbox' }, { messages, ports });
  for (const { file, content } of newFiles) writeFileSync(path.join(root, file), content);
}

function configure(routing: object, events: object = {}): void {
  const transports = {
    events: { dsn: 'kafka://127.0.0.1', options: { topic: { name: 'shop' } }, ...events },
    nameless: 'kafka://127.0.0.1',
    rabbit: 'amqp://127.0.0.1',
  };
  writeFileSync(
    path.join(root, 'config/packages/messenger.yaml'),
    JSON.stringify({ framework: { messenger: { transports, routing } } }),
  );
}

const connector = (...flags: string[]) => outboxify(['relay', '--cdc', 'debezium', ...flags], { cwd: root });

beforeAll(async () => {
  await outboxify(['migration', 'outbox', '--write'], { cwd: root });
  allow(['App\\Fact'], []);
});

test.each([
  ['route-not-kafka', { 'App\\Order\\*': 'rabbit' }],
  ['route-special', { 'App\\Fact': 'events', 'App\\Order\\Placed': 'rabbit' }],
  ['topic-name', { '*': 'nameless' }],
])('refuses a connector with %s', async (code, routing) => {
  configure(routing);
  expect(await connector()).toMatchObject({ code: 1, stdout: expect.stringContaining(code) });
});

test('tells the limits, and counts a type as delivered only with its serializer and topic, and without a port', async () => {
  const routing = { 'App\\Order\\*': 'events' };
  const serializer = 'Outboxify\\Bundle\\Messenger\\DebeziumSerializer';
  configure(routing);
  expect((await connector('--write')).stdout).toMatch(/Set its 'serializer'[^]*DelayStamp/);
  expect((await connector('--write')).stdout).toContain('nothing to do');
  expect((await outboxify(['update', '--format', 'json'], { cwd: root })).stdout).toContain('nothing-to-do');
  expect(delivered()).toEqual([]);
  configure(routing, { serializer, options: { topic: { name: 'renamed' } } });
  expect(delivered()).toEqual([]);
  configure(routing, { serializer });
  expect(delivered().sort()).toEqual(['Fact', 'Paid', 'Placed']);
  allow([], ['App\\Bus']);
  expect(delivered()).toEqual([]);
  expect(await connector()).toMatchObject({ code: 1, stdout: expect.stringContaining("the port 'App\\Bus'") });
});
