import type { Dialect } from '../../sql/tables.js';
import type { Change } from '../changes.js';
import type { Cursor } from './cursor.js';
import { statementsOf, type Statement, type Token } from './tokens.js';

type Read = (statement: Statement, source: string, dialect: Dialect) => readonly Change[];

const DDL = /\b(?:create|alter|drop|rename)\b/i;

/** Blocks of code, procedures that are called, and statements that are put together in a variable. Other statements change no table. */
export function readRoutine({ dialect }: Cursor, { tokens, text }: Statement, read: Read): readonly Change[] {
  const [first] = tokens;
  const word = first?.text.toLowerCase() ?? '';
  const isCode =
    first?.kind === 'block' || (first?.kind === 'word' && /^(?:do|set|prepare|execute|exec|call)$/.test(word));
  // Partitions are often made in a loop, and change nothing of the table that they are of.
  if (first?.kind === 'block' && /^\s*delimiter\b/i.test(first.text)) return readDelimited(first.text, dialect, read);
  if (!isCode || !DDL.test(text.replace(/\bcreate\s+table\b[^;]*?\bpartition\s+of\b/gi, ''))) return [];
  const body = word === 'do' ? tokens.find(({ kind }) => kind === 'block' || kind === 'text') : undefined;
  return (body === undefined ? null : readBody(body, dialect, read)) ?? [unknown(text)];
}

/** What stands between two DELIMITER of MySQL: a trigger is read, a procedure that changes tables may be called later on. */
function readDelimited(block: string, dialect: Dialect, read: Read): readonly Change[] {
  const [, mark = ';;', body = ''] = /^\s*delimiter\s+(\S+)([^]*?)(?:^[ \t]*delimiter\s*;|(?![^]))/im.exec(block) ?? [];
  return body.split(mark).flatMap((source) => {
    if (/^\s*create\s+(?:or\s+replace\s+)?(?:definer\s*=\s*\S+\s+)?(?:procedure|function)\b/i.test(source))
      return DDL.test(source.replace(/\bcreate\b/i, '')) ? [unknown(source)] : [];
    return statementsOf(source, dialect).flatMap((statement) => read(statement, source, dialect));
  });
}

const unknown = (text: string): Change => ({ kind: 'unknown', table: null, text, why: 'a block of code changes it' });

/** The statements of a `DO` block; null: it decides at run time by more than whether something is there. */
function readBody({ text }: Token, dialect: Dialect, read: Read): readonly Change[] | null {
  const source = text.replace(/^\$\w*\$|\$\w*\$$|^'|'$/g, '');
  const changes: Change[] = [];
  for (const { tokens } of statementsOf(source, dialect)) {
    const at = tokens.findIndex(
      (token, index) =>
        isWord(token, /^(?:create|alter|drop|rename|execute)$/i) &&
        (index === 0 || isWord(tokens[index - 1], /^(?:begin|then|else|loop)$/i)),
    );
    const before = tokens.slice(0, Math.max(at, 0));
    const isExecuted = isWord(tokens[at], /^execute$/i);
    if (
      (!isExecuted && !isWord(tokens[at], /^create$/i) && tokens.some((token) => isWord(token, /^execute$/i))) ||
      before.some((token) => isWord(token, /^(?:loop|for|while|case|else|elsif)$/i))
    )
      return null;
    if (at < 0) continue;
    const guard = before.findIndex((token) => isWord(token, /^if$/i));
    const asks = before
      .slice(guard + 1)
      .map((token) => token.text.toLowerCase())
      .join(' ');
    if (guard >= 0 && !/^(?:not )?exists\b|\bto_regclass\b/.test(asks)) return null;
    const own = tokens.slice(at);
    const start = (own[0] as Token).start;
    const executed = isExecuted ? textOf(own.slice(1)) : null;
    if (isExecuted && executed === null) return null;
    const found =
      executed === null
        ? read({ tokens: own, text: source.slice(start, own.at(-1)?.end), start }, source, dialect)
        : statementsOf(executed, dialect).flatMap((statement) => read(statement, executed, dialect));
    changes.push(...found.map((change) => ('isLenient' in change ? { ...change, isLenient: true } : change)));
  }
  return changes;
}

/** The text of `'…'`, and of `format('DROP INDEX %I', 'relay')`; null: it is put together from something else. */
function textOf(tokens: readonly Token[]): string | null {
  const isFilled = isWord(tokens[0], /^format$/i);
  const parts = isFilled ? tokens.slice(2, -1).filter(({ text }) => text !== ',') : tokens;
  const [text, ...values] = parts.map((part) =>
    part.kind === 'text' ? part.text.slice(1, -1).replaceAll("''", "'") : null,
  );
  if (text == null || values.includes(null) || (!isFilled && values.length > 0)) return null;
  return text.replace(/%([sIL])/g, (_, kind: string) =>
    kind === 'I' ? `"${values.shift() ?? ''}"` : (values.shift() ?? ''),
  );
}

function isWord(token: Token | undefined, words: RegExp): boolean {
  return token?.kind === 'word' && words.test(token.text);
}
