import { formatCause, listCauses } from '../../core/causes.js';
import { listSubjects, mergeNotes, textsOf, toSentence, type Note, type NoteKind } from '../../core/note.js';
import { invocation } from '../../core/invocation.js';
import type { Protection, Question, Reason, RiskList } from '../../core/outcome.js';
import { CRASH_LEAVES } from '../../core/protection.js';
import { nameForm, protectsNothingMore, type RewriteRecord } from '../../core/rewrite-record.js';
import { describeLeftOut, type LeftOut } from '../../plan/left-out.js';
import { oneLine } from '../git/description.js';
import { wantsCommit } from '../git/flags.js';
import type { ChangeOptions } from '../options.js';
import type { Ui } from '../ui.js';
import { listRisks } from '../../rewrite/engine/risks.js';
import { collectRemarks, remarkLines, type Remark } from './all-remarks.js';
import { IF_NONE_FITS } from './question-lines.js';
import type { Delivered } from './stack.js';

/** What `--all` did with one handler or subscriber. `ready` is what a preview says instead of `made`. */
export interface Row {
  readonly name: string;
  /** Only where `name` is an id or a line, or not what the reports call it. */
  readonly label?: string;
  readonly status: 'made' | 'stacked' | 'in-flight' | 'ready' | 'asks' | 'refused';
  readonly branch?: string | undefined;
  readonly stackedOn?: string | undefined;
  /** The pull request, or the page that opens it. */
  readonly url?: string | undefined;
  readonly reasons?: readonly Reason[];
  readonly questions?: readonly Question[];
  readonly risks?: RiskList | undefined;
  readonly notes?: readonly Note[];
  readonly protection?: Protection | undefined;
  readonly record?: RewriteRecord | undefined;
  /** Set if it fares worse on top of the run's other changes than it would without them. */
  readonly alone?: { readonly status: 'ready'; readonly protection?: Protection | undefined };
}

export function toRow(name: string, { outcome, notes, branch, stackedOn, url, protection, record }: Delivered): Row {
  if (outcome.outcome !== 'refused')
    return {
      name,
      status: stackedOn === undefined ? 'made' : 'stacked',
      branch,
      stackedOn,
      url,
      notes,
      protection,
      record,
    };
  const reasons = outcome.reasons.filter(({ code }) => code !== 'unanswered');
  return reasons.length === 0
    ? {
        name,
        status: 'asks',
        stackedOn,
        questions: outcome.questions ?? [],
        risks: listRisks(outcome.questions),
        ...(notes.length > 0 ? { notes } : {}),
      }
    : { name, status: 'refused', reasons };
}

interface Results {
  readonly rows: readonly Row[];
  /** How many were not looked at, because of `--max` or an error. */
  readonly left: number;
  readonly leftOut: readonly LeftOut[];
}

export function printRows(out: Ui, options: ChangeOptions, { rows, left, leftOut }: Results): void {
  if (options.format === 'json') {
    const results = rows.map(({ record, ...row }) => {
      const causes = listCauses(record?.messages ?? []);
      return {
        ...row,
        ...(record !== undefined && row.protection !== undefined && { form: nameForm(record) }),
        ...(causes.length > 0 && { causes }),
        notes: row.notes?.map(toSentence),
      };
    });
    out.print(JSON.stringify({ results, left, ...(leftOut.length > 0 && { leftOut }) }, null, 2));
    return;
  }
  const leftOutLines = leftOut.length === 0 ? [] : ['', ...describeLeftOut(leftOut).map(oneLine)];
  if (rows.length === 0) {
    out.print(['There is nothing left to change.', ...leftOutLines].join('\n'));
    return;
  }
  const remarks = collectRemarks(rows);
  const cells = [
    ['Name', 'Result', 'Details'],
    ...rows.map((row) => [
      row.label === undefined ? row.name : `${oneLine(row.label)} (${row.name})`,
      row.status.replace('-', ' '),
      details(row, remarks),
    ]),
  ];
  const width = Math.max(...cells.map(([name = '']) => name.length));
  for (const [name = '', status = '', more = ''] of cells)
    out.print(`${name.padEnd(width)}  ${status.padEnd(9)}  ${oneLine(more)}`.trimEnd());
  const legend = Object.entries(CRASH_LEAVES)
    .filter(([name]) => rows.some((row) => describeProtection(row) === name))
    .map(
      ([name, meaning]) =>
        `${name}: ${meaning}.${name === 'conditional' ? " 'outboxify status --db <url>' counts the events of such gaps." : ''}`,
    );
  if (rows.some(({ alone }) => alone !== undefined))
    legend.push('alone: its result without the other changes of this list, which edit code that it runs.');
  if (legend.length > 0) out.print(`\n${legend.join('\n')}`);
  for (const line of [...causeLines(rows), ...remarkLines(remarks), ...leftOutLines]) out.print(line);
  for (const { name, notes = [] } of rows)
    for (const text of textsOf(notes, 'observed')) out.print(`\n${oneLine(name)}: ${text}`);
  if (rows.some(({ status }) => status === 'asks')) out.print(`\n${IF_NONE_FITS}`);
  // Each commit holds what changes in behaviour; these concern the person at the terminal.
  const notes = rows.flatMap((row) => row.notes ?? []);
  if (wantsCommit(options)) for (const text of new Set(textsOf(notes, 'unchecked', 'unsaved'))) out.note(text);
  const isInWorkTree = options.write === true && !wantsCommit(options);
  if (isInWorkTree || wantsCommit(options))
    for (const line of listSharedNotes(rows, isInWorkTree ? WITHOUT_COMMIT : ['task'])) out.note(line);
  const where = new Set(rows.flatMap(({ branch }) => branch ?? [])).size > 1 ? ', on each branch' : '';
  if (notes.some(({ kind }) => kind === 'next')) out.note(`Next${where}: ${invocation} prove -- <your test command>`);
  if (left > 0) out.note(`${left} more to go. Run the command again to continue.`);
  if (!wantsCommit(options) && !isInWorkTree && rows.some(({ status }) => status !== 'refused'))
    out.note(
      "Nothing was written. Add '--branch' for one branch each, '--pr' for one pull request each, or '--write' for all at once.",
    );
}

/** Gives the first cause of each `conditional` and `gap`, once for all rows that have it. */
function causeLines(rows: readonly Row[]): readonly string[] {
  const entries = rows.flatMap(({ name, label = name, record, protection }) => {
    const [cause] = listCauses(record?.messages.filter((each) => each.protection === protection) ?? []);
    return cause === undefined ? [] : { label, text: `(${protection ?? ''}): ${formatCause(cause)}` };
  });
  const lines = [...Map.groupBy(entries, ({ text }) => text)].map(([text, own]) =>
    oneLine(`${listSubjects(own.map(({ label }) => label))} ${text}`),
  );
  return lines.length === 0 ? [] : ['', ...lines, ...(rows.length > 1 ? [AFTER_EARLIER_CHANGES] : [])];
}

const AFTER_EARLIER_CHANGES = 'These line numbers include the earlier changes of this list.';

/** Without a commit message, the terminal has to say what changes too. */
const WITHOUT_COMMIT = [
  'change',
  'outage',
  'general',
  'default',
  'body-id',
  'unrecovered',
  'deploy',
  'task',
  'unchecked',
] as const;

/** Says each note once, for all rows and subjects that have it. */
function listSharedNotes(rows: readonly Row[], kinds: readonly NoteKind[]): readonly string[] {
  const entries = kinds.flatMap((kind) =>
    rows.flatMap(({ name, label, notes = [] }) =>
      notes.filter((each) => each.kind === kind).map((each) => ({ ...each, name: oneLine(label ?? name) })),
    ),
  );
  const lines = [...Map.groupBy(entries, ({ about, text }) => about?.around.join() ?? text).values()].map(
    (own) => `${listSubjects([...new Set(own.map(({ name }) => name))])}: ${mergeNotes(own)}`,
  );
  if (lines.some((line) => /\.\w+:\d/.test(line))) lines.push('The line numbers here are from before each change.');
  return lines.length === 0 ? [] : ['', ...lines];
}

function describeProtection({ record, protection }: Row): string | undefined {
  return record !== undefined && protectsNothingMore(record) ? 'protects nothing more' : protection;
}

function details(row: Row, remarks: readonly Remark[]): string {
  const { status, branch, stackedOn, url, risks, notes = [] } = row;
  const own = remarks.filter(({ rows }) => rows.has(row));
  const numbers = [...Map.groupBy(own, ({ noun }) => noun)].map(
    ([noun, each]) => `${noun}${each.length > 1 ? 's' : ''} ${each.map(({ number }) => number).join(' ')}`,
  );
  const parts = [
    describeProtection(row),
    row.alone && `alone: ${row.alone.protection ?? row.alone.status}`,
    branch,
    stackedOn === undefined ? undefined : `on top of ${stackedOn}`,
    url,
    ...numbers,
    risks === undefined ? undefined : `needs --accept ${risks.id}`,
    ...(status === 'in-flight' ? notes.map(toSentence) : []),
  ];
  return parts.filter((part) => part !== undefined).join(', ');
}
