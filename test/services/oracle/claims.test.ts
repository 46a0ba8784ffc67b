// Generates subscribers, gives each its claim, and runs old and new on PostgreSQL. See "The oracle" in the tests' README.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { contextFor } from '../../../src/rewrite/engine/context.js';
import { toChanges } from '../../../src/rewrite/engine/verification.js';
import { planInbox } from '../../../src/rewrite/planner.js';
import { openProject } from '../../codemods/harness.js';
import { inboxProject } from '../../rewrite/typescript/inbox/inbox-kit.js';
import { createDatabase } from '../../drivers/server.js';
import { forgetRuntimes } from '../../new-process.js';
import { generateSubscriber } from '../../oracle/claimed/generate.js';
import { createWorld } from '../../oracle/claimed/world.js';
import { isLong } from '../../repetitions.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const postgres = await service('postgres');
const [from, to] = (process.env.OUTBOXIFY_TEST_SEEDS ?? (isLong() ? '20-200' : '0-20')).split('-').map(Number);
const programs = Array.from({ length: to - from }, (_, at) => generateSubscriber(from + at));

describe.skipIf(!postgres.available)('a subscriber with a claim', () => {
  let database, pool, load, outbox;
  const rewritten = new Map();
  const logged = [];

  beforeAll(async () => {
    database = await createDatabase('postgresql', postgres.url);
    const files = Object.fromEntries(programs.map(({ file, text }) => [file, text]));
    const { cwd, write } = await inboxProject(files, { url: database.url });
    const input = openProject(cwd);
    const entry = new Set(readFileSync(path.join(cwd, 'src/outbox/index.js'), 'utf8').split('\n'));
    for (const subscriber of input.analysis.result.subscribers) {
      const { codemod, result } = planInbox(subscriber, contextFor(input, subscriber.file, {}));
      expect({ codemod, result }, files[subscriber.file]).toMatchObject({
        codemod: 'inbox-claim',
        result: { kind: 'edits' },
      });
      // All plans start from the same files, so their additions to the entry are merged.
      for (const { file, after } of toChanges(input.workspace, result.edits, result.newFiles)) {
        if (file === subscriber.file) rewritten.set(file, after);
        else if (file === 'src/outbox/index.js') after.split('\n').forEach((line) => entry.add(line));
        else write(file, after);
      }
    }
    write('src/outbox/index.js', [...entry].join('\n'));
    linkPackages(cwd, []);
    forgetRuntimes();
    load = createRequire(path.join(cwd, 'src/db.js'));
    [{ pool }, outbox] = [load('./db'), load('./outbox')];
    const keep = (line) => logged.push(line);
    outbox.setLogger({ info: keep, warn: keep, error: keep });
    // A delivery that is "killed" only hangs, and must not renew its claim.
    Object.assign(load('../node_modules/@outboxify/runtime/dist/inbox/claim-database').claimLimits, {
      renewMs: 1e9,
      leaseMs: 600_000,
      pollMs: 5,
    });
    await pool.query('SELECT 1');
  });

  afterAll(async () => {
    outbox?.setLogger(undefined);
    await pool?.end();
    await database.drop();
  });

  const host = {
    /** What another connection sees, and how many connections the service holds. */
    async observe(countsConnections) {
      const held = countsConnections ? pool.totalCount - pool.idleCount : 0;
      const rows = await database.query('SELECT item_id FROM parts ORDER BY 1');
      return `${rows.map((row) => row.item_id).join()} (${held} held)`;
    },
    countConnections: () => pool.totalCount - pool.idleCount + pool.waitingCount,
    expireClaims: () => database.query("UPDATE inbox SET processed_at = now() - interval '1 hour'"),
    letCopyArrive: (copy) => Promise.race([copy, sleep(5)]),
  };

  async function run(program, text, scenario) {
    await database.reset();
    const { world, modules, step, run } = createWorld(program, scenario, host);
    const query = (sql, values) => step(values[0]).then(() => pool.query(sql, values));
    const all = { ...modules, './db': { pool: { query } }, './outbox': outbox };
    const exports = {};
    new Function('exports', 'require', 'world', 'fetch', text)(exports, (name) => all[name] ?? load(name), world, step);
    await exports.start();
    return run();
  }

  it.each(programs)('differs only by skipping copies: $source, seed $seed', async (program) => {
    const text = rewritten.get(program.file);
    const original = await run(program, program.text, {});
    const faults = [...original.steps.keys()].flatMap((at) => [{ failAt: at }, { killAt: at }]);
    for (const fault of [{}, ...faults]) {
      const expected = await run(program, program.text, fault);
      expect(await run(program, text, fault), `${JSON.stringify(fault)}\n${text}`).toEqual(expected);
      const at = fault.failAt ?? fault.killAt;
      for (const copyAt of at === undefined ? [...original.steps.keys(), 'end'] : [at]) {
        logged.length = 0;
        const { steps, rows, answers } = await run(program, text, { ...fault, copyAt });
        const label = `${JSON.stringify({ ...fault, copyAt })}\n${text}`;
        expect({ steps, rows }, label).toEqual({ steps: expected.steps, rows: expected.rows });
        expect(answers.map(String).sort(), label).toEqual([...expected.answers.map(String), 'ack'].sort());
        expect(logged, label).toEqual([expect.stringContaining('skipped a duplicate of the event')]);
      }
    }
    for (const stopAt of [-1, ...original.steps.keys()])
      expect(await run(program, text, { stopAt }), `stopped at ${stopAt}\n${text}`).toEqual(
        await run(program, program.text, { stopAt }),
      );
    await database.query('ALTER TABLE inbox ADD CONSTRAINT refuse CHECK (false) NOT VALID');
    const unrecorded = await run(program, text, {}).finally(() =>
      database.query('ALTER TABLE inbox DROP CONSTRAINT refuse'),
    );
    expect(unrecorded, text).toEqual(original);
    expect(logged.at(-1)).toContain('could not record the event');
  });
});
