// Counts how many subscribers of real repositories get an inbox.
//   npm run build && node bench/subscribers.mjs [--sample 3] [--patches <folder>] <checkout>...
// Of each checkout it draws up to `--sample` broker subscribers that write, always the same ones. It works on a copy.
// A subscriber counts if its inbox passes the verification, after `migration outbox` and `migration inbox` with their join.
// Questions get their first choice.
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { withHandlerPackages } from '../dist/src/rewrite/engine/handler-packages.js';
import { prepareInbox } from '../dist/src/rewrite/execute.js';
import { toPatch } from '../dist/src/workspace/patch.js';
import { serviceOf } from '../dist/src/workspace/services.js';
import { open, setUp } from './set-up.mjs';

const options = { sample: { type: 'string', default: '3' }, patches: { type: 'string' } };
const { values, positionals: checkouts } = parseArgs({ options, allowPositionals: true });
const missing = checkouts.find((folder) => !existsSync(folder));
if (checkouts.length === 0 || missing !== undefined || !/^[1-9]\d*$/.test(values.sample)) {
  console.error(`${missing === undefined ? '' : `There is no folder '${missing}'. `}Usage: node bench/subscribers.mjs [--sample 3] [--patches <folder>] <checkout>...`);
  process.exit(2);
}

const outcomes = [];
for (const folder of checkouts) {
  const copy = mkdtempSync(path.join(tmpdir(), 'outboxify-inbox-'));
  try {
    cpSync(folder, copy, { recursive: true, verbatimSymlinks: true });
    await measure(copy, path.basename(path.resolve(folder)));
  } catch (error) {
    console.log(`crash\t${folder}\t${error.stack}`);
    outcomes.push('crash');
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
const counts = {};
for (const outcome of outcomes) counts[outcome] = (counts[outcome] ?? 0) + 1;
const { automatic = 0, asks = 0 } = counts;
const share = (count) => (count / Math.max(outcomes.length, 1)).toFixed(2);
console.log(JSON.stringify({ subscribers: outcomes.length, automatic: share(automatic), withAnswers: share(automatic + asks), counts }));

async function measure(copy, repository) {
  const drawn = drawAndSetUp(copy);
  const input = drawn.length === 0 ? null : open(copy);
  for (const { file, line, bus, index, wasAsked } of drawn) {
    const subscriber = input.analysis.result.subscribers.filter((each) => each.file === file)[index];
    const { outcome, detail, changes } = await attempt(input, subscriber, {});
    const name = `${repository} ${file}:${line}`;
    outcomes.push(outcome === 'automatic' && wasAsked ? 'asks' : outcome);
    console.log(`${outcomes.at(-1)}\t${name} (${bus})\t${detail}`);
    if (values.patches === undefined || changes.length === 0) continue;
    mkdirSync(values.patches, { recursive: true });
    writeFileSync(path.join(values.patches, `${name.replace(/[^\w.-]+/g, '_')}.patch`), toPatch(changes));
  }
}

/** The join moves lines, so each subscriber comes with its index in its file. */
function drawAndSetUp(copy) {
  const { workspace, config, analysis } = open(copy);
  const { subscribers } = analysis.result;
  const services = withHandlerPackages(workspace, config.services, analysis);
  const asked = new Map();
  return draw(subscribers).map((subscriber) => {
    const service = serviceOf(services, subscriber.file);
    if (!asked.has(service)) asked.set(service, ['outbox', 'inbox'].map((role) => setUp(workspace, service, role).wasAsked).includes(true));
    const index = subscribers.filter(({ file }) => file === subscriber.file).indexOf(subscriber);
    return { ...subscriber, index, wasAsked: asked.get(service) };
  });
}

function draw(subscribers) {
  const hash = ({ file, line }) => createHash('sha256').update(`${file} ${line}`).digest('hex');
  const distinct = new Map(subscribers.filter(({ writes, inbox }) => writes && !inbox).map((each) => [hash(each), each]));
  return [...distinct].sort(([a], [b]) => a.localeCompare(b)).slice(0, Number(values.sample)).map(([, each]) => each);
}

async function attempt(input, subscriber, answers) {
  if (subscriber === undefined) return { outcome: 'lost-by-set-up', detail: '', changes: [] };
  const { changes, reasons, questions = [] } = await prepareInbox(input, subscriber, { answers });
  const kinds = Object.keys(answers).map((id) => id.split(':')[0]);
  if (changes.length > 0) return { outcome: kinds.length === 0 ? 'automatic' : 'asks', detail: kinds.join(' '), changes };
  const reason = reasons.find(({ code }) => code !== 'unanswered');
  if (reason !== undefined) return { outcome: reason.code, detail: reason.message, changes };
  if (questions.every(({ id }) => id in answers)) return { outcome: 'unanswerable', detail: questions[0]?.id ?? '', changes };
  return attempt(input, subscriber, { ...answers, ...Object.fromEntries(questions.map(({ id, choices }) => [id, choices[0].value])) });
}
