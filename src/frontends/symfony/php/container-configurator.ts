import type { ConfigMap, ConfigValue } from '../config-value.js';
import { servicesConfigurator } from './services-configurator.js';
import type { Configurator } from './values.js';

/** Adds a top-level key, as a document of its own: a file may configure one bundle several times. */
export type AddSection = (key: string, value: ConfigValue) => void;

/** Models `ContainerConfigurator`, and what `ContainerBuilder` and a loader have in common with it. */
export function containerConfigurator(add: AddSection): Configurator {
  const section = (key: string): ConfigMap => {
    const map: ConfigMap = new Map();
    add(key, map);
    return map;
  };
  const self: Configurator = {
    call(method, args) {
      const first = args.at(0);
      switch (method) {
        case 'env':
          return 'prod';
        case 'getParameter':
          return first === 'kernel.environment' ? 'prod' : { unknownAt: args.place };
        case 'services':
          return servicesConfigurator(section('services'));
        case 'parameters':
          return parametersConfigurator(section('parameters'));
        case 'setParameter':
          return parametersConfigurator(section('parameters')).call('set', args);
        case 'setAlias':
          return servicesConfigurator(section('services')).call('alias', args);
        case 'import':
        case 'load':
          add('imports', [toImport(first ?? null, args.at(2, 'ignoreErrors') ?? false, args.place.line)]);
          return null;
        case 'extension':
        case 'loadFromExtension':
          if (typeof first !== 'string') return undefined;
          add(first, args.at(1, method === 'extension' ? 'config' : 'values') ?? null);
          return self;
        default:
          return /^add(?:Object)?Resource$/.test(method) ? self : undefined;
      }
    },
  };
  return self;
}

function toImport(resource: ConfigValue, ignoresErrors: ConfigValue, line: number): ConfigMap {
  return new Map([
    ['resource', resource],
    ['ignore_errors', ignoresErrors],
    ['line', line],
  ]);
}

function parametersConfigurator(parameters: ConfigMap): Configurator {
  const self: Configurator = {
    call(method, args) {
      const name = args.at(0);
      if (method === 'set' && typeof name === 'string') parameters.set(name, args.at(1) ?? null);
      return self;
    },
  };
  return self;
}
