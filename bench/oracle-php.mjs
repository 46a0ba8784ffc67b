// Generates PHP handlers, rewrites them, and compares old and new on Doctrine, Messenger and PostgreSQL. See "The oracle" in test/README.md.
//   npm run build && node bench/oracle-php.mjs [--count 700] [--seed 1] [--by tool|hand] [--form default|closed|explicit] [--shape any|mail|early|released] [--symfony 5.4|6.4|7.4] [--shrink 1] [--out <folder>]
// `--shrink` is per batch of 100. Each difference is written to a file in `--out`. Exits with 1 if there is one.
import { mkdirSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { refuse, startKeeper, tally } from './oracle-kit.mjs';

registerHooks(await import('./test-hooks.mjs'));
const { programsFrom, runBatch } = await import('../test/oracle/php/campaign.ts');
const { checkPhpRenaming } = await import('../test/oracle/renaming/php.ts');
const { withHazards } = await import('../test/oracle/php/hazards.ts');
const { withBuses } = await import('../test/oracle/php/buses.ts');
const { withMails } = await import('../test/oracle/php/mails.ts');
const { drawEarlyDispatch, drawReleasedEvents } = await import('../test/oracle/php/indirect.ts');
const shapes = { any: (each) => each, mail: withMails, early: ({ seed }) => drawEarlyDispatch(seed), released: ({ seed }) => drawReleasedEvents(seed) };
const batchSize = 100;

const defaults = { count: '700', seed: '1', by: 'tool', form: 'default', shape: 'any', symfony: '6.4', shrink: '1', out: path.join(tmpdir(), 'outboxify-oracle') };
const { values } = parseArgs({ options: Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, { type: 'string', default: value }])) });
if (!['tool', 'hand'].includes(values.by)) refuse(`--by is '${values.by}'. Give 'tool' or 'hand'.`);
if (!['default', 'closed', 'explicit'].includes(values.form)) refuse(`--form is '${values.form}'. Give 'default', 'closed' or 'explicit'.`);
if (!(values.shape in shapes)) refuse(`--shape is '${values.shape}'. Give one of ${Object.keys(shapes).join(', ')}.`);
if (!['5.4', '6.4', '7.4'].includes(values.symfony)) refuse(`--symfony is '${values.symfony}'. Give 5.4, 6.4 or 7.4.`);
for (const name of ['count', 'seed', 'shrink']) if (!/^\d+$/.test(values[name])) refuse(`--${name} is '${values[name]}'. Give a whole number.`);

const ask = await startKeeper();
const isQuiet = values.by === 'tool' && values.form === 'default';
const setting = { hasOutages: isQuiet, php: await ask(`symfony-${values.symfony}`), serverUrl: await ask('postgres'), by: values.by, form: values.form, shrink: Number(values.shrink) };
const programs = programsFrom(Number(values.seed), Number(values.count)).map((each) => (isQuiet ? withHazards(withBuses(each)) : each)).map(shapes[values.shape]);
const reports = [];
for (let first = 0; first < programs.length; first += batchSize) {
  const report = await runBatch({ ...setting, programs: programs.slice(first, first + batchSize) });
  report.failures.forEach(save);
  const renamed = isQuiet ? await checkPhpRenaming(programs.slice(first, first + batchSize)) : [];
  for (const { seed, difference, files } of renamed.filter((each) => each.difference !== null)) {
    save({ rule: difference.rule, runs: { program: { seed }, ...difference }, before: {}, after: files });
    report.failures.push(difference);
  }
  reports.push(report);
}
print();
process.exit(reports.some(({ failures }) => failures.length > 0) ? 1 : 0);

function save({ rule, runs, rewrite, before, after }) {
  const file = path.join(values.out, `php-${runs.program.seed}-${rule}.txt`);
  const facts = Object.entries({ ...runs, ...rewrite }).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  const listing = (title, files) => Object.entries(files).map(([name, text]) => `--- ${title}: ${name}\n${text}`);
  mkdirSync(values.out, { recursive: true });
  writeFileSync(file, [...facts, ...listing('before', before), ...listing('after', after)].join('\n'));
  console.log(`difference: ${file}`);
}

function print() {
  const [rewrites, failures] = ['rewrites', 'failures'].map((name) => reports.flatMap((each) => each[name]));
  const done = rewrites.filter(({ refusal }) => refusal === null);
  const asked = done.filter(({ questions }) => questions.length > 0);
  const comparisons = reports.reduce((sum, each) => sum + each.comparisons, 0);
  console.log(`${rewrites.length} generated, ${done.length} rewritten (${asked.length} after a question), ${comparisons} runs compared, ${failures.length} differences`);
  const lists = {
    'by codemod': done.flatMap(({ codemods }) => codemods),
    protection: done.flatMap(({ protections }) => protections),
    questions: asked.flatMap(({ questions }) => questions),
    refused: rewrites.flatMap(({ refusal }) => refusal ?? []),
    differences: failures.map(({ rule }) => rule),
  };
  for (const [label, names] of Object.entries(lists)) if (names.length > 0) console.log(`  ${label}: ${tally(names)}`);
}
