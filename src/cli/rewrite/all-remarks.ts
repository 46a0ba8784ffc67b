/** What stands below the table of `--all`: each warning, refusal, question and risk once, however many rows have it. */
import { textsOf, type Note } from '../../core/note.js';
import { groupBy } from '../../core/group.js';
import { shellWord } from '../../core/invocation.js';
import { getOrMake } from '../../core/memo.js';
import type { Question, Reason } from '../../core/outcome.js';
import { kindOf, questionKinds } from '../../rewrite/engine/questions/kinds.js';
import { formatSourceLines } from '../../report/source-lines.js';
import { isRisk } from '../../rewrite/engine/risks.js';
import { oneLine } from '../git/description.js';

interface Source {
  readonly reasons?: readonly Reason[];
  readonly questions?: readonly Question[];
  readonly notes?: readonly Note[];
}

export interface Remark {
  /** With `number`, what the table calls it, such as `question 2`. */
  readonly noun: string;
  readonly number: number;
  readonly text: string;
  readonly rows: ReadonlySet<Source>;
  /** The questions that have this text, each under its own id. */
  readonly questions: readonly Question[];
}

interface Entry {
  readonly row: Source;
  readonly text: string;
  readonly question?: Question;
}

export function collectRemarks(rows: readonly Source[]): readonly Remark[] {
  const kinds = [...questionKinds.keys()];
  const asked = rows
    .flatMap((row) => (row.questions ?? []).map((question) => ({ row, text: question.text, question })))
    .toSorted((a, b) => kinds.indexOf(kindOf(a.question.id)) - kinds.indexOf(kindOf(b.question.id)));
  const byChoices = [...groupBy(asked, ({ question }) => choicesKey(question)).values()].flat();
  const limits = rows.flatMap((row) => textsOf(row.notes ?? [], 'limit').map((text) => ({ row, text })));
  const warnings = rows.flatMap((row) => textsOf(row.notes ?? [], 'warning', 'guess').map((text) => ({ row, text })));
  const refusals = rows.flatMap((row) => {
    const [first, ...more] = row.reasons ?? [];
    const rest = more.length > 0 ? ` (and ${more.length} more)` : '';
    return first === undefined ? [] : { row, text: `${first.message} (${first.code})${rest}` };
  });
  return [
    ...numbered('limit', limits),
    ...numbered('warning', warnings),
    ...numbered('reason', refusals),
    ...numbered(
      'question',
      byChoices.filter(({ question }) => !isRisk(question)),
    ),
    ...numbered(
      'risk',
      byChoices.filter(({ question }) => isRisk(question)),
    ),
  ];
}

function numbered(noun: string, entries: readonly Entry[]): readonly Remark[] {
  const alike = groupBy(entries, ({ text, question }) => text + (question === undefined ? '' : choicesKey(question)));
  return [...alike.values()].map((group, index) => ({
    noun,
    number: index + 1,
    text: group[0]?.text ?? '',
    rows: new Set(group.map(({ row }) => row)),
    questions: group.flatMap(({ question }) => question ?? []),
  }));
}

function choicesKey({ id, choices, recommended }: Question): string {
  // The recommendation for a gap is printed once, with the choices.
  return JSON.stringify([kindOf(id), choices, kindOf(id) === 'gap' ? recommended?.value : null]);
}

/** Remarks with the same choices form one paragraph, which ends with those choices. */
export function remarkLines(remarks: readonly Remark[]): readonly string[] {
  const paragraphs = new Map<string, Remark[]>();
  for (const remark of remarks) {
    const [question] = remark.questions;
    const key = question === undefined ? remark.noun : choicesKey(question);
    getOrMake(paragraphs, key, (): Remark[] => []).push(remark);
  }
  return [...paragraphs.values()].flatMap((paragraph) => {
    const question = paragraph[0]?.questions[0];
    return ['', ...paragraph.flatMap(textLines), ...(question === undefined ? [] : choiceLines(question))];
  });
}

function textLines({ noun, number, text, questions }: Remark): readonly string[] {
  const [first] = questions;
  const kind = first === undefined ? '' : ` (${kindOf(first.id)})`;
  const flags = questions
    .filter((each) => each.choices.length > 1 && kindOf(each.id) !== 'gap')
    .map(({ id, choices, recommended }) => {
      const advice = recommended === undefined ? '' : `  Recommended: ${recommended.value}. ${recommended.reason}`;
      return `  --answer ${shellWord(id)}=<${choices.map(({ value }) => value).join('|')}>${advice}`;
    });
  return [
    `${noun.charAt(0).toUpperCase()}${noun.slice(1)} ${number}${kind}: ${oneLine(text)}`,
    ...formatSourceLines(first?.lines),
    ...new Set(flags),
  ];
}

function choiceLines(question: Question): readonly string[] {
  const { id, choices, recommended } = question;
  if (isRisk(question)) return choices.map(({ value, text }, at) => `  ${at === 0 ? 'If so' : value}: ${text}`);
  if (kindOf(id) !== 'gap') return choices.map(({ value, text }) => `  ${value}: ${text}`);
  return [
    ...choices.map(
      ({ value, text }) => `  --answer gap=${value}${value === recommended?.value ? ' (recommended)' : ''}: ${text}`,
    ),
    "  With '--all', that answer is for every handler. To answer for one, name it instead.",
  ];
}
