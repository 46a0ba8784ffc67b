import { spawnSync } from 'node:child_process';

/** Rewrites in one process often write the same file, such as a route. */
const acceptedTexts = new Set<string>();

/** Compiles a text with `php -l`, which runs none of it. Returns null if no PHP is on the PATH, or it gives no verdict. */
export function lintPhp(text: string): { readonly error: string | null } | null {
  if (acceptedTexts.has(text)) return { error: null };
  // `-n` loads no php.ini, and with it no extension or prepended file.
  const { status, stdout } = spawnSync('php', ['-n', '-d', 'display_errors=1', '-d', 'html_errors=0', '-l'], {
    input: text,
    encoding: 'utf8',
    timeout: 30_000,
  });
  if (status === 0) {
    acceptedTexts.add(text);
    return { error: null };
  }
  const message = status === null ? undefined : /(?:Parse|Fatal) error:\s*(.*)/.exec(stdout)?.[1];
  return message === undefined ? null : { error: message.replace(/ in (?:Standard input code|-)/, '').trim() };
}
