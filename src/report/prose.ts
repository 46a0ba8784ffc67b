// A terminal breaks a long line wherever it ends, also inside a word.
import { widthOf, wrap } from '../core/wrap.js';

const HUNK = /^(?:\x1b\[\d+m)?@@ /m;
const ENDS_LIKE_CODE = /[;{(]$/;
/** A command in quotes, or one that ends its line. */
const COMMAND = /'(?:npx|outboxify|p?npm|yarn|git) [^']*'|(?:\$ |(?<=: )outboxify |(?<!')npx |(?<=^ *)git ).*/g;
const JOINER = '\0';

/** Breaks the long lines of a text between words. Patches, code and commands stay whole, so that they can be copied. */
export function wrapProse(text: string, width: number): string {
  if (HUNK.test(text)) return text;
  return text.replace(/^.+$/gm, (line) =>
    widthOf(line) <= width || ENDS_LIKE_CODE.test(line) ? line : wrapLine(line, width),
  );
}

function wrapLine(line: string, width: number): string {
  const [margin = ''] = /^ *(?:(?:-|\d+\.) +)?/.exec(line) ?? [];
  const words = line.slice(margin.length).replace(COMMAND, (command) => command.replaceAll(' ', JOINER));
  const lines = wrap(words, width - margin.length).map((each) => each.replaceAll(JOINER, ' '));
  return margin + lines.join(`\n${' '.repeat(margin.length)}`);
}
