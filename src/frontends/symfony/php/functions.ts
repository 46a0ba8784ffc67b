import { joinPath } from '../../../workspace/paths.js';
import type { ConfigValue } from '../config-value.js';
import type { Arguments, Configurator, PhpValue } from './values.js';

/** Returns the result of a function that configuration files commonly call; undefined for any other. */
export function callFunction(name: string, args: Arguments): PhpValue | undefined {
  const first = args.at(0) ?? null;
  if (/^(?:tagged(?:_iterator|_locator)?|inline_service|service_locator|service_closure|iterator|expr)$/.test(name))
    return constantConfigurator({ tag: name, value: first });
  if (name === 'array_merge') return merge(args.all);
  if (typeof first !== 'string') return undefined;
  switch (name) {
    case 'service':
    case 'ref':
      return constantConfigurator(`@${first}`);
    case 'param':
      return `%${first}%`;
    case 'env':
      return environmentConfigurator(first);
    case 'realpath':
      return joinPath(first);
    case 'dirname':
      return parentFolder(first, args.at(1, 'levels') ?? 1);
    case 'sprintf':
      return format(first, args.all.slice(1));
    default:
      return undefined;
  }
}

/** Its methods, such as `nullOnInvalid()`, change nothing that matters here. */
function constantConfigurator(value: ConfigValue): Configurator {
  const self: Configurator = { call: () => self, toValue: () => value };
  return self;
}

/** `env('DSN')->default('fallback')` is `%env(default:fallback:DSN)%`. */
function environmentConfigurator(expression: string): Configurator {
  return {
    call(method, { all }) {
      if (!all.every((argument) => typeof argument === 'string')) return undefined;
      return environmentConfigurator([method, ...all, expression].join(':'));
    },
    toValue: () => `%env(${expression})%`,
  };
}

function parentFolder(path: string, levels: ConfigValue): string | undefined {
  return typeof levels === 'number' && levels > 0 && levels < 64 ? joinPath(path, '../'.repeat(levels)) : undefined;
}

function format(template: string, values: readonly ConfigValue[]): string | undefined {
  const texts = values.flatMap((value) => (typeof value === 'object' ? [] : [String(value)]));
  if (texts.length < values.length || /%/.test(template.replace(/%[sd%]/g, ''))) return undefined;
  return template.replace(/%[sd%]/g, (token) => (token === '%%' ? '%' : (texts.shift() ?? '')));
}

function merge(arrays: readonly ConfigValue[]): ConfigValue | undefined {
  const filled = arrays.filter((array) => !Array.isArray(array) || array.length > 0);
  if (filled.every((array) => Array.isArray(array))) return filled.flat();
  return filled.every((array) => array instanceof Map) ? new Map(filled.flatMap((map) => [...map])) : undefined;
}
