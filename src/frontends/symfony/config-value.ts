import type { Place } from '../../core/place.js';
import type { SkippedFile } from '../../core/report.js';

/** Configuration as data, whether it was written in YAML or in PHP. */
export type ConfigValue = string | number | boolean | null | ConfigValue[] | ConfigMap | TaggedValue | UnknownValue;

export type ConfigMap = Map<string, ConfigValue>;

/** `!tagged_iterator app.handler`, or its PHP counterpart. */
export interface TaggedValue {
  readonly tag: string;
  readonly value: ConfigValue;
}

/** A value that only running the code would tell. It is a problem only where a setting depends on it. */
export interface UnknownValue {
  readonly unknownAt: Place;
  /** The constant that it is the value of. */
  readonly constant?: string;
  /** Under `UNKNOWN_KEY`, in YAML: the entries that it stands for, each by the constant that is its key. */
  readonly entries?: readonly (readonly [string, ConfigValue])[];
}

/** What one file, or one part of a file, says: `imports`, `parameters`, `services` and the bundles' keys. */
export interface ConfigDocument {
  readonly file: string;
  readonly content: ConfigMap;
}

/** A configuration file, and what is needed to read it. */
export interface ConfigSource {
  readonly file: string;
  readonly text: string;
  /** Returns the value of `App\Queues::MAIL`; undefined if it is unknown. */
  readonly constant: (name: string) => ConfigValue | undefined;
  readonly report: ReportProblem;
}

/** Collects what could not be read. */
export type ReportProblem = (place: Place, message: string, reason?: SkippedFile['reason']) => void;

/** Holds the entries of a map whose keys are unknown. No real key has a NUL in it. */
export const UNKNOWN_KEY = '\0';

export function isUnknown(value: unknown): value is UnknownValue {
  return typeof value === 'object' && value !== null && 'unknownAt' in value;
}

export function isTagged(value: unknown): value is TaggedValue {
  return typeof value === 'object' && value !== null && 'tag' in value;
}

/** Returns the value at a path of keys. An unknown value on the way is returned, since it may hold the rest. */
export function valueAt(value: ConfigValue | undefined, ...keys: readonly string[]): ConfigValue | undefined {
  let found = value;
  for (const key of keys) {
    if (isUnknown(found)) return found;
    found = found instanceof Map ? (found.has(key) ? found.get(key) : found.get(UNKNOWN_KEY)) : undefined;
  }
  return found;
}

/** Returns the entries of a map with known keys; none for any other value. */
export function entriesOf(value: ConfigValue | undefined): readonly (readonly [string, ConfigValue])[] {
  return value instanceof Map ? [...value].filter(([key]) => key !== UNKNOWN_KEY) : [];
}

/** Symfony accepts a single value for most lists. */
export function toList(value: ConfigValue | undefined): readonly ConfigValue[] {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : [value];
}

/** Reports a value that is unknown, or a map with an unknown key. `setting` names it for the user. */
export function reportIfUnknown(value: ConfigValue | undefined, setting: string, report: ReportProblem): void {
  const unknown = value instanceof Map ? value.get(UNKNOWN_KEY) : value;
  if (isUnknown(unknown)) report(unknown.unknownAt, `'${setting}' has a value that is only known at run time`);
}

export function withoutLeadingBackslash(name: string): string {
  return name.replace(/^\\/, '');
}
