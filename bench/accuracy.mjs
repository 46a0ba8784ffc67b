#!/usr/bin/env node
// Scans the repositories of bench/scan/labels.csv, and prints the table "Finding dual writes" of docs/measurements.md with each miss.
//   npm run build && node bench/accuracy.mjs <folder> [owner/name…]
// The folder has each repository at its labelled commit, as owner__name. No dependencies are installed, and none of their code runs.
//
// The labels are model-labelled, by reading and before any scan. They cover every publish to a broker outside tests.
// `line` is the call in the innermost function that reaches both the write and the publish, so a wrapper's callers have its labels.
//   call   publish    reaches a broker or a job queue
//          event      an in-process event that a listener passes on to a broker; the listener's publish has a label too
//   label  lost       the write commits before the publish
//          phantom    the publish comes before the commit
//          both       it lies between two writes, or its callers differ
//          negative   no write belongs to it, or it reaches no broker
//          ignore     the repository does not tell; it counts neither way
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { analyse, completeConfig, loadPhpParser, openWorkspace, readConfig } from '../dist/src/index.js';
import { parseLabels, score } from './scan/score.mjs';

const labels = parseLabels(readFileSync(path.join(import.meta.dirname, 'scan/labels.csv'), 'utf8'));
const commits = new Map(labels.map(({ repository, commit }) => [repository, commit]));
const [folder, ...chosen] = process.argv.slice(2);
if (folder === undefined || chosen.some((repository) => !commits.has(repository))) {
  console.error('Usage: node bench/accuracy.mjs <folder> [owner/name…], where the folder has these as owner__name:');
  for (const [repository, commit] of commits) console.error(`  ${repository} ${commit}`);
  process.exit(2);
}

/** Returns the findings of `outboxify scan`, without the time that its JSON takes to plan every rewrite. */
function scan(repository) {
  const root = path.resolve(folder, repository.replace('/', '__'));
  const draft = readConfig(root);
  const workspace = openWorkspace(root, draft);
  return analyse(workspace, completeConfig(draft, workspace)).result;
}

await loadPhpParser();
console.log('| Repository | Commit | Publishes found | Events found | False findings |\n|---|---|--:|--:|--:|');
for (const repository of chosen.length > 0 ? chosen : commits.keys()) {
  const own = labels.filter((label) => label.repository === repository);
  const { dualWrites, missed, findings, falseFindings } = score(own, scan(repository));
  const found = (call) => {
    const [all, lacking] = [dualWrites, missed].map((list) => list.filter((label) => label.call === call).length);
    return all === 0 ? '' : `${all - lacking} of ${all}`;
  };
  const cells = [found('publish'), found('event'), `${falseFindings.length} of ${findings.length}`];
  console.log(`| ${[repository, commits.get(repository).slice(0, 8), ...cells].join(' | ')} |`);
  for (const { file, line } of missed) console.error(`  missed ${file}:${line}`);
  for (const { handler, publish } of falseFindings)
    console.error(`  false  ${publish.file}:${publish.line} in ${handler.name}`);
}
