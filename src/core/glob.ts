import picomatch from 'picomatch';
import { oncePerText } from './memo.js';

/** Paths have `/` on every platform. Wildcards match dot files, `[!a]` negates, and a leading `!` is a character. */
const options = { windows: false, dot: true, posix: true, nonegate: true, nobrace: true };

/** Parentheses that are part of a name, as in `app/(shop)/`, and not of `@(a)` or `(a|b)`. */
const PLAIN_PARENTHESES = /(?<![?*+@!])\(([^()|]*)\)/g;

const matcherOf = oncePerText((glob) =>
  picomatch(
    expandBraces(glob.replace(PLAIN_PARENTHESES, '\\($1\\)')).filter((each) => each !== ''),
    options,
  ),
);

/** Whether a glob matches a whole path. */
export function matchesGlob(file: string, glob: string): boolean {
  return matcherOf(glob)(file);
}

/** Whether a glob matches a file, or a folder that holds it. */
export function isCoveredBy(file: string, glob: string): boolean {
  return glob === '.' || matchesGlob(file, `${glob.replace(/\/$/, '')}{,/**}`);
}

/** picomatch takes Symfony's `{packages}` literally, and needs a folder for a `**` that starts a choice. */
function expandBraces(glob: string): string[] {
  const [, before, choices, after] = /^(.*)\{([^{}]*)\}(.*)$/.exec(glob) ?? [];
  return choices === undefined
    ? [glob]
    : choices.split(',').flatMap((each) => expandBraces(`${before}${each}${after}`));
}
