import { busLabel, type Entry, type Finding, type SafePublish, type Subscriber } from '../../core/finding.js';
import { shellWord } from '../../core/invocation.js';
import { formatCause } from '../../core/causes.js';
import { canLoseEvent, CRASH_LEAVES } from '../../core/protection.js';
import { labelMessage } from '../../core/jobs.js';
import { titleOf } from '../../core/subject.js';
import type { Warning } from '../../core/warning.js';
import { observedLines, proofSentence } from '../../plan/proof-text.js';
import type { ProofState } from '../../plan/proofs.js';
import { findingSentence } from '../../report/annotation.js';
import { describeSafe, findingRules, stageTexts } from '../../report/rules.js';
import { cut, pad, printable, type TextStyle } from '../../report/text.js';
import { decisionLines } from '../rewrite/question-lines.js';
import { isUnprotected, type Preview } from './preview.js';
import type { ExplainedRule } from './rules.js';
import { questionDetails } from './question-details.js';

const entryTexts: Readonly<Record<Entry, string>> = {
  http: 'called by HTTP requests',
  command: 'called by a command bus',
  subscriber: 'called with messages of a bus',
  cron: 'called on a schedule',
  unknown: 'called by code of the project',
};

export interface FindingTextOptions {
  readonly style: TextStyle;
  readonly rewrite: Preview;
  /** How its handler is named on the command line. */
  readonly subject: string;
  readonly proof?: ProofState | undefined;
  /** Who sends its stored event if the legacy publish fails. */
  readonly delivery?: readonly string[];
}

/** Everything about one finding: the path that proves it, why it hurts, what the rewrite would do or why it can't. */
export function findingText(
  finding: Finding,
  { style, rewrite, subject, proof, delivery = [] }: FindingTextOptions,
): string {
  const { kind, handler, publish, id, confidence, stage } = finding;
  const rule = findingRules[kind];
  const color = (finding.warning ?? finding.ignored) === undefined ? style.red : style.yellow;
  const head = [
    `${style.bold(printable(titleOf(handler)))}  ${stage === 'legacy' ? color(kind) : style.green(stage)} · ${printable(busLabel(publish))} · ${printable(labelMessage(publish))} · ${id}`,
    style.dim(`${printable(handler.file)}:${handler.line}, ${entryTexts[handler.entry]}, ${confidence} confidence`),
    '',
    printable(findingSentence(finding)),
  ];
  return [
    head.join('\n'),
    section('The path', witnessLines(finding, style), style),
    ...(finding.warning === undefined ? [] : [section('As a warning', adviseOnWarning(finding.warning), style)]),
    ...(stage === 'legacy' ? [section('Why it hurts', [rule.problem, rule.pain], style)] : []),
    section('Where it stands', [stageTexts[stage], ...delivery], style),
    ...(proof === undefined
      ? []
      : [section('Proof', [proofSentence(proof, printable), ...observedLines(proof).map(printable)], style)]),
    ...protectionSections(finding, rewrite, style),
    rewriteSection(finding, { rewrite, subject, style }),
    ...(isUnprotected(finding, rewrite)
      ? [section('By hand', [`'outboxify explain ${shellWord(subject)} --format markdown' prints the task.`], style)]
      : []),
  ].join('\n\n');
}

function adviseOnWarning({ heuristic }: Warning): readonly string[] {
  return [
    "It does not fail 'scan' or 'check'. If the message must not be lost, rewrite the handler like any other.",
    ...(heuristic === undefined
      ? []
      : [
          `The evidence relies on a name. If that is wrong here, add "${heuristic}" to "disabledHeuristics" in outboxify.json.`,
        ]),
  ];
}

export function ruleText(
  { id, group, text, pain, cure, question, details = [] }: ExplainedRule,
  style: TextStyle,
): string {
  const parts = [`${style.bold(id)}  ${style.dim(group)}`, text, ...details];
  if (pain !== null) parts.push(section('Why it hurts', [pain], style));
  if (cure !== null) parts.push(section('What to do', [cure], style));
  if (question !== undefined) {
    if (group !== 'question of a rewrite')
      parts.push(section('As a question', [question.about, ...(questionDetails[id] ?? [])], style));
    parts.push(section('Example', question.example, style), section('Choices', [question.choices.join(', ')], style));
  }
  return parts.join('\n\n');
}

/** Why a publish is no finding. */
export function safeText(
  { file, line, bus, library = bus, destination, reason, heuristic, handler }: SafePublish,
  style: TextStyle,
): string {
  return [
    `${style.bold(printable(handler?.name ?? file))}  ${style.green('safe')} · ${printable(library)} · ${printable(destination ?? 'destination unknown')}`,
    style.dim(`${printable(file)}:${line}`),
    `${reason}: ${describeSafe({ reason, heuristic })}`,
    ...(heuristic === undefined
      ? []
      : [`If that is wrong here, add "${heuristic}" to "disabledHeuristics" in outboxify.json.`]),
  ].join('\n');
}

/** Whether a message that comes twice is processed twice. */
export function subscriberText(
  { file, line, name, bus, library = bus, destination, inbox, writes }: Subscriber & { readonly library?: string },
  subject: string,
  style: TextStyle,
): string {
  const title = printable(name);
  const withoutInbox = writes
    ? `Without an inbox, a message that comes twice is processed twice. 'outboxify inbox ${shellWord(subject)} --write' gives it one.`
    : `It writes nothing that the scan can see, but a message that comes twice repeats its other effects. 'outboxify inbox ${shellWord(subject)}' asks what to do about that.`;
  return [
    `${style.bold(title)}  subscriber · ${printable(library)} · ${printable(destination ?? 'destination unknown')}`,
    style.dim(`${printable(file)}:${line}`),
    inbox ? 'It has its inbox: a message that comes twice is processed once.' : withoutInbox,
  ].join('\n');
}

function witnessLines({ witness, stage, protection }: Finding, style: TextStyle): readonly string[] {
  const width = Math.max(0, ...witness.map(({ text }) => printable(text).length));
  return witness.map(({ step, role, text, file, line }) => {
    const number = String(step).padStart(2);
    const where = style.dim(`${printable(file)}:${line}`);
    const shown = pad(cut(printable(text), 76), Math.min(width, 76));
    if (role !== 'crash') return `${number}  ${shown}  ${where}`;
    return stage === 'legacy' || canLoseEvent(protection)
      ? style.red(`${number}  ✗ ${printable(text)}`)
      : style.green(`${number}  ✓ ${printable(text)}`);
  });
}

function protectionSections(finding: Finding, rewrite: Preview, style: TextStyle): readonly string[] {
  const protection = finding.protection ?? rewrite.protection;
  if (protection === undefined) return [];
  const lines = [
    ...(rewrite.form === undefined
      ? []
      : [rewrite.form === 'explicit' ? 'The rewrite writes the explicit form.' : 'The rewrite writes a scope.']),
    `${protection}: ${CRASH_LEAVES[protection]}.`,
    ...(rewrite.causes ?? []).map((cause) => printable(formatCause(cause))),
  ];
  return [section(finding.stage === 'legacy' ? 'After the rewrite' : 'Protection', lines, style)];
}

function rewriteSection({ stage }: Finding, { rewrite, subject, style }: FindingTextOptions): string {
  const next = stage === 'legacy' ? 'dual-publish' : 'outbox-only';
  const command = `outboxify rewrite ${shellWord(subject)} --to ${next}`;
  const reasons = rewrite.reasons.map(({ code, message }) => `${code}: ${printable(message)}`);
  const questions = decisionLines(rewrite.questions).map(printable);
  if (!rewrite.possible && reasons.length === 0) return section(`What '${command}' asks`, questions, style);
  if (!rewrite.possible) return section(`Why '${command}' can't do it`, reasons, style);
  const lines = [`'${command}' verifies and prints this patch, and writes it with --write.`, ...reasons];
  return [
    section('What the rewrite would do', lines, style),
    ...(rewrite.patch === '' ? [] : [rewrite.patch.trimEnd()]),
  ].join('\n\n');
}

function section(title: string, lines: readonly string[], style: TextStyle): string {
  return [style.bold(title), ...lines.map((line) => `  ${line}`)].join('\n');
}
