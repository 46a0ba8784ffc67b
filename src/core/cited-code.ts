import type { Place } from './place.js';

/** A piece of the user's code that a message names. */
export interface CitedCode extends Pick<Place, 'file' | 'line'> {
  /** The beginning of its source. */
  readonly text: string;
  /** The call that matters, in it or below it, without arguments, such as `orders.save()`. */
  readonly name: string;
  /** The hook that it stands in. */
  readonly hook?: string;
}

const MAX_LENGTH = 60;

/** `source` is on one line. */
export function citeCode(source: string, file: string, line: number): CitedCode {
  const name = withoutArguments(source)
    .replace(/^(?:await |return )*(?:this\.|\$this->)?|;$/g, '')
    .replace(/ (?=\.|->)/g, '');
  return { text: shorten(source), name: shorten(name), file, line };
}

export function formatCode({ text, file, line, hook }: CitedCode): string {
  return `'${text}' (${file}:${line})${hook === undefined ? '' : ` in ${hook}`}`;
}

function shorten(text: string): string {
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH - 1)}…` : text;
}

function withoutArguments(source: string): string {
  let depth = 0;
  return source.replace(/(['"`])(?:\\.|(?!\1)[^\\])*\1|[^]/g, (token) => {
    if (token === ')') depth -= 1;
    const kept = depth === 0 ? token : '';
    if (token === '(') depth += 1;
    return kept;
  });
}
