import type { DeclaredTable } from './shapes.js';
import { isAttempts, isDelay, isPayload, isState, isType, type Statement } from './statement.js';

/** An outbox or inbox that the project made by hand. */
export interface HandMade {
  readonly name: string;
  /** What the project calls it: its class, its model, or the table as SQL has it. */
  readonly title: string;
  readonly role: 'outbox' | 'inbox';
  /** Columns that the code names. */
  readonly columns: ReadonlySet<string>;
  /** Where it is declared: in an entity or a model, or else in a migration. */
  readonly declared: DeclaredTable | null;
}

const INBOX =
  /(?:^|_)inbox|^(?:processed|consumed|handled|received|seen)_\w*(?:event|message|notification|job|command)|(?:^|_)(?:event|message|consumer)_(?:log|receipt|dedup\w*|offset)(?:_|$)|(?:^|_)(?:idempoten\w+|dedup\w*)(?:_|$)/;
/** What identifies a message for its receiver. */
const MESSAGE_ID =
  /^(?:\w+_)?(?:event|message|msg|notification|correlation|delivery|job)_(?:id|key|uuid)$|^(?:idempotency|dedup\w*|message|event)_key$/;

export const isMessageId = (column: string): boolean => MESSAGE_ID.test(column);
export const isConsumer = (column: string): boolean =>
  /^(?:consumer|subscriber|subscription|handler|listener|service|group|queue|processor|processed_by|handled_by)(?:_(?:name|id|group|type))?$/.test(
    column,
  );

/** The outboxes and inboxes among what the code names, by their names and columns. */
export function recognise(statements: readonly Statement[], declared: readonly DeclaredTable[]): readonly HandMade[] {
  const [statementsOn, declaredAs] = [
    Map.groupBy(statements, ({ table }) => table),
    Map.groupBy(declared, ({ name }) => name),
  ];
  const names = new Set([...statementsOn.keys(), ...declaredAs.keys()]);
  return [...names].flatMap((name): HandMade[] => {
    const own = declaredAs.get(name) ?? [];
    const about = statementsOn.get(name) ?? [];
    const columns = new Set([
      ...own.flatMap((each) => each.columns),
      ...about.flatMap(({ where, set, order }) => [...(where ?? []), ...set.keys(), ...(order ?? [])]),
    ]);
    const role = roleOf(name, [...columns]);
    const shown = own.find(({ isClass }) => isClass) ?? own.find(({ aliases }) => aliases.length > 0) ?? own[0] ?? null;
    return role === null
      ? []
      : [
          {
            name,
            title: titleOf(shown?.title ?? about.find(({ sql }) => sql !== null)?.written ?? about[0]?.written ?? name),
            role,
            columns,
            declared: shown,
          },
        ];
  });
}

/** A name that the code puts together is named by what gives it. */
function titleOf(name: string): string {
  return name.replace(/^\$(.*)$/, '${$1}');
}

/** A name alone is a hint: there are mailboxes, too. */
function roleOf(name: string, columns: readonly string[]): HandMade['role'] | null {
  const hasEvent = columns.some(isPayload) && columns.some(isType);
  if (/(?:^|_)(?:dlq|dead\w*|archiv\w*|history|metrics?|stats?)(?:_|$)/.test(name)) return null;
  if (/^(?:processed|consumed|handled)_(?:event|message)$/.test(name)) return 'inbox';
  if (INBOX.test(name) && !/outbox/.test(name)) {
    // Keys of requests are no messages.
    return columns.some((column) => isMessageId(column) && (!/idempoten/.test(name) || !/idempoten/.test(column)))
      ? 'inbox'
      : null;
  }
  if (/^outbox(?:_(?:event|message))?$/.test(name)) return 'outbox';
  if (/outbox/.test(name) && (hasEvent || columns.some((column) => isState(column) || isDelay(column))))
    return 'outbox';
  // People have messages and notifications, too: those wait for nothing.
  const isWaiting =
    columns.some(isState) &&
    (/event|publication|^\$/.test(name) ||
      columns.some((column) => isAttempts(column) || isDelay(column) || /^aggregate_/.test(column)));
  return hasEvent && isWaiting && /event|message|publication|^\$/.test(name) ? 'outbox' : null;
}

/** Whether only what becomes of its rows tells that a table is an outbox: others have events with a state. */
export function isByShape({ name, role }: HandMade): boolean {
  return role === 'outbox' && !/outbox/.test(name);
}

/**
 * Tables whose name is not in the code, and that have no other columns than one that is declared somewhere: they are that one. A library
 * takes the name of its table from its settings.
 */
export function joined(statements: readonly Statement[], declared: readonly DeclaredTable[]): readonly Statement[] {
  const known = declared.filter(({ name, columns }) => roleOf(name, columns) !== null);
  const unnamed = new Set(statements.flatMap(({ table }) => (table.startsWith('$') ? [table] : [])));
  const same = new Map(
    [...unnamed].flatMap((name): [string, string][] => {
      const columns = [
        ...new Set(
          statements
            .filter(({ table }) => table === name)
            .flatMap(({ where, set, order }) => [...(where ?? []), ...set.keys(), ...(order ?? [])]),
        ),
      ];
      const matching = new Set(
        known.filter((table) => columns.every((column) => table.columns.includes(column))).map((table) => table.name),
      );
      const says = columns.some(
        (column) => isState(column) || isAttempts(column) || isDelay(column) || isPayload(column),
      );
      return says && matching.size === 1 ? [[name, [...matching][0] as string]] : [];
    }),
  );
  return statements.map((statement) => ({ ...statement, table: same.get(statement.table) ?? statement.table }));
}
