/** Renders the task of a handler as Markdown, whole enough for a ticket or a coding assistant. */
import { formatCause } from '../../core/causes.js';
import { escapeControlCharacters } from '../../core/control-characters.js';
import { busLabel, type Finding } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { CallSite, Place } from '../../core/place.js';
import { canLoseEvent, CRASH_LEAVES, weakestOf } from '../../core/protection.js';
import { code, text } from '../../plan/markdown.js';
import { codeLine } from '../../report/excerpt.js';
import { findAnnouncedWrite } from '../../rewrite/engine/hand-task.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import type { HandTask } from '../../rewrite/task.js';
import { toPatch } from '../../workspace/patch.js';
import type { Workspace } from '../../workspace/workspace.js';
import { NO_PATCH, NOT_AS_IT_STANDS } from '../rewrite/by-hand.js';
import type { Preview } from './preview.js';

export interface TaskInput {
  /** The code that the findings are about. */
  readonly workspace: Workspace;
  readonly findings: readonly [Finding, ...Finding[]];
  readonly previews: readonly Preview[];
  /** How the handler is named on the command line. */
  readonly subject: string;
  /** Null if the handler needs none. */
  readonly task: HandTask | null;
  /** The task is about the code as it is after the undo of its rewrite. */
  readonly followsUndo: boolean;
}

const MOST_MESSAGES = 8;

export function renderTask(input: TaskInput): string {
  const { findings, task, subject } = input;
  const [{ handler }] = findings;
  const title = [`# Protect ${code(handler.name)}`, describeState(input)];
  if (task === null) return title.join('\n\n');
  const between = task.between.map((each) => `${code(each.text)} (${at(each)})`);
  const sections = [
    ...title,
    '## The write and the publish',
    bullets([...new Set(findings.map((each) => describeMessage(input.workspace, each)))].slice(0, MOST_MESSAGES)),
    ...(between.length === 0 ? [] : ['Between them runs:', bullets(between)]),
  ];
  if (task.blockers.length > 0)
    return [
      ...sections,
      '## What has to change',
      NO_PATCH,
      bullets(task.blockers.map(({ message }) => text(message))),
    ].join('\n\n');
  const answers = (task.patch?.questions ?? []).map(({ id, answer }) => ` --answer ${shellWord(`${id}=${answer}`)}`);
  const isOnNode = !isPhp(handler.file);
  const change = [
    ...sections,
    ...listPreparation(input),
    ...renderChange(task, isOnNode),
    '## Rules for this handler',
    bullets(task.rules),
  ];
  if (task.endsFinding === true)
    return [
      ...change,
      '## Verify it',
      fence('sh', `${invocation} check\n${invocation} scan`),
      `You are done when ${code('check')} names no line of this handler, ${code('scan')} no longer lists it, and your tests pass.`,
    ].join('\n\n');
  return [
    ...change,
    '## Complete and verify it',
    `The first command checks the patch, names each line that is in the way, and adds what is missing.${isOnNode ? ' It compares the conditions of the publish with the last commit, so run it before you commit.' : ''}`,
    ...(task.patch?.questions ?? []).map(
      (each) => `Its answer ${code(each.answer)} is to this question, so check that it is true: ${text(each.text)}`,
    ),
    fence(
      'sh',
      [
        `${invocation} rewrite ${shellWord(subject)} --to dual-publish --write${answers.join('')}`,
        `${invocation} check`,
        `${invocation} prove ${shellWord(subject)} -- <your test command>`,
      ].join('\n'),
    ),
    `You are done when it states ${code('all-writes')} or ${code('last-write')} for these messages, its to-dos are done, ${code('check')} names no line of this handler, and your compiler and tests pass. Other dual writes fail ${code('check')} until ${code('--update-baseline')} accepts them.`,
  ].join('\n\n');
}

function describeState({ findings, previews, task, subject, followsUndo }: TaskInput): string {
  const [{ handler, stage }] = findings;
  const protection = weakestOf(previews.map((each, index) => findings[index]?.protection ?? each.protection));
  const rewrite = code(`${invocation} rewrite ${shellWord(subject)} --to dual-publish`);
  const name = `${code(handler.name)} (${at(handler)})`;
  if (task === null && protection !== undefined)
    return `${name} needs no change by hand. ${stage === 'legacy' ? `${rewrite} gives it` : 'It has'} the protection ${code(protection)}: ${CRASH_LEAVES[protection]}.`;
  const refusals = previews.flatMap(({ reasons }) => reasons).filter(({ code: id }) => id !== 'no-outbox');
  const causes = canLoseEvent(protection)
    ? previews.flatMap(({ causes: all = [] }) => all.map(formatCause))
    : refusals.map(({ message }) => message);
  const outlook =
    canLoseEvent(protection) && protection !== undefined
      ? `${stage === 'legacy' && !followsUndo ? 'A rewrite gives' : 'Its patch has'} only the protection ${code(protection)}`
      : 'No rewrite protects it';
  const reasons = [...new Set(causes)].slice(0, 4).map(text);
  return [
    `${name} writes to its database and publishes. A crash between the two can lose the message, or announce what never happened. The cure is to store the message in the transaction of the write, and to send it after the commit. ${outlook}${reasons.length === 0 ? '.' : ':'}`,
    ...(reasons.length === 0 ? [] : [bullets(reasons)]),
  ].join('\n\n');
}

function describeMessage(workspace: Workspace, finding: Finding): string {
  const { publish } = finding;
  const write = findAnnouncedWrite(finding);
  const cite = (call: Pick<CallSite, 'file' | 'line' | 'span'>): string =>
    `${code(codeLine(workspace.read(call.file) ?? '', call.span, 60))} (${at(call)})`;
  const name = publish.destination === null ? 'A message' : code(publish.job ?? publish.destination);
  return [
    `${name} on ${text(busLabel(publish))}`,
    ...(write === undefined ? [] : [`  - announces ${[...write.path, write].map(cite).join(' → ')}`]),
    `  - is published by ${[...publish.path, publish].map(cite).join(' → ')}`,
  ].join('\n');
}

function listPreparation({ previews, subject, followsUndo }: TaskInput): readonly string[] {
  const setUp = previews
    .flatMap(({ reasons }) => reasons)
    .find(({ code: id, command }) => id === 'no-outbox' && command);
  const commands = [
    ...(setUp?.command === undefined ? [] : [setUp.command.map(shellWord).join(' ')]),
    ...(followsUndo ? [`rewrite ${shellWord(subject)} --undo --write`] : []),
  ];
  if (commands.length === 0) return [];
  return [
    '## First',
    fence('sh', commands.map((each) => `${invocation} ${each}`).join('\n')),
    'Commit the result. The lines here are those of the code without a rewrite.',
  ];
}

function renderChange({ patch, steps, obstacles }: HandTask, isOnNode: boolean): readonly string[] {
  if (patch !== null)
    return [
      '## The patch',
      `It was completed and checked in memory, and gets the protection ${code(patch.protection)}: ${CRASH_LEAVES[patch.protection]}. ${code('git apply')} takes it.`,
      fence('diff', toPatch(patch.changes).replace(/\n$/, '')),
    ];
  return [
    '## What has to change',
    `${NOT_AS_IT_STANDS} ${obstacles.map(({ message }) => text(message)).join(' ')}`,
    `Reshape the code as far as these steps need it.${isOnNode ? ` Completion imports ${code('outboxEvent')} and ${code('transaction')}.` : ''}`,
    steps.map((each, index) => `${index + 1}. ${each}`).join('\n'),
  ];
}

function at({ file, line }: Place): string {
  return code(`${file}:${line}`);
}

function bullets(lines: readonly string[]): string {
  return lines.map((line) => `- ${line}`).join('\n');
}

function fence(language: string, source: string): string {
  const marks = '`'.repeat(Math.max(2, ...(source.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return `${marks}${language}\n${escapeControlCharacters(source)}\n${marks}`;
}
