import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, inject, it, vi } from 'vitest';
import { createRandom } from '../../oracle/grammar.js';
import { editFile } from '../../files.js';
import { repetitions } from '../../repetitions.js';
import { phpString } from '../../symfony/vendor.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

interface Message {
  readonly host: string;
  readonly transport: string;
  readonly id: string;
  /** What the job's constructor sets, and so changes under any serializer but PHP's. */
  readonly sets: 'nothing' | 'time' | 'id' | 'id without a stamp';
  readonly job: { name: string; kind: string; services: string[]; followUps?: string[]; failures?: number };
}

const serializers = ['php', 'json', 'custom', 'dated'];
const kinds = ['claim', 'transaction'];

/** The serializer `dated` adds the time of each send. If the constructor adds one too, no two copies are alike. */
const forms = [
  ['php', 'nothing'],
  ['php', 'time'],
  ['json', 'nothing'],
  ['json', 'time'],
  ['json', 'id'],
  ['json', 'id without a stamp'],
  ['custom', 'time'],
  ['custom', 'nothing'],
  ['dated', 'nothing'],
] as const;

function drawTopology(seed: number) {
  const random = createRandom(seed);
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random() * choices.length)];
  const hosts = ['one', 'two', 'three'].slice(0, pick(2, 3));
  const messages: Message[] = [];
  for (const kind of kinds) {
    const ids = [randomUUID(), randomUUID()];
    for (const [serializer, sets] of forms) {
      // Before Symfony 6.1, a retry is encoded again, and without the stamp it then has another id.
      for (const failures of sets === 'id without a stamp' ? [0] : [0, pick(1, 2)]) {
        const [id, name] = [pick(...ids), `${kind} ${messages.length}`];
        const services = pick(['a'], ['a', 'b'], ['b', 'c'], ['a', 'b', 'c']);
        const job = { name, kind, services, failures, followUps: pick([], [], ['x', 'y'], ['x', 'x']) };
        for (const queue of pick(['shared'], ['own'], ['shared', 'own']))
          for (const host of queue === 'own' ? hosts : [pick(...hosts)])
            messages.push({ host, transport: `${queue}_${serializer}`, id, sets, job });
      }
    }
    const plain = (host: string, serializer: string, id: string, name = ''): Message => ({
      host,
      transport: `shared_${serializer}`,
      id,
      sets: 'nothing',
      job: { name: `${kind} on ${host} in ${serializer}${name}`, kind, services: ['a'] },
    });
    // These differ only in a header.
    messages.push(plain('one', 'custom', ids[1]), plain('one', 'custom', ids[1], ' again'));
  }
  const copies = messages.map((each) => (each.transport.startsWith('own') ? each : { ...each, host: pick(...hosts) }));
  const entries = kinds.flatMap((kind) =>
    [false, true].flatMap((isRedispatched) =>
      [null, randomUUID()].map((id) => {
        const name = `${kind} ${isRedispatched ? 'redispatched' : 'scheduled'} ${id === null ? 'without' : 'with'} id`;
        return { job: { name, kind, services: pick(['a'], ['a', 'b']) }, id, count: pick(1, 2), isRedispatched };
      }),
    ),
  );
  return { hosts, messages, copies, schedule: { entries, runs: pick(2, 3) } };
}

const withoutInbox = <T extends Pick<Message, 'job'>>(each: T): T => ({ ...each, job: { ...each.job, kind: 'none' } });

describe.each(['postgresql', ...repetitions('mariadb')] as const)('replicas of a Symfony inbox on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('with and without a stamp', () => {
    let shop: Shop;
    /** Sends no stamp of its own, while `shop` does. */
    let fresh: Shop;
    beforeAll(async () => {
      shop = await Shop.create(dialect, {
        recovers: true,
        finish: (root) => {
          cpSync('test/services/symfony/topology', path.join(root, 'src/Topology'), { recursive: true });
          renameSync(path.join(root, 'src/Topology/topology.yaml'), path.join(root, 'config/packages/topology.yaml'));
        },
      });
      fresh = shop.replicate();
      editFile(shop.root, 'src/Outbox/EventIdStamp.php', (text) => text.replaceAll('NonSendableStamp', 'Stamp'));
    });
    beforeEach(() => shop.reset());

    /** Runs `Replica::run()` on a host, after the statements of `prelude`. */
    async function consume(host: string, plan: readonly unknown[], prelude = ''): Promise<string[]> {
      const done = await (host.startsWith('fresh') ? fresh : shop).run(
        `$container = $this->getApplication()->getKernel()->getContainer(); ${prelude}
        return $container->get('replica')->run(...json_decode(getenv('PLAN'), true));`,
        { REPLICA: host, PLAN: JSON.stringify(plan) },
      );
      return done as string[];
    }

    /** Returns the work that was done. The last host also retries what has failed on any host. */
    async function deliver(hosts: readonly string[], messages: readonly Message[]): Promise<string[]> {
      const journal: string[] = [];
      const queues = serializers.flatMap((serializer) => [`shared_${serializer}`, `own_${serializer}`]);
      for (const host of hosts) {
        const transports = [...queues, ...(host === hosts.at(-1) ? ['failed'] : [])];
        journal.push(...(await consume(host, [messages.filter((each) => each.host === host), transports])));
      }
      expect(await shop.database.query('SELECT 1 FROM messenger_messages WHERE delivered_at IS NULL')).toEqual([]);
      return journal.sort();
    }

    it.each([1, ...repetitions(2, 3, 4)])('do all work of the topology %i, and none for its copies', async (seed) => {
      const { hosts, messages, copies } = drawTopology(seed);
      const expected = await deliver(hosts, messages.map(withoutInbox));
      expect(expected.length).toBeGreaterThan(messages.length);
      expect(await deliver(hosts, messages)).toEqual(expected);
      expect(await deliver(hosts, copies)).toEqual([]);
      await shop.reset();
      expect(await deliver(hosts, [...messages, ...copies])).toEqual(expected);
    });

    it.each([1, ...repetitions(2, 3, 4)])('do so for the topology %i without a stamp of their own', async (seed) => {
      const drawn = drawTopology(seed);
      const hosts = drawn.hosts.map((host) => `fresh${host}`);
      const [messages, copies] = [drawn.messages, drawn.copies].map((list) =>
        list.map((each) => ({ ...each, host: `fresh${each.host}` })),
      );
      const expected = await deliver(hosts, messages.map(withoutInbox));
      expect(await deliver(hosts, messages)).toEqual(expected);
      expect(await deliver(hosts, copies)).toEqual([]);
    });

    it.skipIf(inject('symfony') === '5.4').each([1, ...repetitions(2, 3, 4)])(
      'do each run of the schedule %i, and a second scheduler repeats only what it redispatches',
      async (seed) => {
        const { schedule } = drawTopology(seed);
        const run = async (host: string, entries = schedule.entries) =>
          (await consume(host, [[], ['shared_php'], { ...schedule, entries }])).sort();
        const expected = await run('one', schedule.entries.map(withoutInbox));
        expect(expected.length).toBeGreaterThanOrEqual(schedule.entries.length * schedule.runs);
        expect(await run('one')).toEqual(expected);
        expect(await run('two')).toEqual(expected.filter((work) => work.includes('redispatched')));
      },
    );

    it('use up no retry while they wait for a claim', async () => {
      const id = randomUUID();
      const holding =
        shop.run(`$this->attempt(fn () => $this->inbox->skipDuplicates('work', new OrderPlaced(1, '${id}'), function () {
        touch(getenv('WORK_DIR').'/claimed');
        while (!file_exists(getenv('WORK_DIR').'/end')) usleep(5000);
        throw new RuntimeException('The first attempt fails.');
      }));`);
      const job = { name: 'late', kind: 'claim', services: ['a'], failures: 1 };
      try {
        await vi.waitUntil(() => existsSync(shop.file('claimed')), 60_000);
        const done = await consume(
          'one',
          [[{ transport: 'shared_php', id, sets: 'nothing', job }], ['shared_php']],
          String.raw`(fn () => (fn () => $this->claimWaitSeconds = 0)->call($this->claims))->call($this->inbox);
          $container->get('event_dispatcher')->addListener(
            Symfony\Component\Messenger\Event\WorkerMessageFailedEvent::class,
            function () { static $waits = 0; if (++$waits === 3) touch(${phpString(shop.file('end'))}); },
          );`,
        );
        expect(done).toEqual(['late by a']);
      } finally {
        writeFileSync(shop.file('end'), '');
        await holding;
      }
    });

    it.each([
      [1, expect.stringContaining('put off')],
      [2, null],
    ])('wait only for a copy: one claims order 1, and another gets order %i', async (order, error) => {
      const id = randomUUID();
      const holding = shop.run(`$this->inbox->skipDuplicates('a', new OrderPlaced(1, '${id}'), function () {
        touch(getenv('WORK_DIR').'/claimed');
        while (!file_exists(getenv('WORK_DIR').'/end')) usleep(5000);
      });`);
      try {
        await vi.waitUntil(() => existsSync(shop.file('claimed')), 60_000);
        const outcome = await shop.run(`
          (fn () => (fn () => $this->claimWaitSeconds = 0)->call($this->claims))->call($this->inbox);
          return $this->attempt(fn () => $this->inbox->skipDuplicates('a', new OrderPlaced(${order}, '${id}'), fn () => 1));`);
        expect(outcome).toEqual(error);
      } finally {
        writeFileSync(shop.file('end'), '');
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
      expect((await shop.start(['app:inbox:purge']).ended).output).toContain('--days is required');
      expect(await shop.database.query('SELECT 1 FROM inbox')).toHaveLength(3);
    });
  });
});
