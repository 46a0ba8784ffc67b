// Tries outboxify on public services, and runs none of their code. See docs/ecosystem.md, or pass --help.
// Exits with 1 on a fault, and with 2 if a checkout is missing.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { Copy } from './ecosystem/copy.mjs';
import { describeMissing, readOptions } from './ecosystem/options.mjs';
import { renderCounts, renderDifferences, renderRatio, sumCpu } from './ecosystem/report.mjs';
import { runTrial } from './ecosystem/trial.mjs';

const options = readOptions();
const isScanOnly = options['scan-only'];
const build = openBuild(options.build);
const other = options.against === undefined ? null : openBuild(options.against);
const missing = options.services.flatMap((service) => describeMissing(service) ?? []);
for (const text of missing) console.log(`Missing: ${text}`);
const tried = options.services.filter((service) => describeMissing(service) === null).map((service) => ({ service }));
const openCopies = new Set();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop);

let finished = 0;
const waiting = tried.values();
await Promise.all(Array.from({ length: options.jobs }, tryWaiting));

const failed = tried.filter(({ trial }) => trial.faults.length > 0);
const counted = tried.filter(({ trial }) => trial.inboxes !== undefined);
if (counted.length > 0) console.log(`\n${renderCounts(counted)}`);
const timed = tried.filter(({ trial, earlier }) => trial.timings.length > 0 && earlier?.timings.length > 0);
const sumScans = (side) => timed.reduce((total, each) => total + each[side].timings[0].cpu, 0);
if (timed.length > 0) console.log(`CPU time of all scans: ${renderRatio(sumScans('earlier'), sumScans('trial'))}`);
console.log(
  `${tried.length - failed.length} passed, ${failed.length} failed, ${missing.length} missing. Results: ${build.results}`,
);
if (failed.length + missing.length > 0) process.exitCode = failed.length > 0 ? 1 : 2;
if (options.update) updateCounts();

/** The results of a build are kept under a digest of all that decides them. */
function openBuild(folder) {
  const hash = createHash('sha1');
  const own = globSync(['bin/*', 'dist/**/*.js', 'templates/**', 'packages/*/src/**'], { cwd: folder, absolute: true });
  const rules = ['branches.mjs', 'judge.mjs', 'trial.mjs'].map((name) =>
    path.join(import.meta.dirname, 'ecosystem', name),
  );
  for (const file of [...own.sort(), ...rules]) hash.update(readFileSync(file));
  return { folder: path.resolve(folder), results: path.resolve(options.results, hash.digest('hex').slice(0, 12)) };
}

async function tryWaiting() {
  for (const each of waiting) {
    if (other !== null) each.earlier = await tryService(each.service, other);
    each.trial = await tryService(each.service, build);
    const { service, trial, earlier } = each;
    const outcome = `${trial.faults.length === 0 ? 'passed' : 'FAILED'}${trial.isKept ? ' earlier' : ''}`;
    console.log(
      `[${(finished += 1)}/${tried.length}] ${service.repository}: ${outcome}, ${sumCpu(trial).toFixed(0)} s of CPU time`,
    );
    const faults = trial.faults.map(({ kind, text }) => `${kind}: ${text}`);
    for (const line of [...faults, ...(earlier === undefined ? [] : renderDifferences(earlier, trial))])
      console.log(`  ${line}`);
  }
}

async function tryService({ checkout, database }, { folder, results }) {
  const name = [path.basename(checkout), stampOf(checkout), database, isScanOnly && 'scan'].filter(Boolean).join('-');
  const place = path.join(results, name);
  const kept = options.resume && existsSync(`${place}.json`) ? JSON.parse(readFileSync(`${place}.json`, 'utf8')) : null;
  // These two can be the machine's fault.
  if (kept?.faults.every(({ kind }) => kind !== 'time-limit' && kind !== 'crash')) return { ...kept, isKept: true };
  mkdirSync(results, { recursive: true });
  rmSync(place, { recursive: true, force: true });
  const copy = new Copy(checkout, { build: folder, limit: options.limit });
  openCopies.add(copy);
  const trial = await runTrial(copy, { database, isScanOnly });
  await copy.close(trial.faults.length > 0 ? place : undefined);
  openCopies.delete(copy);
  writeFileSync(`${place}.part`, JSON.stringify(trial, null, 2));
  renameSync(`${place}.part`, `${place}.json`);
  return trial;
}

/** Changes with any edit of a checkout. */
function stampOf(checkout) {
  const files = globSync('**', {
    cwd: checkout,
    dot: true,
    followSymbolicLinks: false,
    ignore: ['.git', '**/node_modules'],
  });
  const times = files.sort().map((file) => [file, statSync(path.join(checkout, file)).mtimeMs]);
  return createHash('sha1').update(times.join()).digest('hex').slice(0, 8);
}

function stop() {
  for (const { worker, temporary } of openCopies) {
    worker.kill('SIGKILL');
    rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  }
  console.log('Stopped. Add --resume to go on.');
  process.exit(130);
}

function updateCounts() {
  if (counted.length < options.services.length)
    return console.log('The counts were not written, since some services have none.');
  const head =
    '# Counts of the ecosystem check\n\n`npm run ecosystem -- <folder> --update` writes this table. [The manual](../../docs/ecosystem.md#the-counts) explains it.\n\n';
  writeFileSync(path.join(import.meta.dirname, 'ecosystem/counts.md'), head + renderCounts(counted));
}
