import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { project } from '../../rewrite/typescript/publish-kit.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { createDatabase } from '../../drivers/server.js';
import { applyEdit, calls, drawEdit, listShapes, renderService } from '../../oracle/later-edits/grammar.js';
import { service } from '../service.js';
import { repetitions } from '../../repetitions.js';

const { OUTBOXIFY_TEST_SEEDS: seeds } = process.env;
const [first, last] = (seeds ?? `0-${calls.length * 8}`).split('-').map(Number);
const names = ['postgres', 'mariadb', 'mongodb', 'prisma', 'redis', 'rabbitmq', 'kafka'] as const;
const services = await Promise.all(names.map(service));
const [postgres, mariadb, mongodb, prisma, redis, rabbitmq, kafka] = services;
const stacks = [
  { stack: 'pg', engine: 'postgresql', server: postgres },
  { stack: 'mysql2', engine: 'mariadb', server: mariadb },
  { stack: 'mongodb', engine: 'mongodb', server: mongodb },
  ...repetitions({ stack: 'prisma', engine: 'postgresql', server: postgres }),
] as const;

function linkPackages(cwd, stack) {
  const packages = { bullmq: 'node_modules/bullmq', [stack]: `node_modules/${stack}` };
  if (stack === 'mongodb') packages.mongodb = 'test/tools/mongodb-6/node_modules/mongodb';
  const ofPrisma = stack === 'prisma' && {
    '@prisma/client': generateClient(prisma.url, 'postgresql'),
    '@prisma/adapter-pg': path.join(prisma.url, 'node_modules/@prisma/adapter-pg'),
    bullmq: packages.bullmq,
  };
  mkdirSync(path.join(cwd, 'node_modules/@prisma'), { recursive: true });
  installRuntime(cwd);
  for (const [name, target] of Object.entries(ofPrisma || packages))
    symlinkSync(path.resolve(target), path.join(cwd, 'node_modules', name), 'junction');
}

/** Returns a service whose code is there twice, as `original` and as `src`, with a copy of a handler for each edit. */
async function prepareService(stack, edits) {
  const files = renderService(stack);
  const { cwd, rewrite, run } = await project(files, []);
  // These have no migration tool of their own.
  if (stack === 'pg' || stack === 'mysql2')
    await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
  for (const shape of listShapes(stack)) {
    const { outcome, reasons, patch } = await rewrite(shape);
    expect({ shape, outcome, reasons }).toEqual({ shape, outcome: 'written', reasons: [] });
    expect(patch).not.toMatch(/protection: 'gap'|await commitSoFar/);
  }
  mkdirSync(path.join(cwd, 'original'));
  for (const file of Object.keys(files).filter((each) => each.startsWith('src/')))
    writeFileSync(path.join(cwd, file.replace('src', 'original')), files[file]);
  for (const folder of ['original', 'src'].map((each) => path.join(cwd, each)))
    for (const edit of edits) {
      const text = readFileSync(path.join(folder, `${edit.shape}.js`), 'utf8');
      writeFileSync(path.join(folder, `edit-${edit.seed}.js`), applyEdit(text, edit, stack));
    }
  writeFileSync(path.join(cwd, 'edits.json'), JSON.stringify(edits));
  linkPackages(cwd, stack);
  return cwd;
}

it.skipIf(services.some(({ available }) => !available)).each(stacks.map((each, at) => ({ ...each, at })))(
  'whoever hears of a write finds its row, whatever is added to a rewritten handler, with $stack',
  async ({ stack, engine, server, at }) => {
    const share = Math.ceil((last - first) / stacks.length);
    const edits = Array.from({ length: share }, (_, each) => drawEdit(first + at * share + each, stack));
    const cwd = await prepareService(stack, edits);
    const database = await createDatabase(engine, server.url);
    onTestFinished(() => database.drop());
    const run = async (folder) => {
      const env = {
        ...{ SERVICE: cwd, DATABASE_URL: database.url, QUEUE: randomUUID() },
        ...{ REDIS_URL: redis.url, AMQP_URL: rabbitmq.url, KAFKA_BROKER: kafka.url },
        // A campaign has the real limit. No machine may be too busy for the seeds of CI.
        LIMIT_MS: seeds === undefined ? '30000' : '',
      };
      const args = ['test/oracle/later-edits/host.cjs', path.join(cwd, folder)];
      return JSON.parse((await promisify(execFile)(process.execPath, args, { env, timeout: 150_000 })).stdout);
    };

    const [original, rewritten] = [await run('original'), await run('src')];

    for (const round of ['alone', 'together'])
      edits.forEach((edit, index) => {
        const [before, after] = [original[round][index], rewritten[round][index]];
        const label = `${round} ${JSON.stringify(edit)} ${JSON.stringify(after)}`;
        expect(before.found, label).not.toContain(false);
        expect.soft([after.result, after.found], label).toEqual([before.result, before.found]);
        if (round === 'together' || after.slowHolds > 0) return;
        const isAwaited = edit.steps.some(({ call, isAwaited }) => call !== 'read' && isAwaited);
        // On MySQL, the handler's own transaction has a snapshot after its first read, so it commits before a second.
        const reads = edit.steps.filter(({ call }) => call === 'read').length;
        const meetsSnapshot = engine === 'mariadb' && edit.shape === 'ownTransaction' && reads > 1;
        expect.soft(after.earlyCommits, label).toBe(isAwaited || meetsSnapshot ? 1 : 0);
      });
  },
);
