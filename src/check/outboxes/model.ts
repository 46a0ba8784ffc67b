import type { Analysis } from '../../analysis/analysis.js';
import {
  otherPublishes,
  type Finding,
  type ResolvedCall,
  type SafePublish,
  type Severity,
  type Subscriber,
} from '../../core/finding.js';
import type { Problem } from '../../core/problem.js';
import { isPackageModule } from '../../workspace/runtime-package.js';
import type { Workspace } from '../../workspace/workspace.js';
import { relayOf } from './publishes.js';
import { callsOn } from './read.js';
import { isAttempts, isDelay, isDone, isPayload, isState, isTime, tableName, type Statement } from './statement.js';
import { modelsInPrisma, tablesIn, tablesInSql, type DeclaredTable } from './shapes.js';
import { isByShape, isMessageId, joined, recognise, type HandMade } from './tables.js';
import { sqlIn } from './texts.js';
import { Units, type Unit } from './units.js';

/** The outboxes and inboxes of a project, and what its code does with them. */
export interface OutboxModel {
  readonly tables: readonly HandMade[];
  readonly statements: readonly Statement[];
  readonly units: Units;
  /** Reads of pending rows. */
  readonly polls: readonly Poll[];
  readonly subscribers: readonly Subscriber[];
  readonly findings: readonly Finding[];
  /** What the project publishes, over which bus. */
  readonly publishes: readonly Pick<SafePublish, 'bus' | 'destination' | 'span' | 'jobs'>[];
  /** Names of classes that an ORM maps. */
  readonly entityNames: ReadonlySet<string>;
  readonly databases: ReadonlySet<string>;
  readonly dependencies: ReadonlySet<string>;
  readonly facts: Analysis['facts'];
}

/** A read of outbox rows that are published then. */
export interface Poll {
  readonly statement: Statement;
  readonly table: HandMade;
  /** The function that reads and publishes; null: the publish is not seen. */
  readonly relay: Unit | null;
}

/** What a rule found. */
export interface CodeFault {
  readonly file: string;
  readonly line: number;
  readonly subject: Problem['subject'];
  /** Where it is not that of the rule. */
  readonly severity?: Severity;
  /** What is there and why it matters: one or two sentences. */
  readonly message: string;
  /** What to do instead. */
  readonly fix: string;
}

/** A rule on outboxes and inboxes that are there already. Its page is `rules/<id>.md`. */
export interface OutboxRule {
  readonly id: string;
  readonly title: string;
  readonly severity: Severity;
  readonly find: (model: OutboxModel) => readonly CodeFault[];
}

const CLIENTS: Readonly<Record<string, string>> = {
  pg: 'postgresql',
  postgres: 'postgresql',
  slonik: 'postgresql',
  'pg-promise': 'postgresql',
  '@mikro-orm/postgresql': 'postgresql',
  mysql: 'mysql',
  mysql2: 'mysql',
  mariadb: 'mysql',
  '@mikro-orm/mysql': 'mysql',
  '@mikro-orm/mariadb': 'mysql',
  sqlite3: 'sqlite',
  'better-sqlite3': 'sqlite',
  '@mikro-orm/sqlite': 'sqlite',
};

/** Tables that no entity and no SQL names are known by these names alone. */
const LIKELY = [
  'outbox',
  'inbox',
  'outbox_event',
  'outbox_message',
  'inbox_event',
  'inbox_message',
  'processed_event',
  'processed_message',
  'consumed_message',
  'consumed_event',
];

/** Code that tries out or fills tables. */
const ASIDE = /(?:^|\/)(?:(?:[\w-]*-)?tests?(?:ing)?|__\w+__|seed(?:s|er|ers|ing)?|bench\w*|mocks?)(?:\/|\.)/;

const MAY_BE_ONE = /outbox|inbox|event|message|notification|publication|idempoten|dedup/;

/** What a model is made from. */
export interface Sources {
  /** Its SQL files and schemas of Prisma are read too, for the tables that they declare. */
  readonly workspace: Workspace;
  readonly dependencies: Iterable<string>;
}

/** Finds the outboxes and inboxes of a project. Null: it has none. */
export function outboxModel(
  analysis: Pick<Analysis, 'facts' | 'calls' | 'result'>,
  given: Sources,
): OutboxModel | null {
  const files = [...analysis.facts.values()].filter(({ file }) => !ASIDE.test(file));
  const { statements: sql, created } = sqlIn(files);
  const declared = [
    ...files.flatMap((facts) => tablesIn(given.workspace, facts)),
    ...created,
    ...declaredInText(given.workspace),
  ];
  const names = new Map([...LIKELY, ...sql.map(({ table }) => table)].map((name) => [name, name]));
  for (const { name, title, aliases } of declared)
    for (const alias of [name, tableName(title), ...aliases.map(tableName)]) names.set(alias, name);
  const candidates = new Map([...names].filter(([alias, name]) => MAY_BE_ONE.test(alias) || MAY_BE_ONE.test(name)));
  // `outbox.add('order.placed', …)` of a queue that is only called so stores nothing.
  const isOther = ({ callee, effects }: ResolvedCall): boolean =>
    callee.kind === 'project' || (effects.publish && !effects.write && !effects.store);
  const other = new Set(
    [...analysis.calls()].flatMap((call) =>
      isOther(call) ? [`${call.span.file}:${call.span.start}:${call.span.end}`] : [],
    ),
  );
  // The runtime's function `outboxEvent` is no table.
  const called = files
    .filter(({ file }) => !isPackageModule(file, 'outbox-event'))
    .flatMap((facts) =>
      callsOn(facts, candidates, {
        textOf: (e) => (given.workspace.read(facts.file) ?? '').slice(e.start, e.end),
        isOther: ({ start, end }) => other.has(`${facts.file}:${start}:${end}`),
      }),
    );
  const all = joined(
    [...sql.map((statement) => ({ ...statement, table: names.get(statement.table) ?? statement.table })), ...called],
    declared,
  );
  const recognised = recognise(all, declared);
  if (recognised.length === 0) return null;
  const units = new Units(analysis.facts, analysis.calls());
  const polls = pollsOf(recognised, all, units);
  const tables = recognised.filter(
    (table) =>
      !isByShape(table) || /^\$/.test(table.name) || polls.some((poll) => poll.table === table && poll.relay !== null),
  );
  if (tables.length === 0) return null;
  const databases = new Set([...given.dependencies].flatMap((name) => CLIENTS[name] ?? []));
  return {
    tables,
    statements: all.filter(({ table }) => tables.some(({ name }) => name === table)),
    units,
    polls: polls.filter(({ table }) => tables.includes(table)),
    subscribers: analysis.result.subscribers,
    findings: analysis.result.findings,
    publishes: [
      ...otherPublishes(analysis.result).filter(({ reason }) => reason !== 'synchronous'),
      ...analysis.result.findings.map(({ publish }) => publish),
    ],
    entityNames: new Set(declared.flatMap(({ isClass, title }) => (isClass ? [title] : []))),
    databases,
    dependencies: new Set(given.dependencies),
    facts: analysis.facts,
  };
}

function declaredInText(workspace: Workspace): readonly DeclaredTable[] {
  const textOf = (file: string): string => workspace.read(file) ?? '';
  return workspace
    .files()
    .flatMap((file) =>
      file.endsWith('.prisma')
        ? modelsInPrisma(textOf(file), file)
        : /\.sql$/.test(file)
          ? tablesInSql(textOf(file), { file, line: 1 })
          : [],
    );
}

function pollsOf(tables: readonly HandMade[], statements: readonly Statement[], units: Units): readonly Poll[] {
  const polls = statements.flatMap((statement): Poll[] => {
    const table = tables.find(({ name }) => name === statement.table);
    const isRead =
      statement.verb === 'select' ||
      (statement.verb === 'update' && statement.sql === null && statement.isClaim === true);
    if (!isRead || table?.role !== 'outbox' || isOne(statement) || isReport(statement)) return [];
    if (isByShape(table) && !readsWaitingRows(statement, statements)) return [];
    const relay = relayOf(statement, units);
    const isPending =
      [...statement.compared.keys()].some((column) => isState(column) || isDelay(column)) &&
      statement.isLimited === true;
    return relay !== null || (isPending && statement.isClaim === true) ? [{ statement, table, relay }] : [];
  });
  // Beside the read that claims messages, one that has nothing of them just looks.
  const isClaimed = ({ statement: { file, table } }: Poll): boolean =>
    polls.some(
      ({ statement }) =>
        statement.isClaim === true && hasContent(statement) && statement.file === file && statement.table === table,
    );
  return polls.filter((poll) => hasContent(poll.statement) || !isClaimed(poll));
}

/** Whether it may read what is published: it does not name just other columns. */
function hasContent({ sql }: Statement): boolean {
  const columns = /^\s*select\b((?:(?!\bfrom\b)[^])*)\bfrom\b/i.exec(sql ?? '')?.[1];
  return columns === undefined || /[*$]/.test(columns) || columns.toLowerCase().split(/\W+/).some(isPayload);
}

/** Whether it reads a row by its identity. */
function isOne({ compared }: Statement): boolean {
  return [...compared].some(
    ([column, value]) => value !== '>' && (/^_?(?:id|uuid)$/.test(column) || isMessageId(column)),
  );
}

/** What another system calls a message that it has accepted. */
const FOREIGN_REFERENCE = /(?:^|_)(?:ref|reference|sid)$|^(?:external|remote|provider|carrier|gateway|vendor)_\w*id$/;

/** Whether it reads rows that wait to be sent. In a history, rows are looked up, or read again after a failure. */
function readsWaitingRows({ table, where, compared }: Statement, statements: readonly Statement[]): boolean {
  const columns = where ?? [];
  const tellsProgress = (column: string): boolean =>
    [isState, isDelay, isAttempts, isTime].some((test) => test(column)) || compared.get(column) === '>';
  if (columns.length > 0 && !columns.some(tellsProgress)) return false;
  if (columns.some((column) => FOREIGN_REFERENCE.test(column))) return false;
  const inserts = statements.filter((each) => each.table === table && each.verb === 'insert');
  return inserts.length === 0 || !inserts.every(isOfSent);
}

/** Whether an insert records a message that has been sent already. */
function isOfSent({ set }: Statement): boolean {
  return [...set].some(
    ([column, value]) =>
      (FOREIGN_REFERENCE.test(column) && value === null) || (value !== null && isDone(column, value)),
  );
}

/** Whether it counts rows. */
function isReport({ sql }: Statement): boolean {
  return sql !== null && /^\s*select\b(?:(?!\bfrom\b)[^])*\b(?:count|min|max|avg|sum)\s*\(|\bgroup\s+by\b/i.test(sql);
}
