import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const handler = (name) => `async function ${name}(id) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  await queue.add('${name}', { id });
}
`;

const files = {
  'package.json': JSON.stringify({ name: 'depot', dependencies: { pg: '^8.0.0', bullmq: '^5.0.0' } }),
  'src/db.js': `const { Pool } = require('pg');
const pool = new Pool({ connectionString: process.env.DATABASE_URL });
module.exports = { pool };
`,
  'src/depot.js': `const { Queue } = require('bullmq');
const { pool } = require('./db');
const queue = new Queue('depot', { prefix: process.env.PREFIX, connection: { url: process.env.REDIS_URL } });

${['receive', 'restock', 'ship', 'scrap'].map(handler).join('\n')}
${handler('order').replace('[id]);', "[id]);\n  if (id) await fetch(globalThis.url, { method: 'POST' });")}
module.exports = { receive, restock, ship, scrap, order, queue };
`,
};

const answering = (name, value) => `${name} --answer gap:src/depot.js:${name}=${value}`;

const serve = `const server = http.createServer((_, response) => response.end());
  await events.once(server.listen(0, '127.0.0.1'), 'listening');
  globalThis.url = 'http://127.0.0.1:' + server.address().port + '/' + id();`;

describe.skipIf(!postgres.available || !redis.available)('outboxify prove', () => {
  const cwd = temporaryProject(files);
  let database;
  beforeAll(async () => {
    database = await createDatabase('postgresql', postgres.url);
    await outboxify(['init'], { cwd });
    await outboxify(['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write'], { cwd });
    for (const line of [answering('restock', 'close'), answering('order', 'as-is'), 'receive', 'ship', 'scrap'])
      expect((await outboxify(['rewrite', ...line.split(' '), '--to=dual-publish', '--write'], { cwd })).code).toBe(0);
    // Only 'restock' has a scope that rolls back.
    expect(readFileSync(path.join(cwd, 'src/depot.js'), 'utf8').match(/dualPublish\(/g)).toHaveLength(4);
    symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
  });
  beforeEach(() => {
    rmSync(path.join(cwd, 'has-run'), { force: true });
    return database.reset();
  });
  afterAll(() => database.drop());

  /** Changes a file for one test. */
  function edit(file, from, to) {
    const text = readFileSync(path.join(cwd, file), 'utf8');
    expect(text).toContain(from);
    writeFileSync(path.join(cwd, file), text.replace(from, to));
    onTestFinished(() => writeFileSync(path.join(cwd, file), text));
  }

  /** Adds code before the publish of one handler, for one test. */
  function insert(name, code) {
    const text = readFileSync(path.join(cwd, 'src/depot.js'), 'utf8');
    const [start] = new RegExp(`function ${name}\\([^]*?\\[id\\]\\);`).exec(text);
    edit('src/depot.js', start, `${start} ${code}`.replaceAll('$', '$$$$'));
  }

  function prove(requests, ...args) {
    const script = `const { receive, restock, ship, order, queue } = require('./src/depot'), { pool } = require('./src/db'), id = () => crypto.randomUUID();
      (async () => { ${requests} })().then(() => process.exit(0));`;
    const env = {
      DATABASE_URL: database.url,
      REDIS_URL: redis.url,
      PREFIX: randomUUID(),
      TMPDIR: temporaryProject({}),
    };
    return outboxify(['prove', ...args, '--', process.execPath, '-e', script], { cwd, env });
  }

  it('proves the handlers that a command reaches, also behind a test that misses its dropped message', async () => {
    const { code, stdout, stderr } = await prove(
      `${serve}
      const before = await queue.count();
      await Promise.all([receive(id()), receive(id())]);
      assert.equal(await queue.count(), before + 2);
      await ship(id());
      await restock(id());
      await order(id());`,
      '--format=json',
    );
    const { handlers, passes, problems } = JSON.parse(stdout);
    expect(handlers.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject([
      {
        name: 'order',
        verdict: 'proved',
        summary: expect.stringMatching(
          /; 1 of 1 outbox row deliverable; its write committed early in each .*: a crash could have lost 1 of 1 message$/,
        ),
        // The patch commits before the call, so the runtime does not have to.
        observed: { outsideCalls: [], earlyCommits: 0 },
      },
      {
        name: 'receive',
        verdict: 'proved',
        summary: 'same statements and message fields, values not compared; 2 of 2 outbox rows deliverable',
      },
      { name: 'restock', verdict: 'proved', summary: expect.stringContaining('1 of 1 outbox row deliverable') },
      { name: 'scrap', verdict: 'not-proved', summary: expect.stringContaining('its scope was not entered') },
      { name: 'ship', verdict: 'proved', observed: { calls: 1, outsideCalls: [] } },
    ]);
    expect(passes.map(({ kind, exitCode }) => `${kind} ${exitCode}`)).toEqual(['off 0', 'on 0', 'crash 1', 'crash 0']);
    expect(problems).toMatchObject([{ rule: 'not-proved', severity: 'warning', file: 'src/depot.js' }]);
    expect(stderr).toMatch(/^Running[^]*configured for[^]*Scopes off/);
    expect(code).toBe(0);
  });

  it('reads the rows of a test that rolls back inside its transaction', async () => {
    const { code, stdout } = await prove(`const client = await pool.connect();
      await client.query('BEGIN');
      pool.query = (...args) => client.query(...args);
      await ship(id());
      await restock(id());
      await client.query('ROLLBACK');`);
    for (const name of ['ship', 'restock'])
      expect(stdout).toMatch(new RegExp(`${name} .*row deliverable; read inside a transaction that never committed`));
    expect(await database.rows('outbox')).toEqual([]);
    expect(code).toBe(0);
  });

  it('reports a handler that fails only in its scope, and a command that fails with it', async () => {
    for (const name of ['ship', 'restock']) insert(name, "await pool.query('SELECT 1 / 0').catch(() => {});");
    const { code, stdout } = await prove('await ship(id()); await restock(id());');
    expect(stdout).toMatch(
      /restock +1 call +DIFFERS: it threw DatabaseError 22012 0 times without the scope, once with it/,
    );
    expect(stdout).toMatch(/ship +1 call +not proved: the command passes with scopes off and fails with them on/);
    expect(code).toBe(1);
  });

  it('reports a message that an early commit parts from its write, and a request in the transaction', async () => {
    const listen = "await pool.query('LISTEN items');";
    insert('restock', `await fetch(globalThis.url); ${listen}`);
    insert('receive', listen);
    insert('ship', `${listen} await pool.query('UPDATE items SET amount = 1');`);
    insert('order', listen);
    const { code, stdout } = await prove(
      `${serve} for (const each of [restock, receive, ship, order]) await each(id());`,
    );
    expect(stdout).toMatch(/restock +1 call +LOSES: '.*' was sent without a row, after an early commit \(session\)/);
    expect(stdout).toMatch(
      /receive +1 call +LOSES: '.*' \(src\/depot.js:\d+\) was stored after an early commit \(session\).*lose 1 of 1 message/,
    );
    // A further write does not make up for that commit.
    expect(stdout).toMatch(/ship +1 call +LOSES: .* was stored after an early commit \(session\)/);
    expect(stdout).toMatch(
      /order +1 call +same statements.*committed early in each.*\n +.* was stored after an early commit \(session\)/,
    );
    expect(stdout).toContain("'GET 127.0.0.1' left the process while the transaction was open");
    expect(code).toBe(1);
  });

  it('reports where a protected message is published after the commit of its write, and what has committed that', async () => {
    const send = (name) => `require('./outbox').capture(require('./outbox').bullmqBus, queue).add('${name}', { id })`;
    insert('receive', `\nawait ${send('receive')}; // first\n`);
    insert('ship', "\nawait require('./outbox').commitSoFar(); // commit\n");
    insert(
      'scrap',
      `\nglobalThis.late = timers.promises.setTimeout(200).then(() => ${send('scrap')}); return; // late\n`,
    );
    const lines = readFileSync(path.join(cwd, 'src/depot.js'), 'utf8').split('\n');
    const at = (text) => `(src/depot.js:${lines.findLastIndex((line) => line.includes(text)) + 1})`;
    const { code, stdout } = await prove(
      "await receive(id()); await ship(id()); await require('./src/depot').scrap(id()); await new Promise((resolve) => late.then(() => setImmediate(resolve)));",
    );
    const apart = (reason) => `was stored after an early commit (${reason}) of its write,`;
    expect(stdout).toContain(
      `${at(".add('receive'")} ${apart('earlier-message')} by an earlier message ${at('// first')}`,
    );
    expect(stdout).toContain(`${at(".add('ship'")} ${apart('outside-call')} by 'commitSoFar' ${at('// commit')}`);
    expect(stdout).toContain(`${at('// late')} ${apart('scope-end')} at the end of the scope (src/depot.js:`);
    expect(code).toBe(1);
  });

  it('reports a job whose name depends on what other connections see', async () => {
    edit('src/depot.js', ".add('restock'", ".add((await isVisible(id)) ? 'restock' : 'reject'");
    const { stdout } = await prove(`const other = new (require('pg').Pool)(pool.options);
      globalThis.isVisible = async (item) => (await other.query('SELECT 1 FROM items WHERE id = $1', [item])).rowCount;
      await restock(id());`);
    expect(stdout).toContain("DIFFERS: 'depot / restock' {id: string} was published once without the scope, 0 times");
  });

  it('proves a bundle only while it is as new as the source', async () => {
    const options = { bundle: true, platform: 'node', packages: 'external', sourcemap: true, minify: true };
    buildSync({ ...options, absWorkingDir: cwd, entryPoints: ['src/depot.js'], outfile: 'dist/main.js' });
    const requests = "await require('./dist/main').ship(id());";
    expect((await prove(requests, 'ship')).code).toBe(0);
    utimesSync(path.join(cwd, 'dist/main.js'), 1, 1);
    expect((await prove(requests, 'ship')).stdout).toContain('a build that is older than the source');
  });

  it('points to the migration if the outbox is missing', async () => {
    edit('src/outbox/runtime-settings.js', "outbox: 'outbox'", "outbox: 'missing'");
    const { stdout } = await prove('await ship(id()); await restock(id()).catch(() => {});');
    expect(stdout).toMatch(/ship +1 call +LOSES: .* without a row.*\n.*has the migration run/);
    expect(stdout).toMatch(/restock +1 call +DIFFERS: .*(?:\n .*)*has the migration run/);
  });

  it('says that the process has never joined a pool', async () => {
    edit(
      'src/db.js',
      'joinPool(',
      'process.env.PREFIX ? new Pool({ connectionString: process.env.DATABASE_URL }) : joinPool(',
    );
    const { stdout, stderr } = await prove('await ship(id());', 'ship');
    expect(stdout, stderr).toMatch(/never called 'joinPool'.*\n +fix .*'joinPool'/);
    expect(stdout).not.toMatch(/mocked|Give a test/);
  });

  it('blames a command that differs from itself, until it is reset', async () => {
    const requests =
      "if (fs.existsSync('has-run')) await ship(id()); fs.writeFileSync('has-run', ''); await ship(id());";
    expect(await prove(requests)).toMatchObject({ code: 1, stdout: expect.stringContaining('differs from itself') });
    rmSync(path.join(cwd, 'has-run'));
    expect((await prove(requests, 'ship', '--reset', 'rm has-run')).code).toBe(0);
  });

  it.each([
    ["await ship(id()); throw new Error('no seed');", [], 1, /fails already with scopes off[^]*set-up[^]*no seed/],
    [
      'pool.query = async () => ({}); await ship(id());',
      [],
      1,
      /not proved: no statement .* is mocked .*\n +fix .*joinPool/,
    ],
    ['await ship(id());', ['scrap'], 1, /entered no scope of these handlers/],
    ['await ship(id());', ['--reset', 'exit 3'], 2, /--reset failed \(exit code 3\)/],
    ['', ['shipp'], 2, /Did you mean 'ship'/],
  ])('proves nothing with %s %j', async (requests, args, expected, message) => {
    const { code, stdout, stderr } = await prove(requests, ...args);
    expect(stdout + stderr).toMatch(message);
    expect(code).toBe(expected);
  });
});
