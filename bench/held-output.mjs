// What held output costs a service, as ratios to the same runtime without its socket hooks in one run. See "Held output" in docs/measurements.md.
//   npm run build && node bench/held-output.mjs [--rounds 40] [--seconds 0.4]
// It starts its own PostgreSQL. Exits with 1 if a figure misses its limit.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { register } from 'node:module';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { refuse, startKeeper } from './oracle-kit.mjs';

register('./test-hooks.mjs', import.meta.url);
const { createDatabase } = await import('../test/drivers/server.ts');

const limits = { throughput: 0.9, addedMs: 1, withoutHolds: 0.95, protectedShare: 0.99 };
const clients = 32;
const root = path.dirname(import.meta.dirname);
const { values } = parseArgs({ options: { rounds: { type: 'string', default: '40' }, seconds: { type: 'string', default: '0.4' } } });
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)];
if (!(rounds >= 1 && seconds > 0)) refuse('--rounds and --seconds take positive numbers.');

const median = (numbers) => numbers.toSorted((one, other) => one - other)[Math.floor(numbers.length / 2)];
const scratch = mkdtempSync(path.join(root, 'node_modules/.cache/outboxify-bench-'));
const serverUrl = await (await startKeeper())('postgres');

/** Starts the service on a runtime's tarball, with a database of its own. */
async function startService(name, tarball) {
  const folder = path.join(scratch, name);
  mkdirSync(folder);
  execFileSync('tar', ['xzf', tarball, '-C', folder]);
  const database = await createDatabase('postgresql', serverUrl);
  await database.reset();
  for (const table of ['items', 'outbox']) await database.query(`ALTER TABLE ${table} ADD transaction_id bigint DEFAULT txid_current()`);
  const child = fork(path.join(root, 'bench/held-output/service.cjs'), [path.join(folder, 'package/dist'), database.url, name], { execArgv: [] });
  const [port] = await once(child, 'message');
  const agent = new Agent({ keepAlive: true });
  const request = (route) =>
    new Promise((resolve, reject) => get({ host: '127.0.0.1', port, path: route, agent }, (response) => response.resume().on('end', resolve)).on('error', reject));
  return { request, database, stop: () => [child.kill(), database.drop()][1] };
}

/** Returns the requests a second. Every `scopeEvery`th runs in a scope. */
async function runFullLoad({ request }, scopeEvery) {
  const start = performance.now();
  let count = 0;
  const runClient = async () => {
    while (performance.now() - start < seconds * 1000) await request((count += 1) % scopeEvery === 0 ? '/write' : '/read');
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  return (count * 1000) / (performance.now() - start);
}

/** Sends requests at a fixed rate, whatever the answers take. Returns the median time of those outside a scope. */
async function runAtRate({ request }, rate) {
  const [start, times, running] = [performance.now(), [], []];
  while (running.length < rate * seconds) {
    const sentAt = performance.now();
    if (running.length > ((sentAt - start) * rate) / 1000) await sleep(1);
    else if (running.length % 5 === 0) running.push(request('/write'));
    else running.push(request('/read').then(() => times.push(performance.now() - sentAt)));
  }
  await Promise.all(running);
  return median(times);
}

/** Lets the two services take turns, so that both meet the same noise. Returns the pairs of results. */
async function inTurns(measure) {
  const pairs = [];
  for (let round = 0; round < rounds; round += 1) {
    const pair = [];
    for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) pair[at] = await measure(services[at]);
    pairs.push(pair);
  }
  return pairs;
}

const packed = execFileSync('npm', ['pack', '--silent', path.join(root, 'packages/runtime')], { cwd: scratch, encoding: 'utf8' });
const tarball = path.join(scratch, packed.trim().split('\n').pop());
const services = [await startService('unhooked', tarball), await startService('hooked', tarball)];
for (let round = 0; round < 8; round += 1) for (const service of services) await runFullLoad(service, 5);

const full = await inTurns((service) => runFullLoad(service, 5));
const [{ share }] = await services[1].database.query(
  'SELECT count(items.id)::float / count(*) AS share FROM outbox LEFT JOIN items USING (transaction_id)',
);
const rate = median(full.map(([unhooked]) => unhooked)) / 2;
const half = await inTurns((service) => runAtRate(service, rate));
const plain = await inTurns((service) => runFullLoad(service, Infinity));
await Promise.all(services.map(({ stop }) => stop()));
rmSync(scratch, { recursive: true });

const [ratios, plainRatios] = [full, plain].map((pairs) => pairs.map(([unhooked, hooked]) => hooked / unhooked));
const describe = (numbers) => `${median(numbers).toFixed(2)} (${Math.min(...numbers).toFixed(2)} to ${Math.max(...numbers).toFixed(2)})`;
const added = half.map(([unhooked, hooked]) => hooked - unhooked);
console.log(`throughput with a fifth of the requests in a scope: ${describe(ratios)} of ${Math.round(rate * 2)} a second`);
console.log(`median of the other requests at half that load: ${describe(added)} ms more than ${median(half.map(([unhooked]) => unhooked)).toFixed(2)} ms`);
console.log(`throughput without a scope: ${describe(plainRatios)}`);
console.log(`messages that committed with their write under full load: ${share.toFixed(4)}`);
const isWithinLimits =
  median(ratios) >= limits.throughput && median(added) <= limits.addedMs && median(plainRatios) >= limits.withoutHolds && share >= limits.protectedShare;
process.exit(isWithinLimits ? 0 : 1);
