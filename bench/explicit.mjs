// What a handler in the explicit form costs with the database 1 ms away, as ratios in one run. See docs/measurements.md.
//   npm run build && npm run test-tools && node bench/explicit.mjs [--rounds 15]
// It starts its own PostgreSQL and Redis. Exits with 1 if a figure misses its limit.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { register } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { startNetwork } from './held-output/network.mjs';
import { refuse, startKeeper } from './oracle-kit.mjs';

register('./test-hooks.mjs', import.meta.url);
const { createDatabase } = await import('../test/drivers/server.ts');

const limit = 1.3;
const root = path.dirname(import.meta.dirname);
const example = path.join(root, 'fixtures/explicit-cost');
const { values } = parseArgs({ options: { rounds: { type: 'string', default: '15' } } });
if (!(Number(values.rounds) >= 1)) refuse('--rounds takes a positive number.');

const median = (numbers) => numbers.toSorted((one, other) => one - other)[Math.floor(numbers.length / 2)];
const ask = await startKeeper();
const [postgres, redis] = [new URL(await ask('postgres')), await ask('redis')];
const port = await startNetwork(postgres);

const cwd = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
cpSync(example, cwd, { recursive: true });
for (const command of ['init', 'migration outbox --form explicit --tool sql --database postgresql --write', 'rewrite --all --form explicit --write'])
  execFileSync(process.execPath, [path.join(root, 'bin/outboxify.js'), ...command.split(' ')], { cwd, stdio: 'pipe' });
symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');

async function startService(name, folder) {
  const database = await createDatabase('postgresql', postgres.href);
  await database.reset();
  const env = { DATABASE_URL: Object.assign(new URL(database.url), { port }).href, REDIS_URL: redis };
  const child = fork(path.join(root, 'bench/explicit/host.cjs'), [path.join(folder, 'src'), name], { env, execArgv: [] });
  await once(child, 'message');
  const run = async (command) => child.send(command) && (await once(child, 'message'))[0];
  return { name, rounds: [], run, stop: () => child.kill() && database.drop() };
}

async function measure({ run }) {
  const { cpuMs, times } = await run({ name: 'placeOrders', rate: 100, seconds: 1 });
  return { cpuMs, orderMs: median(times), hotPerSecond: await run({ name: 'updateHotRow' }) };
}

const services = [];
for (const [name, folder] of Object.entries({ original: example, 'by-hand': example, rewritten: cwd })) services.push(await startService(name, folder));
const [original, byHand, rewritten] = services;
// V8 optimizes a function only after thousands of calls.
for (const { run } of services) for (let left = 40; left > 0; left -= 1) await run({ name: 'placeOrders', rate: 1000, seconds: 0.25 });
// The services take turns, so that all meet the same noise.
for (let round = 0; round < Number(values.rounds); round += 1)
  for (const service of round % 2 === 0 ? services : services.toReversed()) service.rounds.push(await measure(service));

const divide = (service, base, figure) => median(service.rounds.map((round, at) => round[figure] / base.rounds[at][figure]));
for (const service of services) {
  const describe = (figure, ...bases) =>
    `${median(service.rounds.map((round) => round[figure])).toFixed(2)} (${bases.map((base) => `${divide(service, base, figure).toFixed(2)} of ${base.name}`).join(', ')})`;
  console.log(`${service.name}
  an order, in ms: CPU ${describe('cpuMs', byHand)}, time ${describe('orderMs', byHand)}
  updates of one row, a second: ${describe('hotPerSecond', byHand, original)}`);
}
await Promise.all(services.map(({ stop }) => stop()));
rmSync(cwd, { recursive: true });
process.exit(['cpuMs', 'orderMs'].every((figure) => divide(rewritten, byHand, figure) <= limit) ? 0 : 1);
