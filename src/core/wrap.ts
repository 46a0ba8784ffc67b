import { stripVTControlCharacters } from 'node:util';

/** Returns the columns that a text takes, without its colours and links. */
export function widthOf(text: string): number {
  return [...stripVTControlCharacters(text)].length;
}

/** Breaks a text into lines at its spaces. A word that is longer than the width stays whole. */
export function wrap(text: string, width: number): readonly string[] {
  const [first = '', ...words] = text.split(' ');
  const lines: string[] = [];
  let line = first;
  for (const word of words) {
    const fits = widthOf(`${line} ${word}`) <= width;
    if (!fits) lines.push(line);
    line = fits ? `${line} ${word}` : word;
  }
  return [...lines, line];
}
