import { describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { buildAlone, createOutbox, startAlone, storeEvent } from './alone.js';
import { eventually, freePort } from './relay-kit.js';
import { service } from '../service.js';

const [postgres, mariadb, rabbitmq] = [await service('postgres'), await service('mariadb'), await service('rabbitmq')];
const isAvailable = postgres.available && mariadb.available && rabbitmq.available;
const wrong = 's3cret-and-wrong';

describe.skipIf(!isAvailable)("a relay that can't work says why in its log, and what to do", () => {
  const withPassword = (url: string): string => url.replace(/:[^:@/]+@/, `:${wrong}@`);

  describe.each([
    ...withoutRerun({ orm: 'pg', database: 'postgresql', form: 'postgres://user:password@host:5432/database' }),
    ...repetitions({ orm: 'knex', database: 'mariadb', form: 'mysql://user:password@host:3306/database' }),
  ] as const)('with $database', ({ orm, database, form }) => {
    const server = database === 'postgresql' ? postgres : mariadb;

    it.each([
      [
        'no address of the database',
        { DATABASE_URL: '' },
        `DATABASE_URL is not set; '${form}' is the form that is expected.`,
      ],
      [
        'a database without a URL',
        { DATABASE_URL: `root:${wrong}@localhost:5432` },
        `DATABASE_URL is no URL; '${form}' is the form that is expected.`,
      ],
      [
        'no address of the broker',
        { AMQP_URL: '' },
        "AMQP_URL is not set; 'amqp://user:password@host:5672/vhost' is the form that is expected.",
      ],
      [
        'a broker without a URL',
        { AMQP_URL: 'localhost:5672' },
        "AMQP_URL is no URL; 'amqp://user:password@host:5672/vhost' is the form that is expected.",
      ],
    ])('and ends: %s', async (_, env, reason) => {
      const relay = startAlone(buildAlone({ orm, database }, 'nowhere'), {
        DATABASE_URL: server.url,
        AMQP_URL: rabbitmq.url,
        ...env,
      });
      expect(await relay.ended).toBe(1);
      expect(linesOf(relay.output())).toMatchObject([
        { level: 'error', event: 'outbox-relay.ended', reason: `The outbox relay does not start: ${reason}` },
      ]);
      expect(relay.output()).not.toContain(wrong);
    });

    it.each([
      [
        'the table is missing',
        async () => ({ DATABASE_URL: await createOutbox(server.url, { database, hasTable: false }) }),
        {
          event: 'database-fault',
          reason: /^(?:relation "outbox" does not exist|Table '\w+\.outbox' doesn't exist)$/,
          remedy: /^run the migrations of the service on this database/,
        },
      ],
      [
        'the password of the database is wrong',
        () => ({ DATABASE_URL: withPassword(server.url) }),
        {
          event: 'database-fault',
          reason: /password|denied/,
          remedy: /^correct user and password in the database URL/,
        },
      ],
      [
        'there is no such database',
        () => ({ DATABASE_URL: new URL('/nowhere', server.url).href }),
        { event: 'database-fault', reason: /nowhere/, remedy: /^correct the name of the database in the database URL/ },
      ],
      [
        'RabbitMQ has no such virtual host',
        () => ({ AMQP_URL: `${rabbitmq.url}/nowhere` }),
        {
          event: 'broker-down',
          reason: /ConnectionClose/,
          remedy: /^RabbitMQ has no such virtual host, or not for this user: correct the path of AMQP_URL/,
        },
      ],
      [
        'the password of RabbitMQ is wrong',
        () => ({ AMQP_URL: withPassword(rabbitmq.url) }),
        { event: 'broker-down', reason: /ACCESS_REFUSED/, remedy: /^correct user and password in AMQP_URL/ },
      ],
      [
        'RabbitMQ is down',
        async () => ({ AMQP_URL: `amqp://127.0.0.1:${await freePort()}` }),
        { event: 'broker-down', reason: /ECONNREFUSED 127\.0\.0\.1/ },
      ],
    ] as const)('and goes on trying: %s', async (_, change, { event, ...fields }) => {
      const url = await createOutbox(server.url, { database });
      await storeEvent(url);
      const relay = startAlone(buildAlone({ orm, database }, 'nowhere'), {
        DATABASE_URL: url,
        AMQP_URL: rabbitmq.url,
        OUTBOX_BROKER_WAIT_MS: '100',
        ...(await change()),
      });
      const faults = await eventually(
        () => linesOf(relay.output()).slice(1),
        (lines) => lines.length > 1 || relay.child.exitCode !== null,
      );
      for (const fault of faults)
        expect(fault).toMatchObject({
          event: `outbox-relay.${event}`,
          ...Object.fromEntries(
            Object.entries(fields).map(([name, pattern]) => [name, expect.stringMatching(pattern) as string]),
          ),
        });
      expect(relay.child.exitCode).toBeNull();
      expect(relay.output()).not.toContain(wrong);
    });
  });

  it('and goes on trying: a password is not written as in a URL', async () => {
    const relay = startAlone(buildAlone({ orm: 'pg', database: 'postgresql' }, 'nowhere'), {
      DATABASE_URL: postgres.url.replace(/:[^:@/]+@/, `:${wrong}/@`),
      AMQP_URL: rabbitmq.url,
    });
    const [, fault] = await eventually(
      () => linesOf(relay.output()),
      (lines) => lines.length > 1,
    );
    expect(fault).toMatchObject({
      event: 'outbox-relay.database-fault',
      reason: 'Invalid URL',
      remedy: expect.stringContaining("'/' is written as %2F") as string,
    });
    expect(relay.output()).not.toContain(wrong);
  });
});

/** Throws when one is no JSON. */
function linesOf(output: string): readonly Readonly<Record<string, unknown>>[] {
  return output
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>);
}
