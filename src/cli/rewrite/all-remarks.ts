/** What stands below the table of `--all`: each warning, refusal, question and risk once, however many rows have it. */
import { mergeNotes, textsOf, type Note } from '../../core/note.js';
import { shellWord } from '../../core/invocation.js';
import type { Question, Reason } from '../../core/outcome.js';
import { kindOf, questionKinds } from '../../rewrite/engine/questions/kinds.js';
import { formatSourceLines } from '../../report/source-lines.js';
import { isRisk } from '../../rewrite/engine/risks.js';
import { oneLine } from '../git/description.js';

interface Source {
  readonly name: string;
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
  /** The questions that it stands for, each under its own id. All gaps are one remark. */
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
  const byChoices = [...Map.groupBy(asked, ({ question }) => choicesKey(question)).values()].flat();
  const limits = rows.flatMap((row) => textsOf(row.notes ?? [], 'limit').map((text) => ({ row, text })));
  const warned = rows.flatMap((row) =>
    (row.notes ?? []).filter(({ kind }) => kind === 'warning' || kind === 'guess').map((each) => ({ ...each, row })),
  );
  const warnings = [...Map.groupBy(warned, ({ about, text }) => about?.around.join() ?? text).values()].flatMap(
    (same) => same.map(({ row }) => ({ row, text: mergeNotes(same) })),
  );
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
  // One id has one answer, although its text may quote another call for each handler.
  const byId = Map.groupBy(entries, ({ question }) => question?.id);
  const alike = Map.groupBy(entries, ({ text, question }) => {
    if (question === undefined) return text;
    const shared = byId.get(question.id)?.[0]?.text ?? text;
    return (isGap(question) ? '' : isAboutPublisher(question) ? shared : text) + choicesKey(question);
  });
  return [...alike.values()].map((group, index) => ({
    noun,
    number: index + 1,
    text: group[0]?.text ?? '',
    rows: new Set(group.map(({ row }) => row)),
    questions: group.flatMap(({ question }) => question ?? []),
  }));
}

function isGap({ id }: Question): boolean {
  return kindOf(id) === 'gap';
}

function isAboutPublisher({ id }: Question): boolean {
  return /^(?:entry|repeat|client)$/.test(kindOf(id));
}

function choicesKey(question: Question): string {
  return isGap(question) ? 'gap' : JSON.stringify([kindOf(question.id), question.choices]);
}

/** With more questions than this, their code would bury the table. */
const MAX_WITH_CODE = 2;

/** Remarks with the same choices form one paragraph, which ends with those choices. */
export function remarkLines(remarks: readonly Remark[]): readonly string[] {
  const paragraphs = new Map<string, Remark[]>();
  for (const remark of remarks) {
    const [question] = remark.questions;
    const key = question === undefined ? remark.noun : choicesKey(question);
    paragraphs.getOrInsertComputed(key, (): Remark[] => []).push(remark);
  }
  const withCode = remarks.filter(({ questions }) => questions[0]?.lines !== undefined);
  const showsCode = withCode.length <= MAX_WITH_CODE;
  const lines = [...paragraphs.values()].flatMap((paragraph) => {
    const [first] = paragraph;
    if (first !== undefined && hasSeveralGaps(first)) return ['', ...gapLines(first)];
    const question = first?.questions[0];
    const texts = paragraph.flatMap((remark) => textLines(remark, showsCode));
    return ['', ...texts, ...(question === undefined ? [] : choiceLines(question))];
  });
  if (showsCode && !remarks.some(hasSeveralGaps)) return lines;
  return [
    ...lines,
    '',
    "'outboxify rewrite <name> --to dual-publish' shows a handler's code, and what each answer does to it.",
  ];
}

function hasSeveralGaps({ questions }: Remark): boolean {
  return new Set(questions.filter(isGap).map(({ text, choices }) => JSON.stringify([text, choices]))).size > 1;
}

/** The answers that not every gap offers. */
const GAP_REMEDIES: Readonly<Record<string, string>> = {
  harmless:
    'The write stays uncommitted during those calls, which is right only if nobody can tell. Given for one handler, it serves all that make the same calls.',
  'publish-first': 'The publish moves before those calls, so the event goes out even if they then fail.',
  'after-flush':
    'The message is about the write that follows it. It waits for the next flush, and is dropped if that fails.',
};

/** One line for each cause, with its handlers, and then the choices once. */
function gapLines({ number, rows, questions }: Remark): readonly string[] {
  const describe = ({ text, choices }: Question): string => {
    const remedies = choices.map(({ value }) => value).filter((value) => value in GAP_REMEDIES);
    const cause = oneLine(text).replace(/, which others can observe| Keep that gap\?$/g, '');
    return `${remedies.length === 0 ? '' : ` [${remedies.join(', ')}]`}: ${cause}`;
  };
  const causes = Map.groupBy([...rows], (row) => (row.questions ?? []).filter(isGap).map(describe).join(''));
  const choices = new Map(questions.flatMap((each) => each.choices.map(({ value, text }) => [value, text] as const)));
  const remedies = Object.entries(GAP_REMEDIES).filter(([value]) => choices.has(value));
  const general = [...choices].filter(([value]) => !(value in GAP_REMEDIES));
  return [
    `Question ${number} (gap): In ${rows.size} handlers the write commits before the event is stored. What should become of these gaps?`,
    ...[...causes].map(([cause, own]) => `  ${own.map(({ name }) => oneLine(name)).join(', ')}${cause}`),
    ...remedies.map(([value, text]) => `  --answer gap=${value}, where listed: ${text}`),
    ...general.map(([value, text]) => `  --answer gap=${value}: ${text}`),
    FOR_EVERY_HANDLER,
  ];
}

const FOR_EVERY_HANDLER = "  With '--all', that answer is for every handler. To answer for one, name it instead.";

function textLines({ noun, number, text, questions }: Remark, showsCode: boolean): readonly string[] {
  const [first] = questions;
  const kind = first === undefined ? '' : ` (${kindOf(first.id)})`;
  const flags = questions
    .filter((each) => each.choices.length > 1 && !isGap(each))
    .map(({ id, choices, recommended }) => {
      const advice = recommended === undefined ? '' : `  Recommended: ${recommended.value}. ${recommended.reason}`;
      return `  --answer ${shellWord(id)}=<${choices.map(({ value }) => value).join('|')}>${advice}`;
    });
  return [
    `${noun.charAt(0).toUpperCase()}${noun.slice(1)} ${number}${kind}: ${oneLine(text)}`,
    ...(showsCode ? formatSourceLines(first?.lines) : []),
    ...new Set(flags),
  ];
}

function choiceLines(question: Question): readonly string[] {
  const { choices } = question;
  if (isRisk(question)) return choices.map(({ value, text }, at) => `  ${at === 0 ? 'If so' : value}: ${text}`);
  if (!isGap(question)) return choices.map(({ value, text }) => `  ${value}: ${text}`);
  return [...choices.map(({ value, text }) => `  --answer gap=${value}: ${text}`), FOR_EVERY_HANDLER];
}
