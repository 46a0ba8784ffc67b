import { busLabel, type Finding } from '../core/finding.js';
import { jobOf, queueOf } from '../core/jobs.js';
import { listNotRead, notReadSentence } from '../core/not-read.js';
import type { ScanResult } from '../core/report.js';
import { byStake } from '../core/stake.js';
import { titleOf } from '../core/subject.js';
import { findingSentence } from './annotation.js';
import { byFile, count, countFigures, figuresSentence, statsSentence } from './figures.js';
import { outboxSentence } from './outboxes.js';
import { remarksOf } from './remarks.js';
import { describeSafe } from './rules.js';
import { groupByCause } from './unresolved.js';
import { ONE_OFF_TITLE, splitOneOffs } from '../core/one-off.js';

/** A report for a wiki, an issue or a pull request. */
export function renderMarkdown(result: ScanResult): string {
  const parts = ['# Dual writes', `${figuresSentence(countFigures(result))} ${statsSentence(result)}`];
  parts.push(...remarksOf(result).map(escapeText));
  const [served, oneOffs] = splitOneOffs(byStake(result.findings));
  for (const [file, findings] of byFile(served)) parts.push(`## ${code(file)}`, ...findings.map(findingText));
  if (oneOffs.length > 0) parts.push(`## ${ONE_OFF_TITLE}`, ...oneOffs.map(findingText));
  if (result.safe.length > 0) {
    const rows = result.safe.map(({ file, line, bus, library = bus, reason, heuristic }) => [
      code(`${file}:${line}`),
      code(library),
      `${code(reason)} ${describeSafe({ reason, heuristic })}`,
    ]);
    parts.push('## Safe publishes', table(['where', 'bus', 'reason'], rows));
  }
  if (result.subscribers.length > 0) {
    const rows = result.subscribers.map(({ file, line, name, destination, inbox, inboxJobs, unread, writes }) => [
      code(name),
      code(destination ?? '?'),
      code(`${file}:${line}`),
      inboxJobs === undefined ? yesNo(inbox) : `for ${inboxJobs.map((job) => code(job)).join(', ')}`,
      unread === undefined ? yesNo(writes) : 'unknown',
    ]);
    parts.push('## Subscribers', table(['subscriber', 'event', 'where', 'inbox', 'writes'], rows));
  }
  if ((result.outboxes ?? []).length > 0)
    parts.push(
      '## Existing outboxes and inboxes',
      (result.outboxes ?? []).map((outbox) => `- ${escapeText(outboxSentence(outbox))}`).join('\n'),
    );
  if (result.unresolved.length > 0) {
    const rows = groupByCause(result.unresolved).map(({ cause, size, examples, hint }) => [
      String(size),
      cell(cause),
      examples.map(({ file, line, text }) => `${code(text)} in ${code(`${file}:${line}`)}`).join(', '),
      cell(hint),
    ]);
    parts.push(
      '## Unresolved calls',
      table(['calls', 'cause', 'for example', 'how to resolve the first'], rows),
      '`--format json` lists each of them.',
    );
  }
  if (result.skipped.length > 0) {
    parts.push(
      `## ${count(result.skipped.length, 'file')} skipped`,
      table(
        ['file', 'why'],
        result.skipped.map(({ file, message }) => [code(file), cell(message)]),
      ),
    );
  }
  const notRead = notReadSentence(listNotRead(result));
  if (notRead !== null) parts.push(escapeText(notRead));
  return `${parts.join('\n\n')}\n`;
}

function findingText(finding: Finding): string {
  const { handler, kind, publish, witness, id, confidence } = finding;
  const message = queueOf(publish) ?? jobOf(publish);
  const steps = witness.map(
    ({ step, file, line, text }) => `${step}. ${escapeText(text)} (${code(`${file}:${line}`)})`,
  );
  return [
    `### ${code(titleOf(handler))}`,
    `${code(kind)}, ${code(busLabel(publish))}, ${message === undefined ? 'destination unknown' : code(message)}, ${confidence} confidence, id ${code(id)}`,
    escapeText(findingSentence(finding)),
    steps.join('\n'),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
}

/** Inline code that its text can't get out of, in a table cell or not. */
function code(text: string): string {
  const line = oneLine(text).replaceAll('|', '\\|') || '(empty)';
  const fence = '`'.repeat(Math.max(0, ...(line.match(/`+/g) ?? []).map((run) => run.length)) + 1);
  const pad = line.startsWith('`') || line.endsWith('`') ? ' ' : '';
  return `${fence}${pad}${line}${pad}${fence}`;
}

function cell(text: string): string {
  return escapeText(text).replaceAll('|', '\\|');
}

/** Text that no Markdown or HTML is read from, wherever on a line it stands. */
function escapeText(text: string): string {
  return oneLine(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/[\\`*_[\]#~]/g, (character) => `\\${character}`)
    .replace(/^(\s*)(?=[-+=:])/, '$1\\')
    .replace(/^(\s*\d+)(?=[.)])/, '$1\\');
}

function oneLine(text: string): string {
  return text.replace(/[\r\n\u0000-\u001f\u2028\u2029]+/g, ' ');
}

function yesNo(value: boolean): string {
  return value ? 'yes' : 'no';
}
