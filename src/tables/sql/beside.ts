import type { Beside, NamedBeside } from '../beside.js';
import type { Change, TableName } from '../changes.js';
import type { Cursor } from './cursor.js';

const QUOTES = /["`[\]]/g;

/** CREATE TRIGGER, FUNCTION, RULE, POLICY and TYPE, behind the first word; null: it is something else. */
export function readCreateBeside(c: Cursor): readonly Change[] | null {
  const head =
    /^(?:or\s+replace\s+)?(?:constraint\s+|temp(?:orary)?\s+|definer\s*=\s*\S+\s+|aggregate\s+)*(trigger|function|rule|policy|type)\b/i
      .exec(c.text())?.[1]
      ?.toLowerCase();
  if (head === undefined) return null;
  while (!c.accept(head)) c.skip();
  c.accept('if', 'not', 'exists');
  const { name } = c.table();
  if (head === 'trigger') return readTrigger(c, name);
  if (head === 'function') return [{ kind: 'define', what: 'function', name, text: bodyOf(c.text()) }];
  if (head === 'type')
    return /^as\s+enum\b/i.test(c.text()) ? [{ kind: 'define', what: 'enum', name, labels: textsIn(c.text()) }] : [];
  return head === 'rule' ? readRule(c, name) : readPolicy(c, name);
}

export const textsIn = (text: string): string[] =>
  [...text.matchAll(/'((?:[^']|'')*)'/g)].map(([, value = '']) => value.replaceAll("''", "'"));

function bodyOf(text: string): string {
  return (
    /(\$\w*\$)([^]*)\1/.exec(text)?.[2] ?? /\bas\s+'((?:[^']|'')*)'/i.exec(text)?.[1]?.replaceAll("''", "'") ?? text
  );
}

function readTrigger(c: Cursor, name: string): Change[] {
  const timing = c.accept('instead', 'of') ? 'instead of' : (c.oneOf('before', 'after') as 'before' | 'after' | null);
  const events: string[] = [];
  while (!c.isDone && !c.accept('on')) {
    const event = c.skip()?.text.toLowerCase() ?? '';
    if (/^(?:insert|update|delete)$/.test(event)) events.push(event);
  }
  const table = c.table();
  const rest = c.text();
  const [, calls = null, args = ''] =
    /\bexecute\s+(?:function|procedure)\s+(?:"?\w+"?\.)*"?(\w+)"?\s*\(([^]*)\)/i.exec(rest) ?? [];
  const when = /\bwhen\s*\(([^]*)\)\s*execute\b/i.exec(rest)?.[1];
  // One that runs once for a statement can't change it.
  const isForRow = c.dialect !== 'postgresql' || /\bfor\s+(?:each\s+)?row\b/i.test(rest);
  return [
    {
      kind: 'set-beside',
      table,
      beside: {
        triggers: [
          {
            name,
            events,
            calls,
            args,
            isOn: true,
            timing: isForRow || timing === 'instead of' ? (timing ?? 'before') : 'after',
            body: calls === null ? rest : when === undefined ? '' : `IF ${when} THEN`,
          },
        ],
      },
    },
  ];
}

function readRule(c: Cursor, name: string): Change[] {
  c.skipTo('on');
  c.skip();
  const event = (c.skip()?.text ?? '').toUpperCase();
  c.accept('to');
  const table = c.table();
  return event === 'SELECT'
    ? []
    : [
        {
          kind: 'set-beside',
          table,
          beside: { rewrites: [{ name, event, isInstead: /\bdo\s+instead\b/i.test(c.text()) }] },
        },
      ];
}

function readPolicy(c: Cursor, name: string): Change[] {
  c.accept('on');
  const table = c.table();
  const text = c.text();
  const isOpen =
    !/\bas\s+restrictive\b|\bfor\s+(?:select|insert|update|delete)\b|\bto\s+(?!public\b)\w/i.test(text) &&
    /\busing\s*\(\s*true\s*\)/i.test(text);
  return [{ kind: 'set-beside', table, beside: { policies: [{ name, isOpen }] } }];
}

const LISTS: Readonly<Record<string, readonly NamedBeside[]>> = {
  trigger: ['triggers'],
  rule: ['rewrites'],
  policy: ['policies'],
};

/** DROP TRIGGER, RULE and POLICY, behind the first word; null: it is something else. */
export function readDropBeside(c: Cursor): readonly Change[] | null {
  const kind = c.oneOf(...Object.keys(LISTS));
  if (kind === null) return null;
  c.accept('if', 'exists');
  const { name } = c.table();
  return [{ kind: 'drop-beside', table: c.accept('on') ? c.table() : null, lists: LISTS[kind] ?? [], name }];
}

/** What an action of ALTER TABLE says of these things; null: it is about something else. */
export function readAlterBeside(c: Cursor, table: TableName): readonly Change[] | null {
  const set = (beside: Partial<Beside>): Change[] => [{ kind: 'set-beside', table, beside }];
  if (c.accept('enable', 'row', 'level', 'security')) return set({ hasRowSecurity: true });
  if (c.accept('disable', 'row', 'level', 'security')) return set({ hasRowSecurity: false });
  const isOn = c.accept('enable') ? true : c.accept('disable') ? false : null;
  if (isOn !== null) {
    c.oneOf('replica', 'always');
    if (!c.accept('trigger')) return [];
    return [{ kind: 'switch-trigger', table, name: c.oneOf('all', 'user') === null ? c.name() : null, isOn }];
  }
  if (c.accept('inherit')) return [{ kind: 'set-beside', table: c.table(), beside: { heirs: [table.name] } }];
  if (c.accept('no', 'inherit')) return [{ kind: 'drop-heir', table: c.table(), name: table.name }];
  if (c.accept('attach', 'partition'))
    return [{ kind: 'create-partition', of: table, table: c.table(), isUnlogged: false, bound: boundOf(c.text()) }];
  const [, verb, value] = /^(set|reset)\s*\([^]*\bautovacuum_enabled\b\s*=?\s*'?(\w*)/i.exec(c.text()) ?? [];
  return verb === undefined ? null : set({ isVacuumed: /^reset$/i.test(verb) || isYes(value) });
}

const isYes = (value: string | undefined): boolean => !/^(?:off|false|no|f|n|0)$/i.test(value ?? '');

/** What the options of a new table say: its storage, and how it is divided. */
export function tableBeside(options: string): Partial<Beside> {
  const vacuum = /\bautovacuum_enabled\s*=\s*'?(\w+)/i.exec(options)?.[1];
  const by = /\bpartition\s+by\s+(\w+)/i.exec(options)?.[1]?.toLowerCase();
  return {
    ...(vacuum === undefined ? {} : { isVacuumed: isYes(vacuum) }),
    ...(by === undefined ? {} : { by: by === 'range' || by === 'list' || by === 'hash' ? by : 'other' }),
  };
}

/** `PARTITION p VALUES IN ('sent')` of MySQL and MariaDB. */
export function partitionsIn(text: string, of: TableName): Change[] {
  return [...text.matchAll(/\bpartition\s+([`\w]+)\s+(values[^)]*\))/gi)].map(([, name = '', bound = '']) => ({
    kind: 'create-partition',
    of,
    table: { schema: null, name },
    isUnlogged: false,
    bound,
  }));
}

/** `FOR VALUES IN ('sent')`, as the catalog writes it. */
export function boundOf(text: string): string {
  return /^default\b/i.test(text)
    ? 'DEFAULT'
    : text.replace(/\b(?:modulus|remainder)\b/gi, (word) => word.toLowerCase());
}

/** Checks and foreign keys, in a column, among the columns, or behind ADD. `column`: the one that they stand with. */
export function constraintsIn(written: string, { name }: TableName, column: string | null = null): Partial<Beside> {
  const text = written.replace(/--[^\n]*|\/\*[^]*?\*\//g, ' ');
  const own = /\bconstraint\s+(["`]?)([\w$]+)\1\s+(?:check|foreign|references)\b/i.exec(text)?.[2];
  const [, keys = column ?? '', references] =
    /(?:\bforeign\s+key\s*[\w"`]*\s*\(([^)]*)\)\s*)?\breferences\s+([^\s(]+)/i.exec(text) ?? [];
  const onDelete =
    /\bon\s+delete\s+(cascade|set\s+null|set\s+default)\b/i.exec(text)?.[1]?.toUpperCase() ?? 'NO ACTION';
  const columns = keys
    .toLowerCase()
    .replace(QUOTES, '')
    .split(',')
    .map((key) => key.trim());
  const at = /\bcheck\s*(?=\()/i.exec(text);
  const isEnforced = !/\bnot\s+enforced\b/i.test(text);
  const silent = /\b(?:unique|primary\s+key)\b[^,]*?\bon\s+conflict\s+(replace|ignore)\b/i.exec(
    text.replace(/\([^()]*\)/g, ''),
  )?.[1];
  return {
    ...(references === undefined
      ? {}
      : {
          foreignKeys: [
            {
              name: own ?? [name, ...columns, 'fkey'].join('_'),
              columns,
              references: references.replace(QUOTES, ''),
              onDelete,
            },
          ],
        }),
    ...(at === null || !isEnforced
      ? {}
      : {
          checks: [
            {
              name: own ?? [name, ...(column === null ? [] : [column]), 'check'].join('_'),
              expression: bracketed(text.slice(at.index + at[0].length)).replace(/[`[\]]/g, ''),
            },
          ],
        }),
    ...(silent === undefined ? {} : { onConflict: silent.toUpperCase() }),
  };
}

/** From the first bracket to the one that closes it. */
function bracketed(text: string): string {
  let depth = 0;
  for (const { 0: sign, index } of text.matchAll(/'(?:[^']|'')*'|[()]/g)) {
    depth += sign === '(' ? 1 : sign === ')' ? -1 : 0;
    if (depth === 0) return text.slice(0, index + 1);
  }
  return text;
}
