import { entriesOf, valueAt, type ConfigDocument, type ConfigValue } from './config-value.js';
import { UNKNOWN_TEXT, type Environment } from './environment.js';

/** Resolves the `%placeholders%` of a container. */
export interface Parameters {
  /** Replaces parameters, but no environment variables. Null if the value is no scalar or is not fully known. */
  text(value: ConfigValue | undefined): string | null;
  /** Replaces a value that is just one parameter, which may be a list or a map. */
  value(value: ConfigValue | undefined): ConfigValue | undefined;
  /** Also replaces environment variables, so the result may hold a password. Unknown parts are `UNKNOWN_TEXT`. */
  secretText(value: ConfigValue | undefined): string;
}

/** Ends a parameter that refers to itself. */
const MAX_DEPTH = 8;

export function readParameters(documents: readonly ConfigDocument[], environment: Environment): Parameters {
  const parameters = new Map<string, ConfigValue>([
    ['kernel.environment', 'prod'],
    ...documents.flatMap(({ content }) => entriesOf(valueAt(content, 'parameters'))),
  ]);

  function resolve(value: ConfigValue | undefined, withVariables: boolean, depth: number): string {
    if (value === undefined || typeof value === 'object' || depth > MAX_DEPTH) return UNKNOWN_TEXT;
    return String(value).replace(/%%|%([^%\s]+)%/g, (_, name?: string) => {
      if (name === undefined) return '%';
      const variable = /^env\((.*)\)$/.exec(name)?.[1];
      if (variable === undefined) return resolve(parameters.get(name), withVariables, depth + 1);
      return (withVariables ? processed(variable.split(':'), depth + 1) : null) ?? UNKNOWN_TEXT;
    });
  }

  /** Applies the processors of `%env(default:fallback:resolve:NAME)%`. Null if the variable is not set. */
  function processed([first = '', ...rest]: readonly string[], depth: number): string | null {
    if (rest.length === 0) return variableOf(first, depth);
    if (first === 'default') {
      const value = processed(rest.slice(1), depth);
      return value === null || value === '' ? resolve(parameters.get(rest[0] ?? ''), true, depth) : value;
    }
    const value = processed(rest, depth);
    if (value === null || first === 'string') return value;
    if (first === 'trim') return value.trim();
    return first === 'resolve' ? resolve(value, true, depth) : UNKNOWN_TEXT;
  }

  function variableOf(name: string, depth: number): string | null {
    const fallback = parameters.get(`env(${name})`) ?? null;
    const set = environment.variables.get(name);
    if (set !== undefined && set !== '') return set;
    const declared = set ?? (fallback === null ? '' : resolve(fallback, true, depth));
    return declared === '' ? (environment.examples.get(name) ?? null) : declared;
  }

  function whole(value: ConfigValue | undefined, depth: number): ConfigValue | undefined {
    const name = typeof value === 'string' ? /^%([^%\s()]+)%$/.exec(value)?.[1] : undefined;
    return name === undefined || !parameters.has(name) || depth > MAX_DEPTH
      ? value
      : whole(parameters.get(name), depth + 1);
  }

  return {
    text(value) {
      const text = resolve(value, false, 0);
      return text.includes(UNKNOWN_TEXT) ? null : text;
    },
    value: (value) => whole(value, 0),
    secretText: (value) => resolve(value, true, 0),
  };
}
