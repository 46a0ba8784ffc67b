// Generates handlers or subscribers, rewrites them, and compares old and new on real databases. See "The oracle" in test/README.md.
//   npm run build && node bench/oracle.mjs [--orms typeorm,knex] [--count 420] [--seed 1] [--workers 2] [--by tool|hand] [--subscribers] [--concurrent] [--enlist] [--close] [--plain] [--defaults] [--surroundings] [--shrink 2] [--out <folder>]
// `--count` is per ORM. The pool is joined, unless `--enlist` has each query enlisted. Each difference is written to a file in `--out`. Exits with 1 if there is one.
// `--shrink` is how many differences of each batch are shrunk.
// `--close` asks for one transaction instead of a scope of one write. `--surroundings` generates the shapes of test/oracle/surroundings.ts.
// Scopes of one write also get the hazards of test/oracle/hazards.ts. In the default campaign, every tenth seed has concurrent requests.
// On Sequelize, Mongoose and Objection, every fourth seed of that campaign has the hooks of test/oracle/hooks.ts.
// The tool plans every seed a second time with everything renamed. See test/oracle/renaming.
// `--plain` leaves out the shapes of test/oracle/shapes.ts, and gives each question its first choice.
// `--defaults` generates the shapes of test/oracle/defaults.ts instead. 60 seeds run each of them in each of its rounds.
// A quarter of the seeds get a shape of test/oracle/holds.ts. With OUTBOX_NODE_HOOKS=off, the runtime holds no output.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { installTestTools } from '../scripts/test-tools.mjs';
import { refuse, startKeeper, tally } from './oracle-kit.mjs';

const here = (file) => fileURLToPath(new URL(file, import.meta.url));
registerHooks(await import('./test-hooks.mjs'));
const load = (file) => import(`../test/oracle/${file}`);
const batchSize = 70;

if (process.send === undefined) await main();
else await work();

async function work() {
  const { contendedFrom, orms, programsFrom, ruleOf, runBatch, subscribersFrom } = await load('campaign.ts');
  const { asSubscriber, contendedOrms, withContendedHazard } = await load('contention.ts');
  const { withShapes } = await load('shapes.ts');
  const { withDefaults } = await load('defaults.ts');
  const { withSurroundings } = await load('surroundings.ts');
  const { withHazards } = await load('hazards.ts');
  const { withHoldShapes } = await load('holds.ts');
  const { hasHooks, withHooks } = await load('hooks.ts');
  const { triggerNames } = await load('triggers.ts');
  process.on('message', async ({ plain, defaults, surroundings, closesGaps, first, count, subscribers, concurrent, ...batch }) => {
    const generate = concurrent ? contendedFrom : subscribers ? subscribersFrom : programsFrom;
    const programs = generate(first, count, batch.orm, batch.isJoined, batch.tenancy).map((each) => (concurrent && subscribers ? asSubscriber(each) : { ...each, closesGaps }));
    const isPlain = plain || batch.by === 'hand';
    const shaped = isPlain ? programs : programs.map(defaults ? withDefaults : surroundings ? withSurroundings : withShapes);
    const isQuiet = !isPlain && !closesGaps && !subscribers && batch.isJoined;
    // Requests that wait for each other would exceed a pool's timeout.
    const mixesConcurrent = !defaults && !surroundings && batch.poolTimeout === undefined && contendedOrms.includes(batch.orm);
    // Some databases have no deferred constraint at all.
    const triggers = triggerNames.filter((name) => name !== 'deferred-constraint' || batch.hasDeferredConstraint);
    const addHazards = (program, at) => {
      if (concurrent) return withContendedHazard(program, batch.orm);
      if (!defaults && !surroundings && program.seed % 4 === 3) return withHoldShapes(programs[at]);
      if (hasHooks(orms[batch.orm]) && !defaults && !surroundings && program.seed % 4 === 1) return withHooks(programs[at]);
      if (!mixesConcurrent || program.seed % 10 !== 0) return withHazards(program, triggers);
      return withContendedHazard(withShapes(contendedFrom(program.seed, 1, batch.orm, true)[0]), batch.orm);
    };
    const report = await runBatch({ ...batch, renames: batch.by === 'tool', programs: isQuiet ? shaped.map(addHazards) : shaped, shrink: concurrent ? 0 : batch.shrink });
    process.send({ ...report, failures: report.failures.map((each) => ({ ...each, rule: ruleOf(each) })) });
  });
  process.on('disconnect', () => process.exit());
  process.send('ready');
}

async function main() {
  const { orms } = await load('orms.ts');
  const defaults = { orms: Object.keys(orms).join(), count: '420', seed: '1', workers: '2', shrink: '2', by: 'tool', out: path.join(tmpdir(), 'outboxify-oracle') };
  const options = Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, { type: 'string', default: value }]));
  const { values } = parseArgs({ options: { ...options, subscribers: { type: 'boolean' }, concurrent: { type: 'boolean' }, defaults: { type: 'boolean' }, surroundings: { type: 'boolean' }, close: { type: 'boolean' }, plain: { type: 'boolean' }, enlist: { type: 'boolean' } } });
  const { contendedOrms } = await load('contention.ts');
  const names = values.orms.split(',').filter((name) => !values.concurrent || !(name in orms) || contendedOrms.includes(name));
  if (names.length === 0 || (values.concurrent && values.by !== 'tool')) refuse(`--concurrent runs rewrites by the tool, for ${contendedOrms.join()}.`);
  if (values.surroundings && (values.defaults || values.concurrent || values.subscribers || values.plain || values.by !== 'tool')) refuse('--surroundings does not go with --defaults, --concurrent, --subscribers, --plain or --by hand. Leave one of them out.');
  if (values.defaults && (values.concurrent || values.plain || values.by !== 'tool')) refuse('--defaults does not go with --concurrent, --plain or --by hand. Leave one of them out.');
  const unknown = names.find((name) => !(name in orms));
  if (unknown !== undefined) refuse(`Unknown ORM '${unknown}'. Choose from ${defaults.orms}.`);
  if (!['tool', 'hand'].includes(values.by)) refuse(`--by is '${values.by}'. Give 'tool' or 'hand'.`);
  for (const name of ['count', 'seed', 'workers']) if (!/^[1-9]\d*$/.test(values[name])) refuse(`--${name} is '${values[name]}'. Give a positive whole number.`);
  if (!/^\d+$/.test(values.shrink)) refuse(`--shrink is '${values.shrink}'. Give a whole number.`);
  installTestTools();
  const ask = await startKeeper();
  const batches = names.flatMap((orm, at) => batchesOf(orm, orms[orm], Number(values.seed) + at * Number(values.count), Number(values.count)));
  const { tenancies, tenantOrms } = await load('tenants.ts');
  const settings = Object.keys(tenancies);
  const withTenants = batches.filter(({ orm, engine }) => values.concurrent && !values.enlist && engine === 'postgresql' && tenantOrms.includes(orm));
  for (const [at, batch] of withTenants.entries()) if (at % 2 === 1) batch.tenancy = settings[at % settings.length];
  const { poolTimeouts } = await load('timeouts.ts');
  const hasHazards = values.by === 'tool' && !['plain', 'close', 'subscribers', 'enlist', 'concurrent'].some((name) => values[name]);
  for (const batch of batches.filter(({ engine }) => hasHazards && engine === 'postgresql')) {
    const poolTimeout = { 1: 'query_timeout', 3: 'statement_timeout' }[batch.number % 4];
    if (poolTimeouts[poolTimeout]?.includes(batch.orm)) batch.poolTimeout = poolTimeout;
  }
  for (const [at, batch] of batches.entries()) batch.hasDeferredConstraint = at % 5 !== 0;
  // A difference of any ORM shows early.
  batches.sort((one, other) => one.number - other.number);
  const reports = [];
  await Promise.all(Array.from({ length: Number(values.workers) }, async () => {
    const worker = fork(here('oracle.mjs'));
    worker.on('exit', (code) => code !== 0 && process.exit(2));
    await once(worker, 'message');
    for (let batch; (batch = batches.shift()) !== undefined; ) {
      const serverUrl = await ask(batch.engine === 'postgresql' ? 'postgres' : batch.engine);
      worker.send({ ...batch, by: values.by, shrink: Number(values.shrink), plain: values.plain, defaults: values.defaults, surroundings: values.surroundings, closesGaps: values.close, isJoined: !values.enlist, subscribers: values.subscribers, concurrent: values.concurrent, serverUrl, prisma: batch.orm === 'prisma' ? await ask('prisma') : '' });
      const [report] = await once(worker, 'message');
      for (const failure of report.failures) save(values.out, batch, failure);
      reports.push({ ...report, orm: batch.orm });
      console.error(`${batch.orm} on ${batch.engine}, ${batch.count} seeds from ${batch.first}: ${report.codemods.length} rewritten, ${report.failures.length} differences`);
    }
    worker.disconnect();
  }));
  for (const orm of names) print(orm, reports.filter((each) => each.orm === orm));
  print('all', reports);
  console.log(`  prove: ${tally(reports.flatMap(({ proofs }) => proofs))}`);
  console.log(`  shapes and answers that ran: ${tally(reports.flatMap(({ covered }) => covered))}`);
  console.log(`  shapes that were refused: ${tally(reports.flatMap(({ uncovered }) => uncovered))}`);
  process.exit(reports.some(({ failures }) => failures.length > 0) ? 1 : 0);
}

/** Every third batch is JavaScript, and every fourth runs on the ORM's second database, where it has them. */
function batchesOf(orm, { engines, hasJavaScript = false }, first, count) {
  const size = Math.min(batchSize, Math.ceil(count / 4));
  return Array.from({ length: Math.ceil(count / size) }, (_, at) => ({
    orm,
    number: at,
    engine: at % 4 === 2 ? engines.at(-1) : engines[0],
    isJavaScript: hasJavaScript && at % 3 === 1,
    first: first + at * size,
    count: Math.min(size, count - at * size),
  }));
}

function save(folder, { orm, engine, tenancy, poolTimeout }, { rule, program, difference, before, after }) {
  const file = path.join(folder, `${orm}-${program.seed}-${rule}.txt`);
  const listing = (title, files) => Object.entries(files).map(([name, text]) => `--- ${title}: ${name}\n${text}`);
  const facts = typeof difference === 'string' ? [difference] : Object.entries(difference).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, [`${orm} on ${engine}${tenancy ? `, tenants by ${tenancy}` : ''}${poolTimeout ? `, with ${poolTimeout}` : ''}`, ...facts, `program: ${JSON.stringify(program)}`, ...listing('before', before), ...listing('after', after)].join('\n'));
  console.log(`difference: ${file}`);
}

function print(title, reports) {
  const [codemods, refusals, failures] = ['codemods', 'refusals', 'failures'].map((name) => reports.flatMap((each) => each[name]));
  console.log(`${title}: ${codemods.length + refusals.length} generated, ${codemods.length} rewritten, ${failures.length} differences`);
  for (const [label, names] of [['by codemod', codemods], ['refused', refusals], ['differences', failures.map(({ rule }) => rule)]])
    if (names.length > 0) console.log(`  ${label}: ${tally(names)}`);
}
