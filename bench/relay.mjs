#!/usr/bin/env node
// How many messages a second relays get from a backlog to RabbitMQ, with its confirmation, side by side in one run:
//   npm run build && npm install --prefix bench && node bench/relay.mjs [--count 50000] [--rounds 3] [--seconds 4] [--no-broker] [--against <build>]
// --all adds the relay's other settings, and --only <pattern> selects among all by name. relay-php.mjs measures the PHP relay.
// All store the same payload and send the same message through the generated publisher, each in a process and a database of its own.
// It starts its servers, unless OUTBOXIFY_TEST_POSTGRES_URL, OUTBOXIFY_TEST_MARIADB_URL or OUTBOXIFY_TEST_RABBITMQ_URL names them.
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { importFrom, listBuilds } from './builds.mjs';
import { buildCode } from './faults/code.mjs';
import { candidates, loaderOf, usualCandidates } from './relay/candidates.mjs';
import { compare, servers, withDatabase } from './relay/compare.mjs';
import { execute } from './relay/database.mjs';

const { values: options } = parseArgs({
  options: {
    count: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '4' },
    against: { type: 'string' },
    only: { type: 'string' },
    all: { type: 'boolean', default: false },
    'no-broker': { type: 'boolean', default: false },
  },
});
const names = Object.keys(options.all || options.only ? candidates : usualCandidates).filter((name) => name === 'outboxify' || new RegExp(options.only).test(name));
/** Messages before the measured ones. pg-transactional-outbox takes one message at a time in as many polls as its batch has places. */
const warmUp = 1_000;
const code = buildCode();
const [, other] = listBuilds(options.against);
const otherCode = other && (await importFrom(other, 'bench/faults/code.mjs')).buildCode();
if (other !== undefined) names.splice(1, 0, other.name);

function measure(label) {
  const [name, generated] = label === other?.name ? ['outboxify', otherCode] : [label, code];
  const { database, prepare, ahead = 0, count = Number(options.count) } = candidates[name];
  return withDatabase(database, async (url) => {
    const [queue, folder] = [`bench_${randomUUID().slice(0, 8)}`, generated.folder(database, 'rabbitmq')];
    // Not in the measured process: a scope turns on AsyncLocalStorage, which slows every promise.
    await prepare(url, ahead + warmUp + count, { generated: loaderOf(folder), queue });
    // As a table in use is: the planner knows it.
    if (database === 'postgresql') await execute(url, 'ANALYZE');
    const brokerUrl = options['no-broker'] ? null : (await servers.rabbitmq()).url;
    const run = { name, url, brokerUrl, queue, folder, ahead, warmUp, count, seconds: Number(options.seconds) };
    const args = [...process.execArgv, path.join(import.meta.dirname, 'relay/measure.mjs'), JSON.stringify(run)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { env: { ...process.env, NODE_ENV: 'production' } });
    if (stderr !== '' && process.env.BENCH_DEBUG) console.error(stderr);
    return JSON.parse(stdout.slice(stdout.lastIndexOf('{')));
  });
}

try {
  console.log(`${Number(options.count).toLocaleString('en')} messages, ${options['no-broker'] ? 'no broker' : 'RabbitMQ with confirms'}; median of ${options.rounds}`);
  await compare(names, Number(options.rounds), measure);
} finally {
  code.remove();
  otherCode?.remove();
  await servers.end();
}
