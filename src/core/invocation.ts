/**
 * How every printed command starts. outboxify is not published on npm, so anybody can take the name there:
 * `--no-install` makes npx run the installed copy or fail, and never download a package.
 */
export const invocation = 'npx --no-install outboxify';

/** The flag with which a printed command keeps its changes. */
export type SavingFlag = '--write' | '--commit' | '--branch' | '--pr';

/** Returns a value as one word of a printed shell command, so that pasting the command runs nothing else. */
export function shellWord(value: string): string {
  if (/^[\w./@:=-][\w./#@:=-]*$/.test(value)) return value;
  if (!/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(value)) return `'${value.replaceAll("'", String.raw`'\''`)}'`;
  const toEscapes = (text: string): string => Buffer.from(text).toString('hex').replace(/../g, '\\x$&');
  return `$'${value.replace(/[^\w./#@:= -]+/g, toEscapes)}'`;
}
