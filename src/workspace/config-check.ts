import * as z from 'zod';
import { ConfigError } from '../core/errors.js';
import { nearestNames } from '../core/nearest.js';
import { configSchema } from './config-schema.js';
import type { ConfigDraft } from './config.js';
import { isObject } from './json.js';

/** Checks a parsed `outboxify.json`; throws a ConfigError at the first thing that is wrong. */
export function checkConfig(value: unknown, file: string): Partial<ConfigDraft> {
  const result = configSchema.safeParse(value, { reportInput: true, error: (issue) => nameExpected(issue, file) });
  if (!result.success) throw toInvalidValue(result.error.issues[0] as z.core.$ZodIssue, file);
  const { $schema: _, ...draft } = result.data;
  return draft;
}

const TYPE_NAMES: Readonly<Record<string, string>> = { array: 'a list', boolean: 'true or false' };

/** Says what a value should be, where the schema has no words for that. Throws for an unknown field. */
function nameExpected(issue: z.core.$ZodRawIssue, file: string): string {
  if (issue.code === 'unrecognized_keys') {
    const known = Object.keys((issue.inst as z.ZodObject).shape);
    throw toUnknownField([...(issue.path ?? []), ...issue.keys.slice(0, 1)], known, file);
  }
  if (issue.code === 'invalid_value') return issue.values.map(show).join(', ');
  return TYPE_NAMES[String(issue['expected'])] ?? 'an object';
}

function toInvalidValue(issue: z.core.$ZodIssue, file: string): ConfigError {
  const { path, message, input } = issue;
  // A connection string in this place has a password.
  const shown = path.at(-1) === 'databaseUrlEnv' && typeof input === 'string' ? '…' : input;
  const problem = input === undefined ? 'to be there, it is missing' : `${message}, found ${show(shown)}`;
  const choices = issue.code === 'invalid_value' ? issue.values.map(String) : [];
  const [near] = typeof input === 'string' ? nearestNames(input, choices) : [];
  const suggestion = near === undefined ? '' : ` Did you mean '${near}'?`;
  return new ConfigError(`'${z.core.toDotPath(path) || 'the file'}' in '${file}': expected ${problem}.${suggestion}`, {
    code: 'config-invalid',
    hint:
      choices.length > 1
        ? `Use one of: ${choices.join(', ')}.`
        : `Correct it in '${file}', or leave the field out to have it detected.`,
    file,
  });
}

function toUnknownField(path: readonly PropertyKey[], known: readonly string[], file: string): ConfigError {
  const [near] = nearestNames(String(path.at(-1)), known);
  const fields = known.filter((name) => name !== '$schema').map(show);
  return new ConfigError(
    `'${z.core.toDotPath(path)}' in '${file}' is no field of the configuration${near ? `; '${near}' is meant` : ''}.`,
    { code: 'config-unknown-field', hint: `Known here: ${fields.join(', ')}.`, file },
  );
}

function show(value: unknown): string {
  if (typeof value === 'string') return `'${value.length > 60 ? `${value.slice(0, 60)}…` : value}'`;
  if (Array.isArray(value)) return 'a list';
  return isObject(value) ? 'an object' : String(value);
}
