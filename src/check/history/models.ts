import type { TablesConfig } from '../../core/config.js';
import type { Problem } from '../../core/problem.js';
import { declaredIn } from '../../tables/models/read.js';
import { modelIndex, modelUnique } from '../code-rules.js';
import { nearestUnique } from '../schema/inbox-unique.js';
import { inboxUniqueTooStrict } from '../schema/rules/inbox-unique-too-strict.js';
import { outboxUniqueTooStrict } from '../schema/rules/outbox-unique-too-strict.js';
import { describeIndex, nearestIndex } from '../schema/outbox-index.js';
import type { TableRole } from '../../sql/tables.js';
import type { Workspace } from '../../workspace/workspace.js';
import { tableOf } from '../../tables/changes.js';
import { isOurs } from './follow.js';
import { newModel, toLive } from './model.js';
import { find, play } from './play.js';
import type { Declared } from '../../tables/models/declared.js';
import { hasTestName } from '../../workspace/paths.js';

const ROLES: readonly TableRole[] = ['outbox', 'inbox'];
/** Words that a file has which maps one of the tables, whatever that is called. */
const SHAPES: Readonly<Record<TableRole, readonly RegExp[]>> = {
  outbox: [/aggregate_?type/i, /occurred_?at/i, /available_?at/i, /attempts/i],
  inbox: [/event_?id/i, /\bconsumer\b/i, /processed_?at/i, /duplicates/i],
};

/**
 * Entities and schema files that map one of the tables and lack its index or key: the next diff of their ORM drops what the database has.
 * A class or model that has only some of the columns is somebody else's; where none has the name of the table, its columns tell it.
 */
export function modelProblems(workspace: Workspace, tables: TablesConfig): readonly Problem[] {
  const names = new RegExp(
    String.raw`\b(?:${[tables.outbox, tables.inbox].map((name) => name.replaceAll('$', '\\$')).join('|')})\b`,
    'i',
  );
  const declared = workspace.files().flatMap((file): readonly Declared[] => {
    if (
      !/\.(?:prisma|php|xml|[cm]?[jt]s)$/.test(file) ||
      /(?:^|\/)(?:migrations?|tests?|__tests__|fixtures?|node_modules|vendor)\//i.test(file) ||
      hasTestName(file)
    )
      return [];
    const text = workspace.read(file) ?? '';
    return names.test(text) || ROLES.some((role) => SHAPES[role].every((word) => word.test(text)))
      ? declaredIn(workspace, file, text)
      : [];
  });
  return ROLES.flatMap((role) => {
    const ours = declared.filter((each) => isOurs(each, role));
    const named = ours.filter(({ table }) => table.name.toLowerCase() === tables[role].toLowerCase());
    return (named.length > 0 ? named : ours).flatMap((each) => problemOf(each, role));
  });
}

/** The table as the ORM would make it, judged as the one of a database is. */
function problemOf(
  { table, columns, indexes, orm, file, line, isPartial = false }: Declared,
  role: TableRole,
): Problem[] {
  const model = newModel('postgresql', table.schema);
  play(model, { kind: 'create-table', table, isLenient: false, like: null, made: tableOf({ columns, indexes }) });
  const made = find(model, table);
  if (made === null || isPartial) return [];
  const live = toLive(model, made, role);
  const nearest = role === 'outbox' ? nearestIndex(live) : nearestUnique(live);
  const strict = [outboxUniqueTooStrict, inboxUniqueTooStrict].flatMap((each) =>
    each.roles.includes(role) ? each.find(live) : [],
  );
  if (nearest?.fault === null) {
    const own = role === 'outbox' ? modelIndex : modelUnique;
    return strict.slice(0, 1).map(({ message }) => ({
      rule: own.id,
      severity: own.severity,
      subject: role,
      object: file,
      file,
      line,
      message: `${message} The next migration that ${orm} makes brings it in.`,
      fix: 'Declare an index that is not unique.',
    }));
  }
  const [rule, wanted, effect, fix] =
    role === 'outbox'
      ? [
          modelIndex,
          'an index that begins with status, then occurred_at, for the relay',
          'drops the index of the database, or makes the wrong one',
          'Declare an index on (status, occurred_at, available_at).',
        ]
      : [
          modelUnique,
          'a plain unique key on exactly event_id and consumer',
          'takes the key of the database away, and duplicates are processed',
          'Declare (event_id, consumer) as the primary key, or as unique.',
        ];
  const found = nearest === null ? 'none that comes near it' : `just ${describeIndex(nearest.index)}`;
  return [
    {
      rule: rule.id,
      severity: rule.severity,
      subject: role,
      object: file,
      file,
      line,
      message: `'${table.name}' needs ${wanted}, and this declares ${found}: the next migration that ${orm} makes ${effect}.`,
      fix,
    },
  ];
}
