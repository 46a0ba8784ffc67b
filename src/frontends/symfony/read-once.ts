/** The analysis, the migration and the rewrites all read the configuration, through different overlays of the project. */
import { isDeepStrictEqual } from 'node:util';
import { oncePerFileText } from '../../core/memo.js';
import { parsePhp } from '../php/parse.js';
import type { ConfigDocument, ConfigSource, ConfigValue, ReportProblem } from './config-value.js';

type Reader = (source: ConfigSource) => readonly ConfigDocument[];

interface Reading {
  readonly documents: readonly ConfigDocument[];
  readonly constants: ReadonlyMap<string, ConfigValue | undefined>;
  readonly problems: readonly Parameters<ReportProblem>[];
}

/** Parses a class whose constants the configuration uses. */
export const parseClassFile = oncePerFileText(parsePhp);

const slotOf = oncePerFileText((): { reading?: Reading } => ({}));

/** Returns a file's last reading if its text and the constants that it uses are the same. Nobody may change the documents. */
export function readOnce(source: ConfigSource, read: Reader): readonly ConfigDocument[] {
  const slot = slotOf(source.file, source.text);
  if (slot.reading === undefined || !hasSameConstants(source, slot.reading)) slot.reading = record(source, read);
  for (const problem of slot.reading.problems) source.report(...problem);
  return slot.reading.documents;
}

function hasSameConstants({ constant }: ConfigSource, { constants }: Reading): boolean {
  // A deep comparison ignores the order of a map's keys.
  const ordered = (value: unknown): unknown =>
    value instanceof Map || Array.isArray(value) ? [value instanceof Map, ...[...value].map(ordered)] : value;
  return [...constants].every(([name, value]) => isDeepStrictEqual(ordered(constant(name)), ordered(value)));
}

function record(source: ConfigSource, read: Reader): Reading {
  const constants = new Map<string, ConfigValue | undefined>();
  const problems: Parameters<ReportProblem>[] = [];
  const constant = (name: string): ConfigValue | undefined => constants.set(name, source.constant(name)).get(name);
  const documents = read({ ...source, constant, report: (...problem) => problems.push(problem) });
  return { documents, constants, problems };
}
