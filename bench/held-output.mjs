// What a rewritten handler costs its service with the database 1 ms away, as ratios in one run. See docs/measurements.md.
//   npm run build && npm run test-tools && node bench/held-output.mjs [--rounds 15] [--node <path>] [--cli <another build>]
// It starts its own PostgreSQL and Redis. Exits with 1 if a figure misses its limit.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { registerHooks } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { atRate } from './held-output/at-rate.cjs';
import { startNetwork } from './held-output/network.mjs';
import { refuse, startKeeper } from './oracle-kit.mjs';
import { installInRepository } from '../scripts/installed-runtime.mjs';

await installInRepository();

registerHooks(await import('./test-hooks.mjs'));
const { createDatabase } = await import('../test/drivers/server.ts');

const limits = { unrelatedPage: 1.25, cpu: 2 };
const orders = { name: 'placeOrders', rate: 100, seconds: 1 };
const root = path.dirname(import.meta.dirname);
const example = path.join(root, 'fixtures/held-output');
const withDefault = (value) => ({ type: 'string', default: value });
const { values } = parseArgs({ options: { rounds: withDefault('15'), node: withDefault(process.execPath), cli: { type: 'string' } } });
if (!(Number(values.rounds) >= 1)) refuse('--rounds takes a positive number.');

const median = (numbers) => numbers.toSorted((one, other) => one - other)[Math.floor(numbers.length / 2)];
const scratch = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
const ask = await startKeeper();
const [postgres, redis] = [new URL(await ask('postgres')), await ask('redis')];

const networkPort = await startNetwork(postgres);

function rewriteWith(cli) {
  const cwd = mkdtempSync(path.join(scratch, 'service-'));
  for (const name of ['src', 'package.json']) cpSync(path.join(example, name), path.join(cwd, name), { recursive: true });
  for (const command of ['init', 'migration outbox --form captured --tool sql --database postgresql --write', 'rewrite placeOrder --to dual-publish --write'])
    execFileSync(process.execPath, [path.resolve(cli), ...command.split(' ')], { cwd, stdio: 'pipe' });
  symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');
  return cwd;
}

async function startService(name, folder) {
  const database = await createDatabase('postgresql', postgres.href);
  await database.reset();
  const url = Object.assign(new URL(database.url), { port: networkPort });
  const env = { DATABASE_URL: url.href, REDIS_URL: redis };
  const child = fork(path.join(root, 'bench/held-output/host.cjs'), [path.join(folder, 'src'), name], { env, execArgv: [], execPath: values.node });
  const [port] = await once(child, 'message');
  const agent = new Agent({ keepAlive: true });
  return {
    name,
    rounds: [],
    run: async (command) => child.send(command) && (await once(child, 'message'))[0],
    open: (page) => new Promise((resolve) => get({ host: '127.0.0.1', port, path: page, agent }, (response) => response.resume().on('end', resolve))),
    stop: () => child.kill() && database.drop(),
  };
}

/** The CPU time is that of orders alone. The pages are then timed beside them. */
async function measure({ run, open }) {
  const { cpuMs, times } = await run(orders);
  const pages = ['/unrelated', '/written'].map((page) => atRate(15, orders.seconds, () => open(page)).then(median));
  const [unrelatedMs, writtenMs] = await Promise.all([...pages, run(orders)]);
  return { cpuMs, orderMs: median(times), unrelatedMs, writtenMs };
}

const folders = { original: example, 'by-hand': example, rewritten: rewriteWith(path.join(root, 'bin/outboxify.js')) };
if (values.cli !== undefined) folders['other build'] = rewriteWith(values.cli);
const services = [];
for (const [name, folder] of Object.entries(folders)) services.push(await startService(name, folder));
const [original, byHand, rewritten] = services;
// V8 optimizes a function only after thousands of calls.
for (const { run } of services) for (let left = 40; left > 0; left -= 1) await run({ ...orders, rate: 1000, seconds: 0.25 });
// The services take turns, so that all meet the same noise.
for (let round = 0; round < Number(values.rounds); round += 1)
  for (const service of round % 2 === 0 ? services : services.toReversed()) service.rounds.push(await measure(service));

const divide = (service, base, figure) => median(service.rounds.map((round, at) => round[figure] / base.rounds[at][figure]));
for (const service of services) {
  const describe = (figure, base) => `${median(service.rounds.map((round) => round[figure])).toFixed(2)} ms (${divide(service, base, figure).toFixed(2)} of ${base.name})`;
  console.log(`${service.name}
  an order: CPU ${describe('cpuMs', byHand)}, time ${describe('orderMs', byHand)}, ${await service.run({ name: 'countResources' })} async resources
  an unrelated page: ${describe('unrelatedMs', original)}; a page of the written table: ${describe('writtenMs', original)}`);
}
await Promise.all(services.map(({ stop }) => stop()));
rmSync(scratch, { recursive: true });
process.exit(divide(rewritten, original, 'unrelatedMs') <= limits.unrelatedPage && divide(rewritten, byHand, 'cpuMs') <= limits.cpu ? 0 : 1);
