import { parseEnv } from 'node:util';

/** How the references in a value are filled in. */
export interface Expansion {
  readonly lookUp: (name: string) => string | undefined;
  /** Stands for a variable that is not set. Without it, the reference stays as it is written. */
  readonly unknown?: string;
}

/** Returns the variables of a `.env` file. A reference is looked up in the file first. */
export function parseDotenv(text: string, { lookUp, unknown }: Expansion): Record<string, string> {
  const written = parseEnv(text.replace(/^\uFEFF/, ''));
  const resolve = (name: string, open: readonly string[]): string | undefined => {
    const value = open.includes(name) ? undefined : written[name];
    if (value === undefined) return lookUp(name);
    return expandVariables(value, { lookUp: (other) => resolve(other, [...open, name]), unknown });
  };
  return Object.fromEntries(Object.keys(written).map((name) => [name, resolve(name, []) ?? '']));
}

const REFERENCE = /(?<!\\)\$(?:(\w+)|\{(\w+)(?::?[-=]((?:[^{}]|\{[^{}]*\})*)|:?\?[^}]*)?\}|\([^)]*\)?)/g;

/** Replaces `$NAME`, `${NAME}` and `${NAME:-default}`. The output of `$(command)` is not known. */
export function expandVariables(text: string, expansion: Expansion): string {
  return text.replace(REFERENCE, (reference, ...[bare, braced, fallback]: (string | undefined)[]) => {
    const value = expansion.lookUp(bare ?? braced ?? '');
    if (fallback !== undefined && (value === undefined || value === '')) return expandVariables(fallback, expansion);
    return value ?? expansion.unknown ?? reference;
  });
}
