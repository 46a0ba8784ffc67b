import { escapeControlCharacters } from '../../core/control-characters.js';

/** Marks text that comes from the project or the user, so that it is never read as markup. */
export type Quote = (text: string) => string;

export interface Section {
  readonly title: string;
  /** One statement each. An empty section is left out. */
  readonly lines: readonly string[];
  /** Preformatted lines below them, not quoted. */
  readonly block?: readonly string[];
  /** Advice for the reviewer, which says nothing about the commit. */
  readonly isForReview?: boolean;
}

/** What a commit and its pull request say about a change. */
export interface Description {
  readonly subject: string;
  /** Words for the automatic branch name. */
  readonly branch: string;
  /** What is left to do by hand, for a description that sums up several commands. */
  readonly toDo?: readonly string[];
  /** What subscribers can notice, likewise. */
  readonly notices?: readonly string[];
  /** Markdown that is posted if the branch has an open pull request already. */
  readonly comment?: string;
  sections(quote: Quote): readonly Section[];
}

export function oneLine(text: string): string {
  return escapeControlCharacters(text.replace(/\s*[\r\n]\s*/g, ' '));
}

/** For a sentence that may contain the user's text: only plain words stay unquoted. */
export function quoteProse(text: string, quote: Quote): string {
  return oneLine(text).replace(/('[^']+'|\S+?)([.,:;]?)(?=\s|$)/g, (whole, word: string, end: string) => {
    if (/^[a-z]+(?:['-][a-z]+)*$/i.test(word) || quote(word) === word) return whole;
    return quote(word.replace(/^'(.+)'$/, '$1')) + end;
  });
}

export function commitMessage({ subject, sections }: Description): string {
  const lasting = filled(sections(oneLine)).filter(({ isForReview }) => isForReview !== true);
  const parts = lasting.map(({ title, lines, block = [] }) =>
    [`${title}:`, ...lines.map(wrapItem), ...block.map((line) => `    ${oneLine(line)}`.trimEnd())].join('\n'),
  );
  return [oneLine(subject), ...parts].join('\n\n');
}

/** The reverse of `commitMessage`. */
export function parseCommitMessage(message: string): Description {
  const [subject = '', ...parts] = message.trim().split(/\n\n(?=\S)/);
  const toSection = (part: string, quote: Quote): Section => {
    const [title = '', ...rest] = part.replace(/\n {2}(?=\S)/g, ' ').split('\n');
    return {
      title: quoteMarkup(title.replace(/:$/, ''), quote),
      lines: rest.filter((line) => /^\S/.test(line)).map((line) => quoteMarkup(line.replace(/^- /, ''), quote)),
      block: rest.filter((line) => !/^\S/.test(line)).map((line) => line.slice(4)),
    };
  };
  return { subject, branch: subject, sections: (quote) => parts.map((part) => toSection(part, quote)) };
}

/** For a sentence with names from the project: quotes every word that Markdown or a forge would act on. */
export function quoteMarkup(text: string, quote: Quote): string {
  return text.replace(/(?:--answer )?\S+/g, (word) =>
    /[`*_<>[\]@#&~|\\$!]|:\/\/|^\/|^--answer /.test(word) ? quote(word) : word,
  );
}

/** The description of a pull request, in Markdown. */
export function pullRequestBody({ sections }: Description): string {
  return filled(sections(codeSpan))
    .flatMap(({ title, lines, block = [] }) => {
      const fence = backticksFor(block.join(' '), 3);
      const code = block.length === 0 ? [] : [[`${fence}text`, ...block.map(oneLine), fence].join('\n')];
      return [`## ${title}`, lines.map((line) => `- ${line}`).join('\n'), ...code].filter((part) => part !== '');
    })
    .join('\n\n');
}

function filled(sections: readonly Section[]): readonly Section[] {
  return sections.filter(({ lines, block = [] }) => lines.length + block.length > 0);
}

function codeSpan(text: string): string {
  const ticks = backticksFor(text, 1);
  const padding = ticks.length > 1 ? ' ' : '';
  return `${ticks}${padding}${oneLine(text)}${padding}${ticks}`;
}

/** More backticks than the text has in a row, so that it cannot close its own span. */
function backticksFor(text: string, least: number): string {
  return '`'.repeat(Math.max(least, ...(text.match(/`+/g) ?? []).map((run) => run.length + 1)));
}

/** Scripts search the log for these lines, so they stay whole. */
const record = /^Gate passed by hand: /;

function wrapItem(text: string): string {
  if (record.test(text)) return text;
  return `- ${(text.match(/\S.{0,69}(?=\s|$)|\S+/g) ?? []).join('\n  ')}`;
}
