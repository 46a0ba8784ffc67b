import { invocation } from '../../core/invocation.js';
import type { Question, Reason, RiskList } from '../../core/outcome.js';
import { oneLine } from '../git/description.js';
import { wantsCommit } from '../git/flags.js';
import type { ChangeOptions } from '../options.js';
import type { Ui } from '../ui.js';
import { isRisk, listRisks } from '../../rewrite/engine/risks.js';
import { IF_NONE_FITS, questionLines, riskListLines } from './question-lines.js';
import type { Delivered } from './stack.js';

/** What `--all` did with one handler or subscriber. `ready` is what a preview says instead of `made`. */
export interface Row {
  readonly name: string;
  /** Only where `name` is an id or a line. */
  readonly label?: string;
  readonly status: 'made' | 'stacked' | 'in-flight' | 'ready' | 'asks' | 'refused';
  readonly branch?: string | undefined;
  readonly stackedOn?: string | undefined;
  /** The pull request, or the page that opens it. */
  readonly url?: string | undefined;
  readonly reasons?: readonly Reason[];
  readonly questions?: readonly Question[];
  readonly risks?: RiskList | undefined;
  readonly notes?: readonly string[];
}

export function toRow(name: string, { outcome, notes, branch, stackedOn, url }: Delivered): Row {
  if (outcome.outcome === 'dry-run') return { name, status: 'ready', notes };
  if (outcome.outcome !== 'refused')
    return { name, status: stackedOn === undefined ? 'made' : 'stacked', branch, stackedOn, url, notes };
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
}

export function printRows(out: Ui, options: ChangeOptions, { rows, left }: Results): void {
  if (options.format === 'json') {
    out.print(JSON.stringify({ results: rows, left }, null, 2));
    return;
  }
  if (rows.length === 0) {
    out.print('There is nothing left to change.');
    return;
  }
  const questions = new Map(rows.flatMap((row) => row.questions ?? []).map((question) => [question.id, question]));
  for (const question of questions.values())
    if (!isRisk(question)) out.print(`${questionLines(question).join('\n')}\n`);
  for (const risks of new Map(rows.flatMap((row) => row.risks ?? []).map((list) => [list.id, list])).values()) {
    const names = rows.filter((row) => row.risks?.id === risks.id).map(({ name }) => name);
    out.print(`${riskListLines(risks, names.join(', ')).join('\n')}\n`);
  }
  for (const { name, notes = [] } of rows)
    for (const note of notes) if (note.startsWith('Observed by ')) out.print(`${oneLine(name)}: ${note}\n`);
  if (questions.size > 0) out.print(`${IF_NONE_FITS}\n`);
  // Each commit holds what changes in behaviour; these concern the person at the terminal.
  const notes = rows.flatMap((row) => row.notes ?? []).filter((note) => forTerminal.test(note));
  if (wantsCommit(options)) for (const note of new Set(notes)) out.note(note);
  const cells = [
    ['Name', 'Result', 'Details'],
    ...rows.map((row) => [
      row.label === undefined ? row.name : `${oneLine(row.label)} (${row.name})`,
      row.status.replace('-', ' '),
      details(row),
    ]),
  ];
  const width = Math.max(...cells.map(([name = '']) => name.length));
  for (const [name = '', status = '', more = ''] of cells)
    out.print(`${name.padEnd(width)}  ${status.padEnd(9)}  ${oneLine(more)}`.trimEnd());
  if (rows.some((row) => row.notes?.some((note) => note.startsWith('Next: '))))
    out.note(`Next, on each branch: ${invocation} prove -- <your test command>`);
  if (left > 0) out.note(`${left} more to go. Run the command again to continue.`);
  if (!wantsCommit(options))
    out.note("Nothing was written. Add '--branch' for one branch each, or '--pr' for one pull request each.");
}

const forTerminal = /^(?:No pull request|Not committed|Pushed|The pull request|Types were not|The result was parsed)/;

function details({ status, branch, stackedOn, url, reasons = [], questions = [], risks, notes = [] }: Row): string {
  const [reason] = reasons;
  if (reason !== undefined) return `${reason.message}${reasons.length > 1 ? ` (and ${reasons.length - 1} more)` : ''}`;
  const parts = [
    branch,
    stackedOn === undefined ? undefined : `on top of ${stackedOn}`,
    url,
    ...questions.filter((each) => !isRisk(each)).map(({ id }) => `needs --answer ${id}=…`),
    risks === undefined ? undefined : `needs --accept ${risks.id}`,
    ...(status === 'in-flight' ? notes : []),
  ];
  return parts.filter((part) => part !== undefined).join(', ');
}
