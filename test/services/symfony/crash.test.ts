import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CrashEvent } from '../../../src/crash/events.js';
import { temporaryProject } from '../../project.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { service } from '../service.js';
import { isHere, target } from '../target.js';

const [php, rabbitmq] = await Promise.all([service('php'), service('rabbitmq')]);
const isAvailable = php.available && rabbitmq.available && isHere.postgresql && isHere.mariadb;

type Variables = Readonly<Record<string, string>>;

/** The hotel, with vouchers that have UUIDs, an outbox by hand and a `doctrine://` transport. */
function createHotel(env: Variables): SymfonyApp {
  const app = new SymfonyApp('hotel', php.url, env);
  cpSync('fixtures/crash/hotel', app.root, { recursive: true });
  return app;
}

async function createServers(dialect: 'postgresql' | 'mariadb'): Promise<Variables> {
  return {
    DATABASE_URL: (await target(dialect)).url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/crash_${randomBytes(4).toString('hex')}`,
  };
}

/** Runs PHP with the observer until it ends. */
async function observe(app: SymfonyApp, args: readonly string[], env: Variables = {}) {
  const folder = temporaryProject({ plan: JSON.stringify({ hosts: [], kill: null }), events: '' });
  const observer = ['-d', `auto_prepend_file=${path.resolve('packages/preload/crash/php/observe.php')}`];
  const started = app.start([...observer, ...args], { ...env, OUTBOXIFY_CRASH: folder, OUTBOXIFY_CRASH_PROCESS: '1' });
  const signal = await started.ended;
  const lines = readFileSync(path.join(folder, 'events'), 'utf8').split('\n').filter(Boolean);
  return { signal, output: started.output(), events: lines.map((line) => JSON.parse(line) as CrashEvent) };
}

describe.skipIf(!isAvailable)("the crash test's observer of PHP", () => {
  it.each(['postgresql', 'mariadb'] as const)('reports only what %s has committed', async (dialect) => {
    const { events, output } = await observe(createHotel(await createServers(dialect)), ['statements.php']);
    const commits = events.flatMap((event) => (event.type === 'commit' ? [event.writes] : []));
    const insert = (colour: string, id: number) => [{ verb: 'INSERT', parameters: [colour], rows: [{ id }] }];
    const deleted = [{ id: 50, colour: 'own id' }];
    expect(commits, output).toMatchObject([
      insert('autocommit', 1),
      insert('outer', 3),
      ...(dialect === 'mariadb' ? [insert('before an error', 5)] : []),
      [{ table: 'towel', parameters: ['own id', 50] }],
      [{ verb: 'DELETE', rows: deleted }],
    ]);
    expect(output).toBe(JSON.stringify(deleted));
  });

  it.each([
    ['DATABASE_URL', 'postgresql://hotel@Database.invalid/hotel', ['doctrine:schema:update', '--force']],
    ['MESSENGER_TRANSPORT_DSN', 'amqp://guest:guest@broker.invalid/%2f/hotel', ['messenger:consume', 'async']],
  ])('stops before it connects to another machine in %s', async (name, url, command) => {
    // A container in debug mode loads the classes of its services by itself.
    const app = createHotel({ ...(await createServers('postgresql')), APP_DEBUG: '1', [name]: url });
    await app.console('cache:warmup');
    const { events, signal } = await observe(app, ['bin/console', ...command]);
    expect(events.at(-1)).toMatchObject({ type: 'remote', host: new URL(url).hostname.toLowerCase() });
    expect(signal).toBe('SIGKILL');
  });
});
