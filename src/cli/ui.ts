import { escapeControlCharacters } from '../core/control-characters.js';
import { wrapProse } from '../report/prose.js';
import { createStyle, type TextStyle } from '../report/text.js';
import { getEmbedding } from './embedding.js';

/** Where a command prints. Results go to standard output, all else to standard error. */
export interface Ui {
  /** A result, followed by a line end. */
  print(text: string): void;
  /** A remark or a warning, followed by a line end; not printed with `--quiet`. */
  note(text: string): void;
  /** An error, followed by a line end. */
  error(text: string): void;
  /** One line that is replaced by the next one. Null takes it away. A log gets one now and then. */
  progress(text: string | null): void;
  /** Whether a person can be asked: standard input and output are both terminals. */
  readonly isTerminal: boolean;
  /** Whether standard output takes links to files (OSC 8). */
  readonly hasLinks: boolean;
  /** Whether standard output takes colour. */
  readonly color: boolean;
  /** Styles for standard output. */
  readonly style: TextStyle;
}

export interface UiOptions {
  readonly quiet?: boolean;
  /** False: none. Missing: when standard output is a terminal and NO_COLOR is not set, or FORCE_COLOR is. */
  readonly color?: boolean;
}

/** The escape sequences that reports use themselves: text styles, colours and links to files. */
const ownSequence = /(\x1b\[(?:[1-4]|2[2-4]|3\d|9\d)m|\x1b\]8;;(?:file:[!-~]*)?\x1b\\)/;

/** There is one terminal, so an error or the wizard's next command also removes the line. */
let hasProgress = false;

/** The CPU time between two lines of progress in a log, in microseconds. A short command prints none, however busy the machine is. */
const LOG_INTERVAL = 10_000_000;

export function createUi({ quiet = false, color }: UiOptions = {}): Ui {
  const { env, stdout, stderr } = process;
  const usesColor = color !== false && wantsColor(env, stdout.isTTY);
  const canRedraw = stderr.isTTY && env['TERM'] !== 'dumb' && !env['CI'];
  const hasLinks = stdout.isTTY && knowsLinks(env);
  /** Names and code in a report come from files that anyone may have written. */
  const harmless = (text: string): string =>
    usesColor || hasLinks
      ? text
          .split(ownSequence)
          .map((part, index) => (index % 2 === 1 ? part : escapeControlCharacters(part)))
          .join('')
      : escapeControlCharacters(text);
  const clearProgress = (): void => {
    if (hasProgress) stderr.write('\r\x1b[2K');
    hasProgress = false;
  };
  let loggedAt = process.cpuUsage().user;
  const logProgress = (text: string): void => {
    const now = process.cpuUsage().user;
    if (now - loggedAt < LOG_INTERVAL) return;
    loggedAt = now;
    stderr.write(harmless(`${text}\n`));
  };
  const { filter = (text) => text } = getEmbedding();
  const toLines = (text: string): string => {
    const width = getEmbedding().wrapsLines === true ? stdout.columns : 0;
    return width > 0 ? wrapProse(harmless(`${text}\n`), width) : harmless(`${text}\n`);
  };
  return {
    print(text) {
      clearProgress();
      const shown = filter(text, 'result');
      if (shown !== null) stdout.write(toLines(shown));
    },
    note(text) {
      clearProgress();
      const shown = filter(text, 'note');
      if (!quiet && shown !== null) stderr.write(toLines(shown));
    },
    error(text) {
      clearProgress();
      stderr.write(toLines(text));
    },
    progress(text) {
      clearProgress();
      if (text === null || quiet) return;
      if (!canRedraw) return logProgress(text);
      stderr.write(text.slice(0, Math.max(10, (stderr.columns || 80) - 1)));
      hasProgress = true;
    },
    isTerminal: process.stdin.isTTY && stdout.isTTY,
    hasLinks,
    color: usesColor,
    style: createStyle(usesColor),
  };
}

function wantsColor(env: NodeJS.ProcessEnv, isTerminal: boolean): boolean {
  if (env['NO_COLOR']) return false;
  if (env['FORCE_COLOR'] !== undefined) return env['FORCE_COLOR'] !== '0' && env['FORCE_COLOR'] !== 'false';
  return isTerminal && env['TERM'] !== 'dumb';
}

/** Terminals known to take OSC 8; the others may print it as rubbish, so a terminal that is not known gets none. */
function knowsLinks(env: NodeJS.ProcessEnv): boolean {
  if (env['FORCE_HYPERLINK'] !== undefined) return env['FORCE_HYPERLINK'] !== '0';
  if (env['CI'] || env['TERM'] === 'dumb') return false;
  if (env['WT_SESSION'] || env['KITTY_WINDOW_ID'] || env['WEZTERM_PANE'] || env['KONSOLE_VERSION']) return true;
  if (Number(env['VTE_VERSION'] ?? 0) >= 5000) return true;
  return ['iTerm.app', 'WezTerm', 'vscode', 'ghostty', 'Hyper'].includes(env['TERM_PROGRAM'] ?? '');
}
