import { entriesOf, toList, UNKNOWN_KEY, type ConfigMap, type ConfigValue } from '../config-value.js';
import type { Arguments, Configurator } from './values.js';

/** Models `$container->services()`: it fills `services` as the equivalent YAML would. */
export function servicesConfigurator(services: ConfigMap): Configurator {
  const instanceRules: ConfigMap = new Map();
  services.set('_instanceof', instanceRules);

  const self: Configurator = {
    call(method, args) {
      const withSecond = (key: string, name: string): ConfigMap => new Map([[key, args.at(1, name) ?? null]]);
      const define = (target: ConfigMap, id: ConfigValue | undefined, entries: ConfigMap): Configurator => {
        if (typeof id === 'string') {
          // The order decides whether a `resource` replaces a definition.
          target.delete(id);
          target.set(id, entries);
        } else target.set(UNKNOWN_KEY, { unknownAt: args.place });
        return definitionConfigurator(entries, self);
      };
      switch (method) {
        case 'defaults':
          return define(services, '_defaults', new Map());
        case 'instanceof':
          return define(instanceRules, args.at(0), new Map());
        case 'set':
          return define(services, args.at(0, 'id') ?? args.at(1, 'class'), withSecond('class', 'class'));
        case 'alias':
          return define(services, args.at(0, 'id'), withSecond('alias', 'referencedId'));
        case 'load':
          return define(services, args.at(0, 'namespace'), withSecond('resource', 'resource'));
        case 'get': {
          const id = args.at(0);
          const definition = typeof id === 'string' ? services.get(id) : undefined;
          // A class that `load` has registered has no entry yet.
          return definition instanceof Map ? definitionConfigurator(definition, self) : define(services, id, new Map());
        }
        case 'remove': {
          const id = args.at(0);
          if (typeof id !== 'string') return undefined;
          services.delete(id);
          return self;
        }
        default:
          return undefined;
      }
    },
  };
  return self;
}

/** Methods that set one key of a definition, with the value that they have without an argument. */
const SETTERS: ReadonlyMap<string, readonly [key: string, fallback: ConfigValue]> = new Map([
  ['class', ['class', null]],
  ['args', ['arguments', null]],
  ['autowire', ['autowire', true]],
  ['autoconfigure', ['autoconfigure', true]],
  ['factory', ['factory', null]],
  ['abstract', ['abstract', true]],
  ['decorate', ['decorates', null]],
  ['parent', ['parent', null]],
  ['exclude', ['exclude', null]],
]);

function definitionConfigurator(definition: ConfigMap, services: Configurator): Configurator {
  const self: Configurator = {
    call(method, args) {
      if (/^(?:defaults|instanceof|set|alias|load|get|remove|stack)$/.test(method)) return services.call(method, args);
      const setter = SETTERS.get(method);
      if (setter !== undefined) definition.set(setter[0], args.at(0) ?? setter[1]);
      if (method === 'arg') setEntry(definition, 'arguments', args);
      if (method === 'bind') setEntry(definition, 'bind', args);
      if (method === 'tag') {
        const tag: ConfigMap = new Map([...entriesOf(args.at(1, 'attributes')), ['name', args.at(0, 'name') ?? null]]);
        definition.set('tags', [...toList(definition.get('tags')), tag]);
      }
      return self;
    },
  };
  return self;
}

function setEntry(definition: ConfigMap, key: string, args: Arguments): void {
  const present = definition.get(key);
  const entries: ConfigMap = new Map(
    Array.isArray(present) ? present.map((value, index) => [String(index), value]) : entriesOf(present),
  );
  const name = args.at(0);
  if (typeof name === 'string' || typeof name === 'number') entries.set(String(name), args.at(1) ?? null);
  definition.set(key, entries);
}
