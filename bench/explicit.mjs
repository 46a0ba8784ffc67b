// What a handler in the explicit form costs with the database 1 ms away, as ratios in one run. See docs/measurements.md.
//   npm run build && npm run test-tools && node bench/explicit.mjs [--rounds 15]
// It starts its own PostgreSQL, Redis and RabbitMQ. Exits with 1 if a figure misses its limit.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { startBroker } from '../scripts/services/rabbitmq.mjs';
import { startNetwork } from './held-output/network.mjs';
import { refuse, startKeeper } from './oracle-kit.mjs';
import { installInRepository } from '../scripts/installed-runtime.mjs';

await installInRepository();

registerHooks(await import('./test-hooks.mjs'));
const { createDatabase } = await import('../test/drivers/server.ts');

/** For pg, in a transaction that the runtime opens, against the outbox by hand. */
const limits = { orderMs: 1.05, cpuMs: 1.6, hotPerSecond: 1 };
/** The time of a loop's event may grow by this much when the loop is ten times as long. */
const maxGrowth = 1.5;
const root = path.dirname(import.meta.dirname);
const { values } = parseArgs({ options: { rounds: { type: 'string', default: '15' } } });
if (!(Number(values.rounds) >= 1)) refuse('--rounds takes a positive number.');

const median = (numbers) => numbers.toSorted((one, other) => one - other)[Math.floor(numbers.length / 2)];
const ask = await startKeeper();
const [postgres, redis] = [new URL(await ask('postgres')), await ask('redis')];
const port = await startNetwork(postgres);
const brokerFolder = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
chmodSync(brokerFolder, 0o755);
/** Only set while the services on RabbitMQ run. */
let rabbitmq = null;

function rewrite(example) {
  const cwd = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
  cpSync(example, cwd, { recursive: true });
  for (const command of ['init', 'migration outbox --form explicit --tool sql --database postgresql --write', 'rewrite --all --form explicit --write'])
    execFileSync(process.execPath, [path.join(root, 'bin/outboxify.js'), ...command.split(' ')], { cwd, stdio: 'pipe' });
  const [before, after] = [example, cwd].map((folder) => readFileSync(path.join(folder, 'src/orders.js'), 'utf8'));
  if (after.match(/outboxEvent\(/g)?.length !== before.match(/queue\.add\(|sendToQueue\(/g).length) refuse(`A handler of ${example} did not get the explicit form.`);
  symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');
  return cwd;
}

async function startService(name, folder) {
  const database = await createDatabase('postgresql', postgres.href);
  await database.reset();
  const env = { DATABASE_URL: Object.assign(new URL(database.url), { port }).href, REDIS_URL: redis, AMQP_URL: rabbitmq?.url };
  const child = fork(path.join(root, 'bench/explicit/host.cjs'), [path.join(folder, 'src'), name], { env, execArgv: [] });
  await once(child, 'message');
  const run = async (command) => child.send(command) && (await once(child, 'message'))[0];
  return { name, run, stop: () => child.kill() && database.drop() };
}

/** Prints the figures of two handlers, and returns the explicit form's, divided by those of the outbox by hand. */
async function compare(title, services, [placing, counting]) {
  // V8 optimizes a function only after thousands of calls.
  for (const { run } of services) for (let left = 40; left > 0; left -= 1) await run({ name: 'placeOrders', handler: placing, rate: 1000, seconds: 0.25 });
  const rounds = new Map(services.map((service) => [service, []]));
  // The services take turns, so that all meet the same noise.
  for (let round = 0; round < Number(values.rounds); round += 1)
    for (const service of round % 2 === 0 ? services : services.toReversed()) {
      const { cpuMs, times } = await service.run({ name: 'placeOrders', handler: placing, rate: 100, seconds: 1 });
      rounds.get(service).push({ orderMs: median(times), cpuMs, hotPerSecond: await service.run({ name: 'updateHotRow', handler: counting }) });
    }
  const [, byHand, rewritten] = rounds.values();
  console.log(title);
  return Object.fromEntries(
    Object.keys(limits).map((figure) => {
      const ratio = median(rewritten.map((round, at) => round[figure] / byHand[at][figure]));
      const all = services.map((service) => `${service.name} ${median(rounds.get(service).map((round) => round[figure])).toFixed(2)}`);
      console.log(`  ${figure}: ${all.join(', ')}; ${ratio.toFixed(2)} of by-hand`);
      return [figure, ratio];
    }),
  );
}

/** Returns by how much the time of one event grows from 2,000 to 20,000. */
async function compareLoops(title, [original, , rewritten], handler) {
  const time = async ({ run }, length) => median([await run({ name: 'runLoop', handler, length }), await run({ name: 'runLoop', handler, length }), await run({ name: 'runLoop', handler, length })]);
  const perEvent = [];
  for (const length of [2_000, 20_000]) {
    const [before, after] = [await time(original, length), await time(rewritten, length)];
    console.log(`${title}, ${length} events: original ${before.toFixed(0)} ms, rewritten ${after.toFixed(0)} ms; ${(after / before).toFixed(2)} of original`);
    perEvent.push(after / length);
  }
  return perEvent[1] / perEvent[0];
}

/** Prints what the wait for marks costs where it is hardest: on a pool of one, and with a client that confirms later. */
async function compareWaits([original, , rewritten]) {
  const show = async (title, command, rounds) => {
    const times = [];
    for (let round = 0; round < rounds; round += 1) times.push([await original.run(command), await rewritten.run(command)]);
    const [before, after] = [0, 1].map((side) => median(times.map((each) => each[side])));
    console.log(`${title}: original ${before.toFixed(0)} ms, rewritten ${after.toFixed(0)} ms; ${(after / before).toFixed(2)} of original`);
  };
  await show('A pool of one, 200 orders', { name: 'callInTurn', handler: 'placeOrder', count: 200 }, 5);
  await show('The same while the handler keeps its connection', { name: 'callInTurn', handler: 'payOrder', count: 200 }, 5);
  await show('A loop of 20000 events for RabbitMQ', { name: 'runLoop', handler: 'importOrders', length: 20_000 }, 3);
  await rabbitmq.raiseAlarm();
  await show('Ten orders while RabbitMQ blocks its publishers', { name: 'callInTurn', handler: 'placeOrder', count: 10 }, 1);
}

async function withServices(library, work) {
  const example = path.join(root, 'fixtures/explicit-cost', library);
  const cwd = rewrite(example);
  const services = [];
  for (const [name, folder] of Object.entries({ original: example, 'by-hand': example, rewritten: cwd })) services.push(await startService(name, folder));
  const result = await work(services);
  await Promise.all(services.map(({ stop }) => stop()));
  rmSync(cwd, { recursive: true });
  return result;
}

const ratios = await withServices('pg', (services) => compare('pg', services, ['placeOrder', 'countVisit']));
const growths = await withServices('knex', async (services) => {
  await compare('Knex', services, ['placeOrder', 'countVisit']);
  await compare("Knex, in the code's own transaction", services, ['payOrder', 'countPayment']);
  return [await compareLoops('A loop', services, 'importOrders'), await compareLoops("A loop after the code's own transaction", services, 'importPayments')];
});
rabbitmq = await startBroker(brokerFolder);
await withServices('amqp', compareWaits).finally(() => rabbitmq.remove());
rmSync(brokerFolder, { recursive: true, force: true });
const isFast = ratios.orderMs <= limits.orderMs && ratios.cpuMs <= limits.cpuMs && ratios.hotPerSecond >= limits.hotPerSecond;
process.exit(isFast && growths.every((growth) => growth <= maxGrowth) ? 0 : 1);
