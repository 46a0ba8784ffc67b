import type { TablesConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import type { Reason } from '../../core/outcome.js';
import { configFileName } from '../../workspace/config.js';
import { changeConfig, type Answers } from '../../workspace/config-change.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import type { MigrationOptions } from '../options.js';

/** What the flags say of the tables for good: all that the other commands have to know, too. Empty: as configured. */
export function flaggedTables(options: MigrationOptions, tables: TablesConfig): Partial<TablesConfig> {
  const {
    table: role,
    tableName,
    schema,
    key,
    index,
    columns,
    twoColumns,
    partialIndex,
    partitions,
    traceparent,
    storage,
  } = options;
  const given = {
    ...(tableName === undefined ? {} : { [role]: tableName }),
    ...(schema === undefined ? {} : { schema }),
    ...(key === undefined ? {} : { [`${role}Key`]: key }),
    ...(storage === undefined
      ? {}
      : { storage: { ...tables.storage, [role]: { ...tables.storage?.[role], ...storage } } }),
    ...(role === 'inbox'
      ? {}
      : {
          ...(index === undefined ? {} : { outboxIndex: index }),
          ...(columns === undefined ? {} : { columns }),
          ...(twoColumns === undefined ? {} : { twoColumns }),
          ...(partialIndex === undefined ? {} : { partialIndex }),
          ...(partitions === undefined ? {} : { partitions }),
          ...(traceparent === undefined ? {} : { traceparent }),
        }),
  };
  return differing(given, tables);
}

/** What is not so in others. */
export function differing(given: Partial<TablesConfig>, tables: TablesConfig): Partial<TablesConfig> {
  return Object.fromEntries(
    Object.entries(given).filter(
      ([name, value]) => JSON.stringify(value) !== JSON.stringify(tables[name as keyof TablesConfig]),
    ),
  );
}

/** Keeps the answers for the other commands: relay, check and ops read the configuration. */
export function keepAnswers(
  { workspace, config, configFile }: Pick<CommandContext, 'workspace' | 'config' | 'configFile'>,
  answers: Answers,
): { readonly changes: readonly Change[]; readonly followUps: readonly Reason[] } {
  const { tables, service } = answers;
  if (Object.keys(tables).length === 0 && service === null) return { changes: [], followUps: [] };
  const before = workspace.read(configFile);
  // One that was named and is not among the project's files is somewhere else.
  if (before !== null || configFile === configFileName)
    return {
      changes: [
        changeConfig(
          configFile,
          before,
          answers,
          config.services.map(({ name }) => name),
        ),
      ],
      followUps: [],
    };
  const toJson = (values: object): string =>
    Object.entries(values)
      .map(([name, value]) => `"${name}": ${JSON.stringify(value)}`)
      .join(', ');
  const fields = toJson(tables);
  const places = [
    ...(fields === '' ? [] : [`${fields} to 'tables'`]),
    ...(service === null ? [] : [`${toJson(service.fields)} to the service '${service.name}'`]),
  ];
  return {
    changes: [],
    followUps: [
      {
        code: 'keep-in-config',
        message: `Add ${places.join(', and ')} in '${configFile}': the other commands read it there.`,
      },
    ],
  };
}

/** What the flags of tables can't say of a collection. */
const flags = {
  schema: '--schema',
  columns: '--columns',
  partialIndex: '--partial-index',
  partitions: '--partitions',
  storage: '--storage',
  traceparent: '--traceparent',
  concurrently: '--concurrently',
  tool: '--tool',
  database: '--database',
  db: '--db',
} as const;

export function assertForCollections(options: MigrationOptions): void {
  const given = (Object.keys(flags) as (keyof typeof flags)[]).find(
    (flag) => options[flag] !== undefined && options[flag] !== false,
  );
  if (given === undefined) return;
  throw new UsageError(`'${flags[given]}' has no meaning for a collection of MongoDB.`, {
    code: 'option-not-possible',
    hint: "Leave it out; '--table', '--index', '--key', '--two-columns' and '--name' work.",
  });
}
