// Counts how many subscribers of real repositories get an inbox. See "Coverage" in docs/inboxes.md.
//   npm run build && node bench/inbox.mjs [--sample 3] [--patches <folder>] <checkout>...
// Of each checkout it draws up to `--sample` broker subscribers that write, always the same ones. Nothing in a checkout changes.
// A subscriber counts if the rewrite passes its verification, on top of the code that `migration` would write.
// Questions get their first choice.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { analyse } from '../dist/src/analysis/analyse.js';
import { withGeneratedCode } from '../dist/src/cli/explain/preview.js';
import { prepareInbox } from '../dist/src/rewrite/execute.js';
import { completeConfig, readConfig } from '../dist/src/workspace/config.js';
import { openWorkspace } from '../dist/src/workspace/disk.js';
import { toPatch } from '../dist/src/workspace/patch.js';
import { resolveServices } from '../dist/src/workspace/services.js';

const options = { sample: { type: 'string', default: '3' }, patches: { type: 'string' } };
const { values, positionals: checkouts } = parseArgs({ options, allowPositionals: true });
const missing = checkouts.find((folder) => !existsSync(folder));
if (checkouts.length === 0 || missing !== undefined || !/^[1-9]\d*$/.test(values.sample)) {
  console.error(`${missing === undefined ? '' : `There is no folder '${missing}'. `}Usage: node bench/inbox.mjs [--sample 3] [--patches <folder>] <checkout>...`);
  process.exit(2);
}

const outcomes = [];
for (const folder of checkouts) {
  const draft = readConfig(folder);
  const disk = openWorkspace(folder, draft);
  const base = completeConfig(draft, disk);
  const config = { ...base, services: resolveServices(disk, base) };
  const workspace = await withGeneratedCode(disk, config);
  const input = { workspace, config, analysis: analyse(workspace, config) };
  for (const subscriber of draw(input.analysis.result.subscribers)) {
    const { outcome, detail, changes } = await attempt(input, subscriber, {});
    const name = `${path.basename(folder)} ${subscriber.file}:${subscriber.line}`;
    console.log(`${outcome}\t${name} (${subscriber.bus})\t${detail}`);
    outcomes.push(outcome);
    if (values.patches === undefined || changes.length === 0) continue;
    mkdirSync(values.patches, { recursive: true });
    writeFileSync(path.join(values.patches, `${name.replace(/[^\w.-]+/g, '_')}.patch`), toPatch(changes));
  }
}
const counts = {};
for (const outcome of outcomes) counts[outcome] = (counts[outcome] ?? 0) + 1;
const { automatic = 0, asks = 0 } = counts;
const share = (count) => (count / Math.max(outcomes.length, 1)).toFixed(2);
console.log(JSON.stringify({ subscribers: outcomes.length, automatic: share(automatic), withAnswers: share(automatic + asks), counts }));

function draw(subscribers) {
  const hash = ({ file, line }) => createHash('sha256').update(`${file} ${line}`).digest('hex');
  const distinct = new Map(subscribers.filter(({ writes, inbox }) => writes && !inbox).map((each) => [hash(each), each]));
  return [...distinct].sort(([a], [b]) => a.localeCompare(b)).slice(0, Number(values.sample)).map(([, each]) => each);
}

async function attempt(input, subscriber, answers) {
  const { changes, reasons, questions = [] } = await prepareInbox(input, subscriber, { answers });
  const kinds = Object.keys(answers).map((id) => id.split(':')[0]);
  if (changes.length > 0) return { outcome: kinds.length === 0 ? 'automatic' : 'asks', detail: kinds.join(' '), changes };
  const reason = reasons.find(({ code }) => code !== 'unanswered');
  if (reason !== undefined) return { outcome: reason.code, detail: reason.message, changes };
  return attempt(input, subscriber, { ...answers, ...Object.fromEntries(questions.map(({ id, choices }) => [id, choices[0].value])) });
}
