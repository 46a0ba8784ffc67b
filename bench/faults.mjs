#!/usr/bin/env node
// Breaks producers, relays, consumers, databases and the broker at every point that matters, while events flow, and counts what was
// lost, had its effect twice, or is stuck:
//   npm run test-tools && node bench/faults.mjs        51 runs of 10,000 events, each point with each database and broker; takes a while
//   node bench/faults.mjs --quick                      a few runs of 300 events, all at once
//   node bench/faults.mjs --point relay --runs 4 --events 2000 --database mariadb --seed 7
//   node bench/faults.mjs --write                      puts the table into docs/measurements.md, too
//   node bench/faults.mjs --keep results.jsonl         keeps what each run gave; started again, it goes on with those that are not there
//   node bench/faults.mjs --point cut-over             only the broker's outage at dual-publish, and the cut-over after it
//   node bench/faults.mjs --point recovery             only recovery: three replicas at dual-publish, without inbox or relay
//   node bench/faults.mjs --point outage               only the broker's outage of a minute, on services that the command line has rewritten
//   node bench/faults.mjs --point 'outage: KafkaJS' --down 10      one of those, with an outage of ten seconds
//   node bench/faults.mjs --point symfony              only such an outage in a Symfony application, at 30 requests a second
// First it shows that it would notice: without the outbox events are lost, and without the inbox effects come twice. Settings of the
// relay are taken from the environment (OUTBOX_…). With OUTBOXIFY_TEST_POSTGRES_URL and the like it uses those servers, and leaves out
// the runs that stop one.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { brokers } from './faults/brokers.mjs';
import { buildCode } from './faults/code.mjs';
import { runCutOver } from './faults/cut-over.mjs';
import { runSymfonyOutage } from './faults/outage-symfony.mjs';
import { outages, runOutage } from './faults/outage.mjs';
import { points } from './faults/points.mjs';
import { recoveryFaults, runRecovery } from './faults/recovery.mjs';
import { runOnce } from './faults/run.mjs';
import { createServers } from './faults/servers.mjs';

const { values: options } = parseArgs({
  options: { quick: { type: 'boolean' }, write: { type: 'boolean' }, point: { type: 'string' }, database: { type: 'string' }, broker: { type: 'string' }, runs: { type: 'string' }, events: { type: 'string' }, seed: { type: 'string' }, keep: { type: 'string' }, down: { type: 'string' } },
});
const events = Number(options.events ?? (options.quick ? 300 : 10_000));
const seed = Number(options.seed ?? 1);
const { OUTBOXIFY_TEST_POSTGRES_URL: postgresql, OUTBOXIFY_TEST_MARIADB_URL: mariadb, OUTBOXIFY_TEST_RABBITMQ_URL: rabbitmq, OUTBOXIFY_TEST_KAFKA: kafka } = process.env;
const shared = { postgresql, mariadb, rabbitmq, kafka };
const settings = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith('OUTBOX_')));
const titles = { postgresql: 'PostgreSQL', mariadb: 'MariaDB' };
const places = [['postgresql', 'rabbitmq'], ['mariadb', 'rabbitmq'], ['postgresql', 'kafka'], ['postgresql', 'kafka-cluster']]
  .map(([dialect, broker]) => ({ dialect, broker }))
  .filter(({ dialect, broker }) => (options.database ?? dialect) === dialect && (options.broker ?? broker) === broker);

const own = points.filter(({ point, server }) => options.point !== 'outage' && point.includes(options.point ?? '') && (server === undefined || Object.values(shared).every((url) => !url)));
/** What is broken in each run, in turn: one point, or with --quick one of each role. */
const breaks = options.quick
  ? places.filter(({ broker }) => broker === 'rabbitmq').map((where) => ({ ...where, broken: ['producer: after commit', 'relay: confirmed, not marked', 'consumer: committed, not acknowledged'].map(named) }))
  : own.flatMap((point) => places.filter(({ broker }) => appliesTo(point, broker)).map((where) => ({ ...where, broken: [point] })));
const runs = breaks.length === 0 ? 0 : Number(options.runs ?? breaks.length);
const strikes = options.quick ? 1 : 3;

const servers = createServers(shared);
// The outages rewrite services of their own.
const code = /^(?:outage|symfony)/.test(options.point ?? '') ? null : buildCode();
const results = options.keep !== undefined && existsSync(options.keep) ? readFileSync(options.keep, 'utf8').split('\n').filter(Boolean).map((line) => JSON.parse(line)) : [];
const wrong = [];
let ending = null;
const end = () => {
  code?.remove();
  return (ending ??= servers.end());
};
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => void end().finally(() => process.exit(130)));
const show = (what, { orders, faults, lost, twice, phantom, stuck, copies, seconds }) =>
  console.log(`${what.padEnd(80)} ${String(faults).padStart(2)} faults, ${orders} events: ${lost} lost, ${twice} twice, ${phantom} of nothing, ${stuck} stuck; ${copies} copies turned away; ${seconds.toFixed(1)} s`);

/** The harness itself: what it must find where outbox and inbox are left out. */
async function prove() {
  const broken = ['producer: after commit', 'consumer: committed, not acknowledged'].map(named);
  const result = await runOnce({ servers, code, broken, dialect: 'postgresql', broker: 'rabbitmq', events: Math.min(events, 1_000), seed, strikes, isNaive: true });
  show('without outbox and inbox, killed after commit', result);
  if (result.lost === 0) wrong.push('no event was lost without an outbox: the harness does not see losses');
  if (result.twice === 0) wrong.push('no effect came twice without an inbox: the harness does not see copies');
  return result;
}

async function breakOne(run) {
  if (results.some((result) => result.run === run)) return;
  const { broken, dialect, broker } = breaks[run % breaks.length];
  const point = broken.map((one) => one.point).join('; ');
  const where = `${titles[dialect]}, ${brokers[broker].title}`;
  const result = await runOnce({ servers, code, broken, dialect, broker, events, seed: seed + run, strikes, settings });
  results.push({ run, point, ...result });
  if (options.keep !== undefined) appendFileSync(options.keep, `${JSON.stringify(results.at(-1))}\n`);
  show(`${point} (${where})`, result);
  if (result.lost + result.twice + result.phantom + result.stuck > 0) wrong.push(`${point} (${where}), seed ${seed + run}`);
  if (result.faults === 0) wrong.push(`${point} (${where}), seed ${seed + run}: nothing was broken`);
}

/** An outage before the relay exists. Without the notes on the rows, the cut-over gives its events up. */
async function cutOver() {
  const point = 'broker down at dual-publish, then cut-over';
  if (!point.includes(options.point ?? '')) return;
  const run = (hasNotes) => runCutOver({ servers, code, dialect: options.database ?? 'postgresql', events: Math.min(events, 3_000), hasNotes });
  const [result, proof] = await Promise.all([run(true), run(false)]);
  show(point, result);
  show(`${point}, without notes`, proof);
  if (result.lost + result.twice + result.phantom + result.stuck > 0) wrong.push(point);
  if (result.missed !== proof.lost || proof.lost === 0) wrong.push(`${point}: ${result.missed} events were counted as missed, and ${proof.lost} are lost without notes`);
}

/** Without an inbox, each copy is a duplicate. Only a kill between a send and its note may cause one. */
async function recover() {
  const dialects = options.database === undefined ? Object.keys(titles) : [options.database];
  const faults = recoveryFaults(options.quick === true).filter(({ point }) => point.includes(options.point ?? ''));
  const rows = [];
  for (const [at, fault] of faults.entries()) {
    const dialect = dialects[(at + seed - 1) % dialects.length];
    const result = await runRecovery({ servers, code, dialect, fault });
    show(`${fault.point} (${titles[dialect]})`, result);
    console.log(`  ${result.answeredTwice} of those that came twice belong to an answered request`);
    if (fault.stops && result.answeredTwice > 0) wrong.push(`${fault.point}: the event of an answered request came twice`);
    rows.push({ ...result, point: `${fault.point.replace('recovery: ', '')} (${titles[dialect]})` });
    if (result.lost + result.phantom + result.stuck > 0 || result.faults === 0 || (result.twice > 0 && fault.mayRepeat !== true)) wrong.push(fault.point);
  }
  if (!options.write || rows.length === 0) return;
  const line = (row) => `| ${[row.point, ...['faults', 'orders', 'recovered', 'lost', 'twice', 'answeredTwice'].map((name) => row[name].toLocaleString('en'))].join(' | ')} |`;
  writeBlock('recovery', ['| Fault | Injected | Events | Recovered | Lost | Duplicates | Of answered requests |', '|---|--:|--:|--:|--:|--:|--:|', ...rows.map(line)].join('\n'));
}

/** No request may fail, and no event may be lost or overtaken. Only a send that was under way may be repeated. The backlog must end soon. */
async function sitOutOutages() {
  const rows = [];
  const shorter = options.down === undefined ? {} : { downMs: 1_000 * Number(options.down) };
  for (const outage of outages.filter(({ point, broker }) => point.includes(options.point ?? '') && !shared[broker])) {
    const result = await runOutage({ servers, outage: { ...shorter, ...outage } });
    const { requests, rate, failed, recovered, lost, overtaken, twice, needlessly, stuck, catchUpSeconds, recoveryRate, relayRate } = result;
    const hasBacklog = !outage.isLegacy && !outage.holds;
    const drain = hasBacklog ? [`${catchUpSeconds} s`, recoveryRate, relayRate ?? 0, (recoveryRate / relayRate).toFixed(2)] : ['', '', '', ''];
    console.log(`${outage.point.padEnd(60)} ${requests} requests at ${rate}/s, ${failed} failed; ${recovered} recovered, ${lost} lost, ${overtaken} overtaken, ${twice} twice (${needlessly} not under way), ${stuck} stuck${hasBacklog ? `; caught up in ${catchUpSeconds} s, at ${recoveryRate} rows/s, the relay at ${relayRate}` : ''}`);
    rows.push(`| ${[outage.title, requests, failed, recovered, lost, overtaken, twice, ...drain].map((figure) => figure.toLocaleString('en')).join(' | ')} |`);
    const checks = outage.isLegacy ? { 'the bench does not see failures and losses': failed > 0 && lost > 0 } : {
      'the load was not kept up': result.isSteady,
      'requests failed': failed === 0,
      'events were lost or are stuck': lost + stuck === 0,
      'events were overtaken': overtaken === 0,
      'events were repeated': needlessly === 0,
      'the handlers did not send by themselves within 30 s': result.hasCaughtUp && catchUpSeconds <= 30,
      "recovery had less than 0.7 of the relay's rate": !hasBacklog || (relayRate > 0 && recoveryRate >= 0.7 * relayRate),
    };
    for (const [fault, isRight] of Object.entries(checks)) if (!isRight) wrong.push(`${outage.point}: ${fault}`);
  }
  if (!options.write || rows.length < outages.length) return;
  writeBlock('outage', ['| Client | Requests | Failed | Recovered | Lost | Overtaken | Duplicates | Caught up after | Recovery, rows/s | Relay, rows/s | Ratio |', `|---${'|--:'.repeat(10)}|`, ...rows].join('\n'));
}

/** The cluster runs only the points that name it. A producer does not use the broker, so one broker is enough for its points. */
function appliesTo(point, broker) {
  if (point.broker !== undefined || broker === 'kafka-cluster') return point.broker === broker;
  return point.role !== 'producer' || broker === 'rabbitmq';
}

function named(name) {
  return points.find(({ point }) => point === name);
}

try {
  // Recovery's rows have no such proof: their column of recovered events shows what would be lost.
  const proving = /^(?:recovery|outage|symfony)/.test(options.point ?? '') ? null : prove();
  if (!options.quick) await proving;
  const all = Array.from({ length: runs }, (_, run) => run);
  if (options.quick) await Promise.all(all.map(breakOne));
  else for (const run of all) await breakOne(run);
  const proof = await proving;
  await cutOver();
  await recover();
  if (!options.quick) await sitOutOutages();
  if (options.point === 'symfony' && !(await runSymfonyOutage(servers))) wrong.push('symfony');
  if (options.write && results.length > 0) writeTable(proof);
} finally {
  await end();
}
console.log(wrong.length === 0 ? `\n${runs} runs: nothing lost, nothing twice, nothing stuck.` : `\nWRONG:\n${wrong.join('\n')}`);
process.exit(wrong.length === 0 ? 0 : 1);

function writeTable(proof) {
  const sum = (of, name) => of.reduce((total, result) => total + result[name], 0).toLocaleString('en');
  const row = (title, of) => `| ${[title, ...['faults', 'orders', 'lost', 'twice', 'stuck', 'copies'].map((name) => sum(of, name))].join(' | ')} |`;
  const table = [
    '| Fault | Injected | Events | Lost | Processed twice | Stuck | Duplicates dropped |',
    '|---|--:|--:|--:|--:|--:|--:|',
    ...points.filter(({ point }) => results.some((result) => result.point === point)).map(({ point }) => row(point, results.filter((result) => result.point === point))),
    row('**all**', results),
    row('for comparison, without outbox and inbox: killed after commit', [proof]),
  ].join('\n');
  writeBlock('faults', table);
}

function writeBlock(name, text) {
  const page = path.resolve(import.meta.dirname, '../docs/measurements.md');
  writeFileSync(page, readFileSync(page, 'utf8').replace(new RegExp(`(<!-- ${name} -->\n)[^]*?(<!-- /${name} -->)`), (_, start, end) => `${start}${text}\n${end}`));
}
