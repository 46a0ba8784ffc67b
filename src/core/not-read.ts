import type { OtherLanguage, ScanResult } from './report.js';

/** Languages that can hold a handler, by file extension. */
const languages: Readonly<Record<string, string>> = {
  php: 'PHP',
  py: 'Python',
  rb: 'Ruby',
  go: 'Go',
  java: 'Java',
  kt: 'Kotlin',
  scala: 'Scala',
  cs: 'C#',
  rs: 'Rust',
  ex: 'Elixir',
  vue: 'Vue',
  svelte: 'Svelte',
  astro: 'Astro',
};

export function findOtherLanguages(files: readonly string[]): readonly OtherLanguage[] {
  const own = files.filter((file) => !/(?:^|\/)(?:vendor|tests?)\//.test(file));
  return Object.entries(languages)
    .map(([extension, language]) => ({ language, files: own.filter((file) => file.endsWith(`.${extension}`)) }))
    .filter(({ files: found }) => found.length > 0);
}

/** Returns a phrase for each kind of code that a result says nothing about, such as `12 PHP files`. */
export function listNotRead({
  otherLanguages = [],
  skipped = [],
  unread = [],
  stacks,
}: Partial<ScanResult>): readonly string[] {
  const phrase = (count: number, noun: string): readonly string[] =>
    count === 0 ? [] : [`${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`];
  const files = [...new Set(skipped.map(({ file }) => file))];
  const examples = `${files.slice(0, 3).join(', ')}${files.length > 3 ? ', …' : ''}`;
  return [
    ...otherLanguages.flatMap(({ language, files: found }) => phrase(found.length, `${language} file`)),
    ...phrase(files.length, 'skipped file').map((text) => `${text} (${examples})`),
    ...phrase(unread.length, 'unresolved import'),
    ...(stacks?.unsupported ?? []).map(({ title }) => `writes through ${title}`),
  ];
}

/** Returns the closing line of a report, or null if everything was read. */
export function notReadSentence(phrases: readonly string[]): string | null {
  return phrases.length === 0 ? null : `Not read: ${phrases.join(', ')}.`;
}
