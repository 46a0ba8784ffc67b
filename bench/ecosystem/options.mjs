// Reads the command line and the list of services.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

const USAGE = `Usage: npm run ecosystem -- <folder of checkouts> [flags]

  --quick             only the services that the list marks as quick
  --only <text>       only the services whose name has this text; repeatable
  --against <folder>  a built checkout of another version; prints what has changed since
  --scan-only         stop after the scan
  --resume            keep the results that the same build has got already
  --update            write bench/ecosystem/counts.md; needs the whole list
  --list <file>       another list of services
  --build <folder>    the built checkout to try (default: this one)
  --results <folder>  where results are kept (default: .results in the folder of checkouts)
  --limit <seconds>   time limit of one command (default: 600)
  --jobs <n>          services to try at once (default: one for each core, up to four)`;

const FLAGS = {
  help: { type: 'boolean' },
  quick: { type: 'boolean' },
  only: { type: 'string', multiple: true },
  against: { type: 'string' },
  'scan-only': { type: 'boolean', default: false },
  resume: { type: 'boolean' },
  update: { type: 'boolean' },
  list: { type: 'string' },
  build: { type: 'string', default: path.join(import.meta.dirname, '../..') },
  results: { type: 'string' },
  limit: { type: 'string', default: '600' },
  jobs: { type: 'string', default: String(Math.min(4, availableParallelism())) },
};

/** @typedef {{ repository: string, platform: string, commit?: string, database?: string, quick?: boolean, checkout: string }} Service */

function fail(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function attempt(work, context = '') {
  try {
    return work();
  } catch (error) {
    return fail(`${context}${error.message}`);
  }
}

/** Returns the options, with the chosen services. Ends the process if they cannot be right. */
export function readOptions() {
  const { values, positionals } = attempt(() => parseArgs({ options: FLAGS, allowPositionals: true }));
  if (values.help) {
    console.log(USAGE);
    process.exit();
  }
  const [folder] = positionals;
  if (positionals.length !== 1) fail('Name one folder of checkouts.');
  if (!existsSync(folder)) fail(`There is no folder '${folder}'.`);
  for (const name of ['limit', 'jobs'])
    if (!/^[1-9]\d{0,5}$/.test(values[name])) fail(`--${name} needs a whole number above 0, not '${values[name]}'.`);
  for (const build of [values.build, values.against ?? values.build])
    if (!existsSync(path.join(build, 'dist')) || !existsSync(path.join(build, 'bin/outboxify.js')))
      fail(`'${build}' is not a built checkout of outboxify. Run 'npm ci' there.`);
  const part = ['quick', 'only', 'scan-only', 'list'].find((name) => values[name]);
  if (values.update && part !== undefined) fail(`--update needs the whole check, so leave out --${part}.`);
  const listed = readList(values.list ?? path.join(import.meta.dirname, 'services.json'));
  const isNamed = ({ repository }, text) => repository.toLowerCase().includes(text.toLowerCase().replace('__', '/'));
  const unknown = values.only?.find((text) => !listed.some((service) => isNamed(service, text)));
  if (unknown !== undefined) fail(`No service of the list has '${unknown}' in its name.`);
  const services = listed
    .filter(
      (service) => (!values.quick || service.quick) && (values.only?.some((text) => isNamed(service, text)) ?? true),
    )
    .map((service) => ({ ...service, checkout: path.resolve(folder, service.repository.replace('/', '__')) }));
  if (services.length === 0) fail('These flags select no service.');
  const results = values.results ?? path.join(folder, '.results');
  attempt(() => mkdirSync(results, { recursive: true }), 'Name another folder with --results: ');
  return {
    ...values,
    services,
    results,
    limit: Number(values.limit),
    jobs: Number(values.jobs),
  };
}

function readList(file) {
  const list = attempt(() => JSON.parse(readFileSync(file, 'utf8').replace(/^\uFEFF/, '')), `Cannot read '${file}': `);
  const isService = (each) =>
    typeof each?.platform === 'string' && /^\w[\w.-]*(?:\/[\w.-]+)?$/.test(each.repository ?? '');
  if (!Array.isArray(list) || !list.every(isService))
    fail(`'${file}' has to be a list of { "repository": "owner/name", "platform": "Node", "commit": "…" }.`);
  return list;
}

/** Says why a checkout cannot be used, or returns null. @type {(service: Service) => string | null} */
export function describeMissing({ repository, commit, checkout }) {
  const wanted = `${repository}${commit === undefined ? '' : ` at ${commit}`}`;
  if (!existsSync(checkout)) return `${wanted}: there is no '${checkout}'.`;
  // An unpacked archive does not tell its commit.
  if (commit === undefined || !existsSync(path.join(checkout, '.git'))) return null;
  const head = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: checkout, encoding: 'utf8' }).stdout?.trim() ?? '';
  return head.startsWith(commit) ? null : `${wanted}: '${checkout}' is at '${head}'.`;
}
