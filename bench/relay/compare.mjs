// The servers, the rounds and the table of the relay benchmarks.
import { createServers } from '../faults/servers.mjs';
import { execute } from './database.mjs';

export const servers = createServers({ rabbitmq: process.env.OUTBOXIFY_TEST_RABBITMQ_URL });
// The servers are detached, so Ctrl-C does not reach them.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void servers.end().then(() => process.exit(130)));

/** Calls `work` with the address of an empty database, and drops it afterwards. */
export async function withDatabase(dialect, work) {
  const server = (await servers[dialect]()).url;
  const name = `bench_${process.pid}_${Date.now()}`;
  await execute(server, `CREATE DATABASE ${name}`);
  try {
    return await work(Object.assign(new URL(server), { pathname: `/${name}` }).href);
  } finally {
    await execute(server, `DROP DATABASE ${name}${dialect === 'postgresql' ? ' WITH (FORCE)' : ''}`);
  }
}

/** Prints the medians. `measure` returns a count of messages, the seconds of wall time and CPU time that they took, and the memory. */
export async function compare(names, rounds, measure) {
  const runs = new Map(names.map((name) => [name, []]));
  // In turn, so that a busy machine is busy for all.
  for (let round = 0; round < rounds; round += 1) for (const name of names) runs.get(name).push(await measure(name));
  const median = (name, read) => runs.get(name).map(read).sort((a, b) => a - b)[Math.floor(rounds / 2)];
  const rate = (name) => median(name, ({ count, seconds }) => count / seconds);
  const cpu = (name, part) => median(name, (run) => (1e6 * (run[part] ?? NaN)) / run.count);
  const format = (number) => (Number.isNaN(number) ? '' : Math.round(number).toLocaleString('en'));
  const print = (name, ...cells) => console.log(name.padEnd(44) + cells.map((cell) => cell.padStart(17)).join(''));
  print('', 'messages/s', 'first / this', 'relay CPU µs', 'database CPU µs', 'peak MB');
  for (const name of names) print(name, format(rate(name)), (rate(names[0]) / rate(name)).toFixed(2), format(cpu(name, 'relayCpu')), format(cpu(name, 'databaseCpu')), format(median(name, ({ peakMB = NaN }) => peakMB)));
}
