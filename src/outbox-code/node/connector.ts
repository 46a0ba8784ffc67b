import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { tableName } from '../../sql/identifiers.js';
import { askedColumns, specOf, withOwnColumns } from '../../sql/tables.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import { readTemplate } from '../common/files.js';
import { unitName } from '../common/units.js';
import { headerColumn, listHeaders, renderColumnStatements } from './connector-columns.js';

/** What Debezium's connector is written for. */
export interface ConnectorPlan {
  readonly tables: TablesConfig;
  /** Topic of each message type. A type that is not here goes to the topic of its name. For Symfony: the topic of each transport. */
  readonly topics: ReadonlyMap<string, string>;
  /** What becomes of a stored row: it stays, or a trigger deletes it at once. */
  readonly rows: 'keep' | 'delete';
  /** For a service with captured routes: the names of the headers that its sends set. */
  readonly headers?: readonly string[] | undefined;
}

type Settings = Readonly<Record<string, string>>;

/** How a service's connector, slot, publication, user and environment variables are called. */
export function connectorNames({ name }: Pick<ServiceConfig, 'name'>): {
  readonly connector: string;
  readonly slot: string;
  readonly variables: string;
} {
  const slot = `${unitName(name).replaceAll('-', '_')}_outbox`;
  return { connector: `${unitName(name)}-outbox`, slot, variables: `${slot.toUpperCase()}_DB` };
}

/** The connector as JSON for Kafka Connect and as a resource of Strimzi, the SQL for its database, and alert rules, in the service's `deploy` directory. */
export function renderConnectorFiles(service: ServiceConfig, plan: ConnectorPlan): NewFile[] {
  const config = connectorConfig(service, plan);
  const { connector } = connectorNames(service);
  const isPostgres = (service.database ?? 'postgresql') === 'postgresql';
  const place = (name: string, content: string): NewFile => ({
    file: joinPath(service.root, 'deploy', `outbox-connector.${name}`),
    content,
  });
  return [
    place('json', `${JSON.stringify({ name: connector, config }, null, 2)}\n`),
    place('strimzi.yaml', strimziResource(service, config)),
    place('sql', statements(service, plan)),
    ...(plan.headers === undefined
      ? []
      : [
          place(
            'captured.sql',
            fillSql(service, plan.tables, renderColumnStatements(isPostgres, plan.tables, plan.headers)),
          ),
        ]),
    ...(isPostgres ? [place('alerts.yaml', fill(service, readTemplate('deploy/outbox-connector.alerts.yaml')))] : []),
  ];
}

function connectorConfig(service: ServiceConfig, { tables, topics, headers }: ConnectorPlan): Settings {
  const { connector, variables, slot: schema } = connectorNames(service);
  const setting = (name: string): string => `\${env:${variables}_${name}}`;
  const usesBinlog = service.database === 'mysql' || service.database === 'mariadb';
  const source = {
    ...(usesBinlog ? binlog(service, tables) : slot(service, tables)),
    'tasks.max': '1',
    'topic.prefix': connector,
    'database.hostname': setting('HOST'),
    'database.port': setting('PORT'),
    'database.user': setting('USER'),
    'database.password': setting('PASSWORD'),
    // What was stored before the connector began is the relay's.
    'snapshot.mode': 'no_data',
    'heartbeat.interval.ms': '10000',
    'extended.headers.enabled': 'false',
  };
  if (headers !== undefined)
    return {
      ...source,
      ...(usesBinlog ? {} : { 'table.include.list': pattern(`${schema}.messages`) }),
      ...capturedRouter(topics, listHeaders(tables, headers)),
    };
  return {
    ...source,
    // The payload is JSON already: another converter would write it as a text within JSON.
    'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
    ...eventRouter(
      tables,
      platformOf(service) === 'symfony' ? byTransport(topics, connector) : byType(topics),
      usesBinlog ? textIdColumn : 'id',
    ),
  };
}

function slot(service: ServiceConfig, tables: TablesConfig): Settings {
  const names = connectorNames(service);
  return {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'database.dbname': `\${env:${names.variables}_NAME}`,
    'plugin.name': 'pgoutput',
    'slot.name': names.slot,
    // From PostgreSQL 17, a standby can keep a copy of such a slot. Older servers and connectors ignore it.
    'slot.failover': 'true',
    'publication.name': names.slot,
    'publication.autocreate.mode': 'disabled',
    'table.include.list': pattern(`${tables.schema ?? 'public'}.${tables.outbox}`),
    // A heartbeat moves the slot on while the outbox is quiet and other tables are not.
    'heartbeat.action.query': "SELECT pg_logical_emit_message(false, 'outbox-heartbeat', '')",
    'message.prefix.exclude.list': '.*',
  };
}

function binlog(service: ServiceConfig, tables: TablesConfig): Settings {
  const { connector, variables } = connectorNames(service);
  const database = tables.schema ?? `\${env:${variables}_NAME}`;
  return {
    'connector.class':
      service.database === 'mariadb'
        ? 'io.debezium.connector.mariadb.MariaDbConnector'
        : 'io.debezium.connector.mysql.MySqlConnector',
    'database.server.id': `\${env:${variables}_SERVER_ID}`,
    'database.include.list': database,
    'table.include.list': `${database}.${tables.outbox}`,
    'snapshot.locking.mode': 'none',
    'skipped.operations': 'u,d,t',
    'binary.handling.mode': 'hex',
    'include.schema.changes': 'false',
    'schema.history.internal.kafka.bootstrap.servers': `\${env:${variables}_KAFKA}`,
    'schema.history.internal.kafka.topic': `${connector}.schema-history`,
    'schema.history.internal.store.only.captured.tables.ddl': 'true',
  };
}

/** MySQL and MariaDB store the id as bytes, which Debezium cannot format as a UUID. The connector's SQL adds this column. */
const textIdColumn = 'id_text';

const router = 'io.debezium.transforms.outbox.EventRouter';
const renaming = 'org.apache.kafka.connect.transforms.RegexRouter';

/** Puts the columns where the relay puts them: aggregate id in the key, payload in the body, event id in a header; and each type into its topic. */
function eventRouter(
  tables: TablesConfig,
  { field, regex, prefix, steps, typeHeader }: Routing,
  idColumn: string,
): Settings {
  const column = (property: string): string =>
    specOf(tables, 'outbox').columns.find((each) => each.property === property)?.name ?? property;
  const headers = [
    [idColumn, 'eventId'],
    ['messageType', typeHeader],
    ...askedColumns(tables, 'outbox').map(({ property }) => [property, property] as const),
  ] as const;
  return {
    transforms: ['outbox', ...steps.map((_, index) => `topic${index + 1}`)].join(','),
    'transforms.outbox.type': router,
    'transforms.outbox.table.field.event.id': idColumn,
    'transforms.outbox.table.field.event.key': column('aggregateId'),
    'transforms.outbox.table.field.event.payload': column('payload'),
    'transforms.outbox.table.fields.additional.placement': headers
      .map(([property, header]) => `${column(property)}:header:${header}`)
      .join(','),
    'transforms.outbox.route.by.field': column(field),
    ...(regex === undefined ? {} : { 'transforms.outbox.route.topic.regex': regex }),
    'transforms.outbox.route.topic.replacement': `${prefix}\${routedByValue}`,
    ...renamings(steps),
  };
}

function renamings(steps: Routing['steps']): Settings {
  return Object.fromEntries(
    steps.flatMap((step, index) => [
      [`transforms.topic${index + 1}.type`, renaming],
      [`transforms.topic${index + 1}.regex`, step.regex],
      [`transforms.topic${index + 1}.replacement`, step.replacement],
    ]),
  );
}

/** Passes bytes through, and leaves other values, such as those of a heartbeat, to its delegate. */
const bytesConverter = 'io.debezium.converters.BinaryDataConverter';

/**
 * Reads the columns of `outbox-connector.captured.sql`. The router gives every message every header, so a row's route lists
 * those that it has, as in `["eventId"]/orders`, and the others are dropped before that list is cut off.
 */
function capturedRouter(topics: ReadonlyMap<string, string>, headers: readonly string[]): Settings {
  const steps = [{ regex: '(?s).*?\\]/(.*)', replacement: '$1' }, ...byType(topics, 'type:').steps];
  const drops = headers.map((header, index) => ({ header, step: `drop${index + 1}`, test: `has${index + 1}` }));
  return {
    'binary.handling.mode': 'bytes',
    'key.converter': bytesConverter,
    'key.converter.delegate.converter.type': 'org.apache.kafka.connect.storage.StringConverter',
    'value.converter': bytesConverter,
    'value.converter.delegate.converter.type': 'org.apache.kafka.connect.storage.StringConverter',
    'header.converter': bytesConverter,
    transforms: ['outbox', ...drops.map(({ step }) => step), ...steps.map((_, index) => `topic${index + 1}`)].join(','),
    predicates: drops.map(({ test }) => test).join(','),
    'transforms.outbox.type': router,
    // The router puts this column into the header `id`.
    'transforms.outbox.table.field.event.id': headerColumn('id'),
    'transforms.outbox.table.field.event.key': 'kafka_key',
    'transforms.outbox.table.field.event.payload': 'kafka_value',
    'transforms.outbox.table.fields.additional.placement': headers
      .filter((header) => header !== 'id')
      .map(toPlacement)
      .join(','),
    // The log may still have rows from before a header got its column.
    'transforms.outbox.table.fields.additional.error.on.missing': 'false',
    'transforms.outbox.route.tombstone.on.empty.payload': 'true',
    'transforms.outbox.route.by.field': 'kafka_route',
    'transforms.outbox.route.topic.replacement': '${routedByValue}',
    ...Object.fromEntries(
      drops.flatMap(({ header, step, test }) => [
        [`predicates.${test}.type`, 'org.apache.kafka.connect.transforms.predicates.TopicNameMatches'],
        [`predicates.${test}.pattern`, `(?s).*"${pattern(header)}".*`],
        [`transforms.${step}.type`, 'org.apache.kafka.connect.transforms.DropHeaders'],
        [`transforms.${step}.headers`, header],
        [`transforms.${step}.predicate`, test],
        [`transforms.${step}.negate`, 'true'],
      ]),
    ),
    ...renamings(steps),
  };
}

function toPlacement(header: string): string {
  return `${headerColumn(header)}:header:${header}`;
}

/** Returns the headers that the JSON of a connector does not pass on, or null if it reads no captured rows at all. */
export function findMissingHeaders(json: string, headers: readonly string[]): readonly string[] | null {
  const config = toObject(toObject(parseLooseJson(json))['config']);
  const placements = String(config['transforms.outbox.table.fields.additional.placement']).split(',');
  const isMissing = (header: string): boolean => header !== 'id' && !placements.includes(toPlacement(header));
  return isMissing('eventId') ? null : headers.filter(isMissing);
}

/** How a row finds its topic: a column, or the part of it that `regex` takes, gets a prefix and is then renamed. */
interface Routing {
  readonly field: string;
  readonly regex?: string;
  readonly prefix: string;
  readonly steps: readonly { readonly regex: string; readonly replacement: string }[];
  readonly typeHeader: string;
}

function byType(topics: ReadonlyMap<string, string>, givenPrefix?: string): Routing {
  const renamed = [...new Set([...topics].filter(([type, topic]) => type !== topic).map(([, topic]) => topic))];
  // Types that are to be renamed get a prefix first: the topic of one may be called as another type.
  const prefix = givenPrefix ?? (renamed.length === 0 ? '' : 'outbox.event.');
  const steps = [
    ...renamed.map((topic) => ({
      regex: `${pattern(prefix)}(?:${[...topics]
        .filter(([, each]) => each === topic)
        .map(([type]) => pattern(type))
        .join('|')})`,
      replacement: topic.replaceAll(/[\\$]/g, String.raw`\$&`),
    })),
    ...(prefix === '' ? [] : [{ regex: `${pattern(prefix)}(.*)`, replacement: '$1' }]),
  ];
  return { field: 'messageType', prefix, steps, typeHeader: 'eventType' };
}

/** No topic has a colon, so no step renames the result of another. */
const transportPrefix = 'transport:';

/**
 * Routes Symfony's rows by the transport in their payload, so that a new message class needs no new connector. That key is
 * the last one as written, and also where the database sorts keys by length.
 */
function byTransport(topics: ReadonlyMap<string, string>, connector: string): Routing {
  return {
    field: 'payload',
    regex: String.raw`(?s)(?:.*"transports": ?\["(?<routedByValue>[^"]+)"\]\}|.*)\z`,
    prefix: transportPrefix,
    steps: [
      ...[...topics].map(([name, topic]) => ({ regex: pattern(transportPrefix + name), replacement: topic })),
      { regex: `${transportPrefix}.*`, replacement: `${connector}.unrouted` },
    ],
    // It tells DebeziumSerializer a row from other messages, which may well have an `eventType`.
    typeHeader: 'outboxType',
  };
}

/** Whether the JSON of a Symfony service's connector sends the rows of a transport to this topic. */
export function connectorRenames(json: string, transport: string, topic: string): boolean {
  const config = toObject(toObject(parseLooseJson(json))['config']);
  return Object.entries(config).some(
    ([key, value]) =>
      value === pattern(transportPrefix + transport) && config[key.replace(/regex$/, 'replacement')] === topic,
  );
}

/** A regular expression for just this text. */
function pattern(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`);
}

function strimziResource(
  service: ServiceConfig,
  { 'connector.class': type = '', 'tasks.max': tasks = '1', ...config }: Settings,
): string {
  const { connector, variables } = connectorNames(service);
  return `# The connector of ${service.name} for Strimzi, before version 0.49 with apiVersion kafka.strimzi.io/v1beta2.
# Its KafkaConnect has the annotation strimzi.io/use-connector-resources: "true", Debezium's plugin, in its config
#   config.providers: env
#   config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
# and the variables ${variables}_… from a secret, in template.connectContainer.env.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata:
  name: ${connector}
  labels:
    # Name of your KafkaConnect.
    strimzi.io/cluster: connect
spec:
  class: ${type}
  tasksMax: ${tasks}
  config:
${Object.entries(config)
  .map(([name, value]) => `    ${name}: ${JSON.stringify(value)}\n`)
  .join('')}`;
}

function statements(service: ServiceConfig, { tables, rows }: ConnectorPlan): string {
  const isPostgres = (service.database ?? 'postgresql') === 'postgresql';
  const texts = isPostgres ? ['postgresql', rows] : ['mysql'];
  const sql = fillSql(
    service,
    tables,
    texts.map((name) => readTemplate(`deploy/outbox-connector.${name}.sql`)).join(''),
  );
  // The inserts of a partition are published as those of the table.
  return tables.partitions == null
    ? sql
    : sql.replace("publish = 'insert'", "publish = 'insert', publish_via_partition_root = true");
}

function fillSql(service: ServiceConfig, tables: TablesConfig, sql: string): string {
  const isPostgres = (service.database ?? 'postgresql') === 'postgresql';
  const table = isPostgres ? tableName(tables, 'outbox') : tableName(tables, 'outbox').replaceAll('"', '`');
  return withOwnColumns(
    fill(service, sql).replaceAll('"outbox"', () => table),
    tables,
  );
}

function fill(service: ServiceConfig, text: string): string {
  return text
    .replaceAll('example_service_outbox', connectorNames(service).slot)
    .replaceAll('example-service', unitName(service.name));
}
