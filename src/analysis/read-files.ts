import { createHash } from 'node:crypto';
import type { SkippedFile } from '../core/report.js';
import { startParsing, workersFor, type Language, type ParsePool } from '../frontends/parse-pool.js';
import type { FileFacts } from '../ir/facts.js';
import type { Frontend, Reading } from '../ir/frontend.js';
import { fromJson, toJson } from '../ir/readings.js';
import { FEWEST_FILES, type Cache } from '../workspace/cache.js';
import type { Workspace } from '../workspace/workspace.js';

export interface FileReader {
  /** Announces files that will be read in this order, so that other threads can parse some of them. */
  parseAhead(language: Language, files: readonly string[]): void;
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
  const entries = new Map<string, Buffer | Reading>();
  const knownKeys = new Set<string>();
  let pool: ParsePool | undefined;
  const keys = new Map<string, string>();
  const keyFor = (file: string, text: string): string =>
    keys.getOrInsertComputed(file, () => keyOf(frontend, file, text));
  const readingOf = (file: string, text: string): Reading => {
    const known = cache?.get(keyFor(file, text)) ?? null;
    const ready = known ?? pool?.take(file) ?? null;
    const reading = (ready === null ? null : fromJson(file, ready)) ?? frontend.read(file, text);
    if (cache === undefined) return reading;
    entries.set(keyFor(file, text), ready ?? reading);
    if (known !== null) knownKeys.add(keyFor(file, text));
    return reading;
  };
  return {
    skipped,
    parseAhead(language, files) {
      const sources = files.flatMap((file) => {
        const text = read(file);
        return text === null || cache?.get(keyFor(file, text)) != null ? [] : { file, text };
      });
      const count = workersFor(sources);
      if (count > 0) pool = startParsing(language, sources, count);
    },
    read(file) {
      const text = read(file);
      if (text === null) return null;
      const reading = readingOf(file, text);
      const problem = 'facts' in reading ? reading.problem : reading.skipped;
      if (problem !== undefined) skipped.push(problem);
      return 'facts' in reading ? reading.facts : null;
    },
    done() {
      pool?.close();
      // Only a project that is large enough to be cached pays for writing its facts as JSON.
      const stored = entries.size < FEWEST_FILES ? [] : [...entries].flatMap(toBytes);
      if (stored.some(([key]) => !knownKeys.has(key))) cache?.replace(new Map(stored));
      entries.clear();
    },
  };
}

function toBytes([key, entry]: readonly [string, Buffer | Reading]): (readonly [string, Buffer])[] {
  if (Buffer.isBuffer(entry)) return [[key, entry]];
  const json = toJson(entry);
  return json === null ? [] : [[key, Buffer.from(json)]];
}

/** Equal for equal texts under one name that are read by the same code. */
function keyOf(frontend: FileFrontend, file: string, text: string): string {
  return createHash('sha1').update(`${frontend.version()}\0${file}\0${text}`).digest('base64');
}
