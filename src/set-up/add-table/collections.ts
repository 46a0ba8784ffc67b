import type { Reason } from '../../core/outcome.js';
import { toolProject } from '../migrations/choose.js';
import {
  collectionStatements,
  createsCollection,
  findMigrateMongo,
  migrateMongoStyle,
  writeCreation,
  writeMigrateMongo,
  type NewCollection,
} from '../migrations/mongodb.js';
import { scriptStyle } from '../migrations/script.js';
import { tableName } from '../../sql/identifiers.js';
import type { TableRole } from '../../sql/tables.js';
import { isInFolder, isOfTests } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { codeBeside, inTheWay, withNewNames } from './code.js';
import { refusedUpgrade } from './delivery.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { composesReplicaSet } from '../../workspace/compose.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import { withSettings } from '../../outbox-code/node/settings.js';

const notes: Readonly<Record<TableRole, NewCollection['notes']>> = {
  outbox: {
    up: 'The first index finds unsent events; the second removes sent ones.',
    down: 'Events that were not published yet are lost with the collection.',
  },
  inbox: {
    up: 'Unique: it decides which of two deliveries does the work.',
    down: 'Messages that are delivered again are processed again.',
  },
};

const needsReplicaSet: Reason = {
  code: 'no-transactions',
  message:
    "MongoDB has to be a replica set or a sharded cluster, in every environment: on a standalone server, every rewritten handler fails. 'outboxify check --db' tests it.",
};

const severalDatabases: Reason = {
  code: 'several-databases',
  message:
    "The code names several databases, or one by a variable. Outbox and inbox are in the one of the connection string: where that is not meant, name another as 'database' in the file 'runtime-settings'.",
};

/** The collection with its indexes, by migrate-mongo where the project has it, else by a function beside the code; and the code of the step. */
export function planCollection(request: MigrationRequest): MigrationPlan {
  const {
    workspace,
    config: { tables },
    service,
    role,
    now,
  } = request;
  tableName(tables, role);
  const isUpgrade = request.isUpgrade === true;
  const project = toolProject(workspace, service);
  const found = findMigrateMongo(project);
  const style =
    found === null ? scriptStyle({ directory: service.outbox, files: [] }, project) : migrateMongoStyle(found, project);
  const creation = {
    title: request.name ?? `create ${tables[role]}`,
    now,
    notes: notes[role],
    ...collectionStatements(tables, role, style),
  };
  // A document needs no migration for one more field.
  const isThere =
    found?.files.some((source) => createsCollection(source, tables[role])) === true ||
    (isUpgrade && hasTableCode(workspace, service, 'outbox'));
  const through = service.orm === 'mongoose' || service.orm === 'typeorm' ? service.orm : 'mongodb';
  const written = isThere
    ? []
    : [
        found === null
          ? writeCreation(creation, { role, directory: service.outbox, through }, style)
          : writeMigrateMongo(creation, found, project),
      ];

  const code = codeBeside(request, 'mongodb');
  // Outbox and inbox have to be where the service's own collections are.
  const { literals, hasVariable } = databasesOf(request);
  const [database, other] = literals;
  const isUnclear = other !== undefined || (database === undefined && hasVariable);
  const inDatabase = (text: string): string =>
    database === undefined || other !== undefined
      ? text
      : withSettings(text, { database: database.slice(1, -1) }).replaceAll(
          'client.db()',
          () => `client.db(${database})`,
        );
  const changes = [...written, ...('code' in code ? [] : code)].map(({ file, content }) =>
    withNewNames(request, { file, before: null, after: inDatabase(content) }),
  );
  const isNew = ({ file, before }: Change): boolean => before !== null || workspace.read(file) === null;
  return {
    refusals: [
      ...(isUpgrade ? refusedUpgrade(request, null) : []),
      ...(isThere ? [] : changes.flatMap((change) => inTheWay(request, change))),
    ],
    changes: changes.filter(isNew),
    followUps: [
      ...(isUnclear && changes.length > 0 ? [severalDatabases] : []),
      ...(isThere || composesReplicaSet(workspace) ? [] : [needsReplicaSet]),
      ...('code' in code ? [code] : []),
    ],
    howToMigrate:
      found === null
        ? `call 'create${role === 'outbox' ? 'Outbox' : 'Inbox'}' of ${written[0]?.file ?? service.outbox} when the service starts`
        : "run the migration with 'migrate-mongo up'",
    isThere,
    // Without the name of the database: that is the service's own, and stays when newer templates come.
    code: 'code' in code ? [] : code,
    database: 'mongodb',
  };
}

/** How the code of the service names its databases: the literals of `client.db('shop')`. None: it uses the one of the address. */
function databasesOf({ workspace, service }: Pick<MigrationRequest, 'workspace' | 'service'>): {
  readonly literals: readonly string[];
  readonly hasVariable: boolean;
} {
  if (service.orm !== 'mongodb') return { literals: [], hasVariable: false };
  const own = workspace
    .files()
    .filter(
      (file) =>
        isInFolder(file, service.root) &&
        !isInFolder(file, service.outbox) &&
        !isOfTests(file) &&
        /\.[cm]?[jt]sx?$/.test(file),
    );
  const named = own.flatMap((file) => [...(workspace.read(file) ?? '').matchAll(/\.db\(\s*((['"])([\w-]+)\2)/g)]);
  return {
    literals: [...new Map(named.map(([, literal = '', , name = '']) => [name, literal])).values()],
    hasVariable: own.some((file) => /\.db\(\s*[\w$`]/.test(workspace.read(file) ?? '')),
  };
}
