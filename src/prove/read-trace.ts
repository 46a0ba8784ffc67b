import { toObject } from '../workspace/json.js';
import { readLines } from '../workspace/scratch.js';
import type { TraceRecord } from './record.js';

/** Returns the records in a trace folder, each in its last version. */
export function readTrace(folder: string): readonly TraceRecord[] {
  const records = readLines(folder, '.jsonl').flatMap(parseLine);
  const latest = new Map(records.map((record) => [record.id, record]));
  return [...latest.values()].filter(({ outcome }) => outcome !== 'repeated');
}

/** A process that is killed may leave half a line. */
function parseLine(line: string): readonly TraceRecord[] {
  try {
    const value: unknown = JSON.parse(line);
    const { version, statements, messages } = toObject(value);
    return version === 1 && Array.isArray(statements) && Array.isArray(messages) ? [value as TraceRecord] : [];
  } catch {
    return [];
  }
}
