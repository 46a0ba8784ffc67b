// Counts how many broker findings of real repositories get a patch. See docs/measurements.md.
//   npm run build && node bench/coverage.mjs [--sample 8 | --labelled] [--answers bench/gap-answers.json] [--patches <folder>] <checkout>...
// Of each checkout it draws up to `--sample` broker findings, always the same ones, and runs the commands on a copy:
// `migration outbox --write`, and then the rewrite to dual-publish with its verification.
// With `--labelled` it takes the findings of the dual writes in bench/scan/labels.csv, and counts those. Name each checkout owner__name.
// With `--previews` it only prints what `scan` offers for each, with the reasons and questions, for labelling.
// Questions get their recommended choice, or else their first. Each risk counts as one question.
// With `--answers`, a handler that the file lists is also rewritten with its answer to `gap`, for `protectedWithAnswers`.
// If set-up asks for the database, it gets the one that the checkout's settings name, and the service's patches count as 'asks'.
// A finding counts as rewritten if its handler gets a patch, and as protected if its own message then has no gap.
// 'broken-promise' means that `scan` offered a rewrite which the commands then refused.
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { createPreview } from '../dist/src/cli/explain/preview.js';
import { isForOutbox } from '../dist/src/core/finding.js';
import { withHandlerPackages } from '../dist/src/rewrite/engine/handler-packages.js';
import { prepareRewrite } from '../dist/src/rewrite/execute.js';
import { findingsOfHandler } from '../dist/src/rewrite/planner.js';
import { toPatch } from '../dist/src/workspace/patch.js';
import { serviceOf } from '../dist/src/workspace/services.js';
import { DUAL_WRITES, matches, parseLabels } from './scan/score.mjs';
import { open, setUp } from './set-up.mjs';

const options = { sample: { type: 'string', default: '8' }, labelled: { type: 'boolean' }, answers: { type: 'string' }, patches: { type: 'string' }, previews: { type: 'boolean' } };
const { values, positionals: checkouts } = parseArgs({ options, allowPositionals: true });
const missing = checkouts.find((folder) => !existsSync(folder));
if (checkouts.length === 0 || missing !== undefined || !/^[1-9]\d*$/.test(values.sample)) {
  const usage = 'Usage: node bench/coverage.mjs [--sample 8] [--answers <file>] [--patches <folder>] <checkout>...';
  console.error(`${missing === undefined ? '' : `There is no folder '${missing}'. `}${usage}`);
  process.exit(2);
}

const labels = values.answers === undefined ? [] : JSON.parse(readFileSync(values.answers, 'utf8')).gaps;
const isProtected = (protection) => protection !== undefined && protection !== 'gap';
const repositories = [];
for (const folder of checkouts) {
  const copy = mkdtempSync(path.join(tmpdir(), 'outboxify-coverage-'));
  try {
    cpSync(folder, copy, { recursive: true, verbatimSymlinks: true });
    const attempts = await measure(copy, path.basename(path.resolve(folder)));
    if (attempts.length > 0) repositories.push(attempts);
    else if (!values.previews) console.log(`no-findings\t${folder}`);
  } catch (error) {
    // A repository in which the tool crashes counts as one without a patch.
    console.log(`crash\t${folder}\t${error.stack}`);
    repositories.push([{ outcome: 'refused', codes: ['crash'] }]);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
if (values.previews) process.exit();
const refusals = {};
for (const attempts of repositories)
  for (const code of new Set(attempts.flatMap(({ codes }) => codes))) refusals[code] = (refusals[code] ?? 0) + 1;
const counts = repositories
  .flatMap((attempts) => [...new Set(attempts.map(({ asked = [] }) => asked))])
  .map((asked) => asked.length)
  .filter((count) => count > 0)
  .sort((a, b) => a - b);
console.log(
  JSON.stringify({
    repositories: repositories.length,
    findings: repositories.flat().length,
    automatic: meanShare(['automatic']),
    rewritten: meanShare(['automatic', 'asks']),
    protected: meanOf(({ protection }) => isProtected(protection)),
    ...(values.answers && { protectedWithAnswers: meanOf(({ answered }) => isProtected(answered)) }),
    questionsPerHandler: {
      handlers: counts.length,
      mean: (counts.reduce((sum, count) => sum + count, 0) / Math.max(counts.length, 1)).toFixed(2),
      p90: counts[Math.ceil(counts.length * 0.9) - 1] ?? 0,
    },
    protection: Object.fromEntries(['all-writes', 'last-write', 'gap'].map((name) => [name, shareOfPatches(name)])),
    repositoriesByRefusal: Object.fromEntries(Object.entries(refusals).sort(([, a], [, b]) => b - a)),
  }),
);

function meanShare(outcomes) {
  return meanOf(({ outcome }) => outcomes.includes(outcome));
}

function meanOf(test) {
  const shares = repositories.map((all) => all.filter(test).length / all.length);
  return (shares.reduce((sum, share) => sum + share, 0) / Math.max(shares.length, 1)).toFixed(2);
}

function shareOfPatches(protection) {
  const patches = repositories.flat().filter((each) => each.protection !== undefined);
  return (patches.filter((each) => each.protection === protection).length / Math.max(patches.length, 1)).toFixed(2);
}

async function measure(copy, repository) {
  const dualWrites = values.labelled ? readDualWrites(repository) : null;
  // `init` would only write down these services, at the price of one more analysis.
  const { drawn, promised, workspace, services } = await scan(copy, dualWrites);
  if (drawn.length === 0 || values.previews) return [];
  const needed = new Set(drawn.map(({ handler }) => serviceOf(services, handler.file)));
  const setUps = new Map([...needed].map((service) => [service, setUp(workspace, service, 'outbox')]));
  const input = open(copy);
  const attempts = [];
  const [byHandler, withAnswer] = [new Map(), new Map()];
  for (const { id, handler, publish } of drawn) {
    const key = `${handler.file}:${handler.line}`;
    const finding = input.analysis.result.findings.find((each) => each.id === id);
    if (!byHandler.has(key)) byHandler.set(key, await attempt(input, finding, {}));
    const result = { ...byHandler.get(key) };
    result.protection = result.protections?.[id] ?? result.protection;
    const { answer = 'as-is' } = labels.find((each) => `/${each.repository}`.endsWith(`/${repository.replace('__', '/')}`) && each.handler === key) ?? {};
    if (answer !== 'as-is' && !withAnswer.has(key)) withAnswer.set(key, await attempt(input, finding, { gap: answer }));
    const answered = withAnswer.get(key) ?? result;
    result.answered = answered.protections?.[id] ?? answered.protection;
    const { wasAsked, refusal } = setUps.get(serviceOf(services, handler.file));
    if (result.outcome === 'automatic' && wasAsked) Object.assign(result, { outcome: 'asks', detail: 'init' });
    if (result.outcome === 'refused' && refusal !== '') result.detail += `\tmigration: ${refusal}`;
    if (result.outcome === 'refused' && promised.has(id))
      Object.assign(result, { outcome: 'broken-promise', codes: ['broken-promise', ...result.codes] });
    console.log(`${result.outcome}\t${repository} ${key} (${publish.bus})\t${result.protection ?? '-'}${answer === 'as-is' ? '' : `, with ${answer} ${result.answered ?? '-'}`}\t${result.detail}`);
    attempts.push(result);
    if (values.patches === undefined || result.changes.length === 0) continue;
    mkdirSync(values.patches, { recursive: true });
    const name = `${repository} ${key}`.replace(/[^\w.-]+/g, '_');
    writeFileSync(path.join(values.patches, `${name}.patch`), toPatch(result.changes));
    const questions = result.asked.map(
      ({ id, text, choices, lines = [], notOffered = [] }) =>
        [
          `${choices.length === 1 ? 'Risk' : 'Question'} ${id}: ${text}`,
          ...lines.map((each) => `  ${each.line} ${each.text}`),
          ...choices.map(({ value, text }) => `  ${value}: ${text}`),
          ...notOffered.map(({ value, reason }) => `  not ${value}: ${reason}`),
        ].join('\n'),
    );
    writeFileSync(path.join(values.patches, `${name}.txt`), `${[...questions, ...result.followUps.map(({ text }) => text)].join('\n')}\n`);
  }
  if (dualWrites !== null) {
    const groups = dualWrites.map((label) => attempts.filter((_, at) => matches(drawn[at], label)));
    const count = (test) => groups.filter((own) => own.length > 0 && own.every(test)).length;
    const counts = [count(() => true), count(({ changes }) => changes.length > 0), count(({ answered }) => isProtected(answered))];
    console.log(`labelled\t${repository}\t${dualWrites.length} dual writes; found, rewritten, protected: ${counts.join(', ')}`);
  }
  return attempts;
}

function readDualWrites(folder) {
  const all = parseLabels(readFileSync(path.join(import.meta.dirname, 'scan/labels.csv'), 'utf8'));
  return all.filter(({ repository, label }) => repository.replace('/', '__') === folder && DUAL_WRITES.includes(label));
}

/** Returns what `scan` says of the drawn findings. The analysis is not kept, because a second one follows. */
async function scan(copy, dualWrites) {
  const { workspace, config, analysis } = open(copy);
  const drawn = draw(analysis.result.findings, dualWrites);
  if (drawn.length === 0) return { drawn };
  const preview = await createPreview(analysis, { workspace, config });
  for (const finding of values.previews ? drawn : []) {
    const { handler, publish } = finding;
    const { protection, reasons, questions = [] } = preview(finding);
    const refusals = reasons.filter(({ code }) => code !== 'no-outbox').map(({ message }) => message);
    const place = `${handler.file}:${(publish.path[0] ?? publish).line}`;
    console.log([place, refusals.length > 0 ? 'refused' : protection, ...refusals, ...questions.map(({ text }) => text)].join('\t'));
  }
  const isOffer = ({ possible, reasons, questions = [] }) => possible || (reasons.length === 0 && questions.length > 0);
  const promised = new Set(drawn.filter((finding) => isOffer(preview(finding))).map(({ id }) => id));
  return { drawn, promised, workspace, services: withHandlerPackages(workspace, config.services, analysis) };
}

function draw(findings, dualWrites) {
  if (dualWrites !== null) return findings.filter((each) => isForOutbox(each) && dualWrites.some((label) => matches(each, label)));
  const hash = ({ id }) => createHash('sha256').update(id).digest('hex');
  return findings
    .filter((finding) => isForOutbox(finding) && finding.stage === 'legacy')
    .sort((a, b) => hash(a).localeCompare(hash(b)))
    .slice(0, Number(values.sample));
}

async function attempt(input, finding, answers, asked = []) {
  if (finding === undefined) return { outcome: 'refused', codes: ['lost-by-set-up'], detail: '', changes: [] };
  const findings = findingsOfHandler(input.analysis, finding);
  const {
    changes,
    reasons,
    followUps,
    protection,
    protections,
    questions = [],
  } = await prepareRewrite(input, findings, 'dual-publish', { answers });
  const kinds = Object.keys(answers).map((id) => id.split(':')[0]);
  if (changes.length > 0)
    return {
      outcome: kinds.length === 0 ? 'automatic' : 'asks',
      codes: [],
      detail: kinds.join(' '),
      protection,
      protections,
      changes,
      asked,
      followUps,
    };
  const firm = [
    ...new Map(reasons.filter(({ code }) => code !== 'unanswered').map((each) => [each.code, each])).values(),
  ];
  if (firm.length > 0 || questions.every(({ id }) => id in answers)) {
    const detail = firm.map(({ code, message }) => `${code}: ${message}`).join('\t');
    return { outcome: 'refused', codes: firm.map(({ code }) => code), detail, changes };
  }
  const chosen = questions.map(({ id, choices, recommended }) => [id, recommended?.value ?? choices[0].value]);
  return attempt(input, finding, { ...answers, ...Object.fromEntries(chosen) }, [...asked, ...questions]);
}
