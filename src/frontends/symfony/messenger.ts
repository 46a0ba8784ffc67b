import { lineOf } from '../php/syntax.js';
import {
  entriesOf,
  isUnknown,
  reportIfUnknown,
  toList,
  valueAt,
  withoutLeadingBackslash,
  type ConfigDocument,
  type ConfigMap,
  type ConfigValue,
} from './config-value.js';
import type { Loader } from './documents.js';
import type { Parameters } from './parameters.js';
import type { MessengerSettings, MessengerTransport, ServiceDefinition } from '../../ir/symfony-settings.js';

const DEFAULT_BUS = 'messenger.bus.default';

interface Context extends Loader {
  readonly parameters: Parameters;
  readonly services: ReadonlyMap<string, ServiceDefinition>;
}

/** The settings so far. A transport's keys merge; a route's senders and a bus's middleware are replaced. */
interface Merged {
  readonly options: Map<string, string | null>;
  readonly transports: Map<string, ConfigMap>;
  readonly buses: Map<string, readonly Middleware[]>;
  readonly routing: Map<string, readonly string[]>;
}

interface Middleware {
  readonly id: string;
  readonly argument: string | null;
}

/** Reads values of one file, and reports those that are unknown. */
interface Reader {
  entries(value: ConfigValue | undefined, setting: string): readonly (readonly [string, ConfigValue])[];
  list(value: ConfigValue | undefined): readonly ConfigValue[];
  name(value: ConfigValue | undefined, setting: string): string | null;
}

export function readMessenger(documents: readonly ConfigDocument[], context: Context): MessengerSettings {
  const merged: Merged = { options: new Map(), transports: new Map(), buses: new Map(), routing: new Map() };
  for (const { file, content } of documents) {
    const framework = content.get('framework');
    mergeSection(merged, context.parameters.value(valueAt(framework, 'messenger')), readerOf(file, context));
  }
  const defaultBus = merged.options.get('default_bus') ?? [...merged.buses.keys()][0] ?? DEFAULT_BUS;
  if (!merged.buses.has(defaultBus)) merged.buses.set(defaultBus, []);
  const buses = [...merged.buses].map(([bus, list]) => [bus, list.map((each) => normalize(each, context))] as const);
  return {
    defaultBus,
    buses: new Map(buses.map(([bus, list]) => [bus, list.map(({ id }) => id)])),
    transactionManagers: new Map(
      buses.flatMap(([bus, list]) =>
        list.flatMap(({ id, argument }) =>
          id === 'doctrine_transaction' && argument !== null ? [[bus, argument] as const] : [],
        ),
      ),
    ),
    transports: new Map(
      [...merged.transports.keys()].map((name) => [name, toTransport(name, merged, context.parameters)]),
    ),
    routing: merged.routing,
  };
}

function readerOf(file: string, { workspace, parameters, report }: Context): Reader {
  const reader: Reader = {
    entries(written, setting) {
      const value = parameters.value(written);
      if (typeof value === 'string') reader.name(value, setting);
      else reportIfUnknown(value, `framework.messenger${setting}`, report);
      return entriesOf(value).map(([key, entry]) => [
        reader.name(key, setting) ?? key,
        parameters.value(entry) ?? null,
      ]);
    },
    list: (value) => toList(parameters.value(value)),
    name(value, setting) {
      const name = parameters.text(value);
      const text = workspace.read(file) ?? '';
      const isUnresolved = name === null && typeof value === 'string';
      const unknown = isUnresolved ? { unknownAt: { file, line: lineOf({ text }, text.indexOf(value)) } } : value;
      reportIfUnknown(unknown, `framework.messenger${setting}`, report);
      return name;
    },
  };
  return reader;
}

function mergeSection(merged: Merged, section: ConfigValue | undefined, reader: Reader): void {
  for (const [key, value] of reader.entries(section, '')) {
    const setting = `.${key}`;
    if (key === 'default_bus' || key === 'failure_transport') merged.options.set(key, reader.name(value, setting));
    if (!/^(?:serializer|transports|buses|routing)$/.test(key)) continue;
    for (const [name, entry] of reader.entries(value, setting)) {
      const inner = `${setting}.${name}`;
      if (key === 'transports') mergeTransport(merged, [name, entry], reader);
      else if (key === 'routing') merged.routing.set(withoutLeadingBackslash(name), sendersOf(entry, inner, reader));
      else if (key === 'buses')
        merged.buses.set(name, middlewareOf(entry, inner, reader) ?? merged.buses.get(name) ?? []);
      else if (name === 'default_serializer') merged.options.set(name, reader.name(entry, inner));
    }
  }
}

function mergeTransport({ transports }: Merged, [name, entry]: readonly [string, ConfigValue], reader: Reader): void {
  const entries =
    typeof entry === 'string' || isUnknown(entry)
      ? [['dsn', entry] as const]
      : reader.entries(entry, `.transports.${name}`);
  for (const [key, value] of entries) {
    const matters = key === 'outbox' || key === 'serializer' || (key === 'dsn' && isUnknown(value));
    if (matters) reader.name(value, `.transports.${name}.${key}`);
  }
  transports.set(name, new Map([...(transports.get(name) ?? []), ...entries]));
}

function sendersOf(entry: ConfigValue, setting: string, reader: Reader): readonly string[] {
  return reader
    .list(entry instanceof Map ? valueAt(entry, 'senders') : entry)
    .flatMap((sender) => reader.name(sender, setting)?.replace(/^messenger\.transport\./, '') ?? []);
}

/** Null if the entry does not list any, so that an earlier list stays. */
function middlewareOf(bus: ConfigValue, setting: string, reader: Reader): readonly Middleware[] | null {
  const list = valueAt(bus, 'middleware');
  if (list === undefined) return null;
  return reader.list(list).flatMap((entry) => {
    const [written, args] = !(entry instanceof Map)
      ? [entry, null]
      : entry.has('id')
        ? [entry.get('id'), entry.get('arguments')]
        : (reader.entries(entry, `${setting}.middleware`)[0] ?? []);
    const id = reader.name(written, `${setting}.middleware`);
    const [argument] = reader.list(args);
    return id === null
      ? []
      : [{ id: withoutLeadingBackslash(id), argument: typeof argument === 'string' ? argument : null }];
  });
}

/** Symfony's own middleware has a short name, a service id and a class. */
function normalize({ id, argument }: Middleware, { services }: Context): Middleware {
  const className = services.get(id)?.className ?? id;
  const isTransaction = className === 'Symfony\\Bridge\\Doctrine\\Messenger\\DoctrineTransactionMiddleware';
  if (isTransaction) return { id: 'doctrine_transaction', argument };
  return { id: services.has(id) ? id : id.replace(/^messenger\.middleware\./, ''), argument };
}

function toTransport(name: string, { transports, options }: Merged, parameters: Parameters): MessengerTransport {
  const transport = transports.get(name);
  const dsn = parameters.secretText(transport?.get('dsn'));
  const [, scheme = null, host = null] = /^([a-z][a-z\d+.-]*):\/\/(?:([\w.-]+)(?:[/?]|$))?/.exec(dsn) ?? [];
  const serializer = parameters.text(transport?.get('serializer')) ?? options.get('default_serializer') ?? null;
  const failureTransports = [...transports.values()].map((each) => parameters.text(each.get('failure_transport')));
  const outbox = transport?.get('outbox');
  return {
    kind: kindOf(scheme),
    scheme,
    connection: scheme === 'doctrine' ? host : null,
    outbox: typeof outbox === 'string' ? parameters.text(outbox) : null,
    serializer: serializer === 'messenger.transport.native_php_serializer' ? null : serializer,
    topic: topicOf(transport?.get('options'), parameters),
    hasConfirms: readConfirms(dsn, transport?.get('options')),
    isForFailures: options.get('failure_transport') === name || failureTransports.includes(name),
  };
}

/** As in Messenger, the DSN wins over the options, and an empty value means none. */
function readConfirms(dsn: string, options: ConfigValue | undefined): boolean | undefined {
  const timeout = /[?&]confirm_timeout=([^&]*)/.exec(dsn)?.[1] ?? valueAt(options, 'confirm_timeout');
  return timeout === undefined ? undefined : timeout !== '' && timeout !== null;
}

function topicOf(options: ConfigValue | undefined, parameters: Parameters): string | undefined {
  return [valueAt(options, 'producer'), options]
    .flatMap((each) => [valueAt(valueAt(each, 'topic'), 'name'), valueAt(each, 'topic'), valueAt(each, 'topic_name')])
    .flatMap((value) => (typeof value === 'string' ? (parameters.text(value) ?? []) : []))[0];
}

function kindOf(scheme: string | null): MessengerTransport['kind'] {
  if (scheme === null) return 'unknown';
  if (scheme === 'sync' || scheme === 'in-memory') return 'sync';
  return scheme === 'doctrine' ? 'doctrine' : 'broker';
}
