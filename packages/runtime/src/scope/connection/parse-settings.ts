// Finds the session settings that a SQL statement changes, for `classify-statement`.

import type { Statement } from '../../core/connection/pool.js';

type Changes = NonNullable<Statement['changes']>;

const namesByKeyword: Readonly<Record<string, string>> = {
  time: 'timezone',
  schema: 'search_path',
  authorization: 'session_authorization',
  names: 'client_encoding',
};

/**
 * Returns the settings that PostgreSQL's SET, RESET and `set_config` change. `code` has no comments, and only strings that
 * are names. Returns null if the name of a local setting is computed.
 */
export function findPostgresSettings(
  code: string,
  values: readonly unknown[],
): Pick<Statement, 'settings' | 'changes'> | null {
  const local: unknown[] = [];
  const lasting: unknown[] = [];
  const commands = /(?:^|;)\s*(?:re)?set\s+(local\s+)?(?:session\s+)*(?!constraints\b)([\w."]+)/gi;
  for (const [, isLocal, name = ''] of Array.from(code.matchAll(commands)))
    (isLocal === undefined ? lasting : local).push(namesByKeyword[name.toLowerCase()] ?? name.replace(/"/g, ''));
  for (const call of code.split(/\bset_config\s*\(/i).slice(1)) {
    const [name, , isLocal] = argumentsOf(call).map((each) => valueOf(each, values));
    (/^f(?:alse)?$/i.test(String(isLocal)) ? lasting : local).push(name);
  }
  const settings = toNames(local);
  if (settings === null) return null;
  return lasting.length === 0 ? { settings } : { settings, changes: toChanges(toNames(lasting)) };
}

function toNames(found: readonly unknown[]): readonly string[] | null {
  return found.every((name) => typeof name === 'string') ? found.map((name) => String(name).toLowerCase()) : null;
}

function toChanges(names: readonly string[] | null): Changes {
  if (names === null || names.includes('characteristics')) return 'unknown';
  return names.includes('all') ? 'all' : names;
}

/** Splits text at its outermost commas, up to a closing parenthesis that it has not opened. */
function argumentsOf(text: string): readonly string[] {
  const flat = text.replace(/\([^()]*\)/g, '#');
  return flat === text ? text.replace(/\)[^]*/, '').split(',') : argumentsOf(flat);
}

function valueOf(argument: string, values: readonly unknown[]): unknown {
  const [, literal, number, word] = /^\s*(?:'([\w.]+)'|\$(\d+)|(false))(?:::\w+)?\s*$/i.exec(argument) ?? [];
  return literal ?? word ?? values[Number(number) - 1];
}

/** Returns what MySQL's SET and USE change, each as the expression that reads it. The statements are in lower case. */
export function findMysqlSettings(statements: readonly string[]): Pick<Statement, 'changes'> {
  const names = statements.flatMap((sql): unknown[] => {
    if (sql.startsWith('use ')) return ['database()'];
    if (!/^set (?!global |persist |statement |autocommit\b)/.test(sql)) return [];
    return argumentsOf(sql.slice('set '.length)).map((assignment) => {
      const [, user, system] =
        /^ ?(?:(@[\w.$]+)|(?:@@)?(?:(?:session|local)[ .])?([a-z]\w*)) ?:?=/.exec(assignment) ?? [];
      return user ?? (system === undefined ? null : `@@session.${system}`);
    });
  });
  return names.length === 0 ? {} : { changes: toChanges(toNames(names)) };
}
