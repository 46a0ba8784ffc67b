import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { createRandom } from '../oracle/grammar.js';
import { editFile } from '../release/fixture.js';
import { repetitions } from '../repetitions.js';
import { php, Shop } from './symfony-runtime/shop.js';
import { isHere } from './target.js';

interface Message {
  readonly host: string;
  readonly transport: string;
  readonly id: string;
  readonly job: { name: string; kind: string; services: string[]; followUps?: string[]; failures?: number };
}

/** The host `old` runs release 0.8.0. It is the first to get a message only where an id alone identifies the work. */
function drawTopology(seed: number): Record<'messages' | 'copies', Message[]> & { hosts: string[] } {
  const random = createRandom(seed);
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random() * choices.length)];
  const hosts = ['one', 'two', 'three'].slice(0, pick(2, 3));
  const messages: Message[] = [];
  for (const kind of ['claim', 'transaction']) {
    const ids = [randomUUID(), randomUUID()];
    for (const failures of [0, 1, 2, pick(0, 1, 2)]) {
      const [id, name] = [pick(...ids), `${kind} ${messages.length}`];
      const services = pick(['a'], ['a', 'b'], ['b', 'c'], ['a', 'b', 'c']);
      const job = { name, kind, services, failures, followUps: pick([], ['x', 'y'], ['x', 'x']) };
      for (const transport of pick(['shared'], ['own'], ['shared', 'own']))
        for (const host of transport === 'own' ? hosts : [pick(...hosts)]) messages.push({ host, transport, id, job });
    }
    messages.push({ host: 'old', transport: 'shared', id: randomUUID(), job: { name: kind, kind, services: ['a'] } });
  }
  const copies = messages.flatMap((each) =>
    each.transport === 'own' ? each : [pick(...hosts), 'old'].map((host) => ({ ...each, host })),
  );
  return { hosts, messages, copies };
}

function installOldRuntime(root: string): void {
  const released = 'fixtures/release-0.8.0/symfony/project';
  for (const name of ['src/Outbox', 'config/packages/outbox.yaml'])
    cpSync(path.join(released, name), path.join(root, name), {
      recursive: true,
      filter: (file) => !file.endsWith('Routes'),
    });
  const toCopy = (text: string) =>
    text
      .replace(/App\\Outbox|Outboxify\\Bundle(?=\\\w+boxInterface)/g, 'Acme\\Shop\\Outbox')
      .replaceAll('Outboxify\\Bundle', 'Acme\\Shop\\Outbox\\Runtime');
  for (const file of readdirSync(root, { recursive: true, encoding: 'utf8' }))
    if (/^(?:src\/.*\.php|config\/.*\.yaml)$/.test(file)) editFile(root, file, toCopy);
}

describe.each(['postgresql', ...repetitions('mariadb')] as const)('replicas of a Symfony inbox on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('beside one of 0.8.0', () => {
    let shop: Shop;
    let old: Shop;
    beforeAll(async () => {
      shop = await Shop.create(dialect, {
        recovers: true,
        finish: (root) => {
          cpSync('test/services/symfony-topology', path.join(root, 'src/Topology'), { recursive: true });
          renameSync(path.join(root, 'src/Topology/topology.yaml'), path.join(root, 'config/packages/topology.yaml'));
        },
      });
      old = shop.replicate();
      installOldRuntime(old.root);
    });
    beforeEach(() => Promise.all([shop.reset(), old.reset()]));

    /** Returns the work that was done. The last host also retries what has failed on any host. */
    async function deliver(hosts: readonly string[], messages: readonly Message[]): Promise<string[]> {
      const journal: string[] = [];
      for (const host of ['old', ...hosts]) {
        const transports = ['shared', 'own', ...(host === hosts.at(-1) ? ['failed'] : [])];
        const done = await (host === 'old' ? old : shop).run(
          `return $this->getApplication()->getKernel()->getContainer()->get('replica')->run(...json_decode(getenv('PLAN'), true));`,
          { REPLICA: host, PLAN: JSON.stringify([messages.filter((each) => each.host === host), transports]) },
        );
        journal.push(...(done as string[]));
      }
      expect(await shop.database.query('SELECT 1 FROM messenger_messages WHERE delivered_at IS NULL')).toEqual([]);
      return journal.sort();
    }

    it.each([1, ...repetitions(2, 3, 4)])('do all work of the topology %i, and none for its copies', async (seed) => {
      const { hosts, messages, copies } = drawTopology(seed);
      const withoutInbox = messages.map((each) => ({ ...each, job: { ...each.job, kind: 'none' } }));
      const expected = await deliver(hosts, withoutInbox);
      expect(expected.length).toBeGreaterThan(messages.length);
      expect(await deliver(hosts, messages)).toEqual(expected);
      expect(await deliver(hosts, copies)).toEqual([]);
      await shop.reset();
      const early = copies.filter(({ host }) => host !== 'old');
      expect(await deliver(hosts, [...messages, ...early])).toEqual(expected);
    });

    it.each([
      ['old', 'new', 1, expect.stringContaining('put off')],
      ['new', 'old', 1, expect.stringContaining('put off')],
      ['new', 'new', 2, null],
    ])('wait only for a copy: %s claims order 1, and %s gets order %i', async (first, second, order, error) => {
      const [holder, other] = [first, second].map((name) => (name === 'old' ? old : shop));
      const id = randomUUID();
      const holding = holder.run(`$this->inbox->skipDuplicates('a', new OrderPlaced(1, '${id}'), function () {
        touch(getenv('WORK_DIR').'/claimed');
        while (!file_exists(getenv('WORK_DIR').'/end')) usleep(5000);
      });`);
      try {
        await vi.waitUntil(() => existsSync(holder.file('claimed')), 60_000);
        const outcome = await other.run(`
          (fn () => (fn () => $this->claimWaitSeconds = 0)->call($this->claims))->call($this->inbox);
          return $this->attempt(fn () => $this->inbox->skipDuplicates('a', new OrderPlaced(${order}, '${id}'), fn () => 1));`);
        expect(outcome).toEqual(error);
      } finally {
        writeFileSync(holder.file('end'), '');
        await holding;
      }
    });

    it.each([
      ['redis://a/events/mail/one', 'redis://user:word@b/events/mail/two?consumer=two', true],
      ['redis://a/events/one', 'redis://a/events/two', false],
      ['redis://a/events?group=one', 'redis://a/events?group=two', false],
      ['amqp://a/%2f/events?queues[one]=', 'amqp://a/%2f/events?queues[two]=', false],
      ['kafka://a?conf[group.id]=one', 'kafka://a?conf[group.id]=two', false],
    ])('know whether %s and %s are one queue', async (first, second, isSame) => {
      const [one, other] = (await shop.run(String.raw`
        $queues = new Outboxify\Bundle\Messenger\Queues(new Symfony\Component\DependencyInjection\Container());
        $envelope = new Symfony\Component\Messenger\Envelope(new stdClass());
        $identify = fn ($dsn) => $queues->supports($dsn, ['transport_name' => 'a']) ?: $queues->identify($envelope, 'a');
        return [$identify('${first}'), $identify('${second}')];`)) as string[];
      expect(one === other).toBe(isSame);
    });

    it.runIf(dialect === 'postgresql')('skip copies where locks are denied, and the self-test says so', async () => {
      await shop.database.run(
        "CREATE FUNCTION public.pg_try_advisory_lock(bigint) RETURNS boolean LANGUAGE sql AS 'SELECT $1 / 0 = 1'",
      );
      const output = await shop.console(['app:outbox:test'], { PGOPTIONS: '-c search_path=public,pg_catalog' });
      expect(output).toContain('WARNING duplicate: The database denies the locks');
    });

    it('purge records after 30 days without a delivery of their id, and none without the setting', async () => {
      const [stale, renewed] = [randomUUID(), randomUUID()];
      const handle = (order: number, id: string): string =>
        `$this->inbox->handleOnce(new OrderPlaced(${order}, '${id}'), 'a', fn () => 'done')`;
      const age = (days: number) => shop.age('inbox', ['processed_at', 'last_duplicate_at'], days * 86400);
      await shop.run(`${handle(1, stale)}; ${handle(1, renewed)};`);
      await age(2);
      await shop.run(`${handle(2, renewed)};`);
      await age(29);
      await shop.relay();
      expect(await shop.run(`return [${handle(1, stale)}, ${handle(2, renewed)}];`)).toEqual(['done', null]);

      shop.configure({ keep_inbox_days: null });
      await age(100);
      await shop.relay();
      expect(await shop.database.query('SELECT 1 FROM inbox')).toHaveLength(3);
    });
  });
});
