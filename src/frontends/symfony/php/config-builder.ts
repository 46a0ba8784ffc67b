import { UNKNOWN_KEY, type ConfigMap, type ConfigValue } from '../config-value.js';
import type { Arguments, Configurator } from './values.js';

/** Methods that add a named entry, and the key of the map that holds the entries. */
const COLLECTIONS: ReadonlyMap<string, string> = new Map([
  ['transport', 'transports'],
  ['bus', 'buses'],
  ['routing', 'routing'],
  ['connection', 'connections'],
  ['entityManager', 'entity_managers'],
]);

/** Methods that take an array and return the builder of that section, not their own. */
const SECTIONS = /^(?:messenger|serializer|dbal|orm|retryStrategy|symfonySerializer|defaultMiddleware)$/;

/** Models a generated builder such as `FrameworkConfig`: it fills `map` as the equivalent YAML would. */
export function configBuilder(map: ConfigMap): Configurator {
  const self: Configurator = {
    call(method, args) {
      const collection = COLLECTIONS.get(method);
      if (collection !== undefined) return addEntry(sectionOf(map, collection), args) ?? self;
      if (method === 'middleware') return addMiddleware(map, args.at(0)) ?? self;
      const key = toSnakeCase(method);
      const value = args.at(0);
      if (value !== undefined) map.set(key, value);
      const isSection = value === undefined || (value instanceof Map && SECTIONS.test(method));
      return isSection ? configBuilder(sectionOf(map, key)) : self;
    },
  };
  return self;
}

export function toSnakeCase(name: string): string {
  return name.replace(/(?<=.)[A-Z]/g, '_$&').toLowerCase();
}

function sectionOf(map: ConfigMap, key: string): ConfigMap {
  const present = map.get(key);
  if (present instanceof Map) return present;
  const section: ConfigMap = new Map();
  map.set(key, section);
  return section;
}

/** Returns the entry's builder, or null if the entry was given as a scalar. */
function addEntry(entries: ConfigMap, args: Arguments): Configurator | null {
  const name = args.at(0);
  const value = args.at(1, 'value');
  if (typeof name !== 'string') {
    entries.set(UNKNOWN_KEY, { unknownAt: args.place });
    return configBuilder(new Map());
  }
  if (value !== undefined) entries.set(name, value);
  return value === undefined || value instanceof Map ? configBuilder(sectionOf(entries, name)) : null;
}

function addMiddleware(bus: ConfigMap, value: ConfigValue | undefined): Configurator | null {
  const entry = value ?? new Map<string, ConfigValue>();
  const present = bus.get('middleware');
  bus.set('middleware', [...(Array.isArray(present) ? present : []), entry]);
  return entry instanceof Map ? configBuilder(entry) : null;
}
