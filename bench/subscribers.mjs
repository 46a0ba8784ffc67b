// Counts how many labelled subscribers of real repositories the scan finds, and how many get an inbox with no question.
//   npm run build && node bench/subscribers.mjs [--sample 40] [--patches <folder>] <labels.json> <checkouts>
// The labels are { "<owner>/<name>": { "commit": "…", "subscribers": ["<file>:<line>"] } }, and each repository is
// checked out in <checkouts>/<owner>+<name>. The commands run on a copy, and none of its code runs.
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { keepingAnalyses } from '../dist/src/analysis/recent.js';
import { runCommandLine } from '../dist/src/cli/main.js';
import { serviceOf } from '../dist/src/workspace/services.js';
import { open, setUp } from './set-up.mjs';

/** A label is the line of the function, or of a subscribing call or short decorator just above it. */
const LINE_TOLERANCE = 3;

const options = { sample: { type: 'string', default: '40' }, patches: { type: 'string' } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [labelFile, checkouts] = positionals;
if (positionals.length !== 2 || !/^[1-9]\d*$/.test(values.sample))
  fail('Usage: node bench/subscribers.mjs [--sample 40] [--patches <folder>] <labels.json> <checkouts>');
if (!existsSync(labelFile)) fail(`There is no file '${labelFile}'.`);
const labels = JSON.parse(readFileSync(labelFile, 'utf8'));
const folderOf = (repository) => path.join(checkouts, repository.replace('/', '+'));
for (const [repository, { commit }] of Object.entries(labels))
  if (!existsSync(folderOf(repository))) fail(`Check out ${repository} at ${commit} in '${folderOf(repository)}'.`);

const drawn = draw();
const results = [];
for (const repository of Object.keys(labels)) {
  const copy = mkdtempSync(path.join(tmpdir(), 'outboxify-inbox-'));
  try {
    cpSync(folderOf(repository), copy, { recursive: true, verbatimSymlinks: true });
    await keepingAnalyses(() => measure(copy, repository));
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
console.log(JSON.stringify({ subscribers: results.length, outcomes: tally('outcome'), addedLines: tally('added') }));

function fail(message) {
  console.error(message);
  process.exit(2);
}

function tally(field) {
  const counts = {};
  for (const { [field]: value } of results) if (value !== undefined) counts[value] = (counts[value] ?? 0) + 1;
  return counts;
}

/** Takes one subscriber of each repository in turn, in the order of their hashes. */
function draw() {
  const hash = (place) => createHash('sha256').update(place).digest('hex');
  return Object.entries(labels)
    .flatMap(([repository, { subscribers }]) =>
      subscribers
        .toSorted((a, b) => hash(a).localeCompare(hash(b)))
        .map((place, turn) => ({ repository, place, turn })),
    )
    .sort((a, b) => a.turn - b.turn)
    .slice(0, Number(values.sample));
}

/** Runs a command in this process, which saves loading the compiler each time. Returns its output. */
async function run(folder, ...args) {
  const { write } = process.stdout;
  const chunks = [];
  process.stdout.write = (chunk) => chunks.push(chunk) > 0;
  try {
    await runCommandLine([process.execPath, 'outboxify', ...args, '--cwd', folder, '--format', 'json']);
    return chunks.join('');
  } finally {
    process.stdout.write = write;
  }
}

async function measure(copy, repository) {
  await run(copy, 'init');
  const { workspace, config, analysis } = open(copy);
  const before = analysis.result.subscribers;
  for (const service of new Set(before.map(({ file }) => serviceOf(config.services, file)))) {
    const { wasAsked, refusal } = setUp(workspace, service, 'inbox');
    if (wasAsked || refusal !== '') console.log(`set-up\t${repository}\t${refusal || 'needs --database'}`);
  }
  // The set-up moves lines, so a subscriber is found again by its position in its file.
  const after = JSON.parse(await run(copy, 'scan')).subscribers;
  for (const { place } of drawn.filter((each) => each.repository === repository)) {
    const [file, line] = place.split(':');
    const inFile = (all) => all.filter((each) => each.file === file);
    const index = inFile(before).findIndex((each) => Math.abs(each.line - Number(line)) <= LINE_TOLERANCE);
    const result = await attempt(copy, inFile(after)[index]);
    results.push(result);
    console.log(`${result.outcome}\t${repository} ${place}\t${result.detail ?? ''}`);
    if (values.patches === undefined || result.patch === undefined) continue;
    mkdirSync(values.patches, { recursive: true });
    writeFileSync(path.join(values.patches, `${repository} ${place}.patch`.replace(/[^\w.-]+/g, '_')), result.patch);
  }
}

async function attempt(copy, subscriber) {
  if (subscriber === undefined) return { outcome: 'not-found' };
  if (subscriber.unread !== undefined) return { outcome: 'unread', detail: subscriber.unread };
  const output = await run(copy, 'inbox', `${subscriber.file}:${subscriber.line}`);
  const { patch, questions = [], reasons = [], notes = [] } = JSON.parse(output || '{}');
  if (questions.length > 0) return { outcome: 'asks', detail: questions.map(({ id }) => id).join(' ') };
  if (reasons.length > 0 || !patch) return { outcome: 'refused', detail: reasons[0]?.message ?? output };
  const code = patch
    .split(/^(?=diff --git )/m)
    .filter((each) => !each.split('\n')[0].includes('.outboxify/'))
    .join('');
  const count = (pattern) => code.match(pattern)?.length ?? 0;
  const added = count(/^\+(?!\+\+)/gm) - count(/^-(?!--)/gm);
  const claim = notes.some((note) => note.includes("not the call of 'joinPool'")) ? 'claim-with-pool-warning' : 'claim';
  return { outcome: code.includes('skipDuplicates(') ? claim : 'transaction', added, detail: `+${added}`, patch: code };
}
