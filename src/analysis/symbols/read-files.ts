import { createHash } from 'node:crypto';
import type { SkippedFile } from '../../core/report.js';
import type { FileFacts } from '../../ir/facts.js';
import type { Frontend, Reading } from '../../ir/frontend.js';
import { FEWEST_FILES, type Cache } from '../../workspace/cache.js';
import type { Workspace } from '../../workspace/workspace.js';

export interface FileReader {
  /** Facts of a file; null: it is not there, or passed over. */
  read(file: string): FileFacts | null;
  /** Why files were passed over. */
  readonly skipped: readonly SkippedFile[];
  /** All files have been read: what they say is kept for the next time. */
  done(): void;
}

type FileFrontend = Pick<Frontend, 'read' | 'version'>;

/** Reads the files of a workspace: one that an earlier run has read is not parsed again. */
export function fileReader(read: Workspace['read'], cache: Cache | undefined, frontend: FileFrontend): FileReader {
  const skipped: SkippedFile[] = [];
  const entries = new Map<string, Buffer>();
  let isNew = false;
  const readingOf = (file: string, text: string): Reading => {
    if (cache === undefined) return frontend.read(file, text);
    const key = keyOf(frontend, file, text);
    const known = cache.get(key);
    const reading = (known === null ? null : restored(file, known)) ?? frontend.read(file, text);
    const bytes = known ?? toBytes(reading);
    if (bytes !== null) entries.set(key, bytes);
    isNew ||= bytes !== known;
    return reading;
  };
  return {
    skipped,
    read(file) {
      const text = read(file);
      if (text === null) return null;
      const reading = readingOf(file, text);
      const problem = 'facts' in reading ? reading.problem : reading.skipped;
      if (problem !== undefined) skipped.push(problem);
      return 'facts' in reading ? reading.facts : null;
    },
    done() {
      if (isNew && entries.size >= FEWEST_FILES) cache?.replace(entries);
      entries.clear();
    },
  };
}

/** Equal for equal texts under one name that are read by the same code. */
function keyOf(frontend: FileFrontend, file: string, text: string): string {
  return createHash('sha1').update(`${frontend.version()}\0${file}\0${text}`).digest('base64');
}

/** Null: it is not kept. Whether a file can be parsed may depend on the stack that is left, and facts may nest deeper than they can be written. */
function toBytes(reading: Reading): Buffer | null {
  if ('skipped' in reading && reading.skipped.reason === 'unparsable') return null;
  try {
    return Buffer.from(JSON.stringify(reading));
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** A table without a prototype comes back with one. Null: it can't be read. */
function restored(file: string, bytes: Buffer): Reading | null {
  try {
    const reading = JSON.parse(bytes.toString()) as Reading;
    if ('skipped' in reading) return reading;
    return {
      ...reading,
      facts: {
        ...reading.facts,
        file,
        declarations: Object.assign(Object.create(null) as object, reading.facts.declarations),
      },
    };
  } catch {
    return null;
  }
}
