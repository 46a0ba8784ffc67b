import { createHash } from 'node:crypto';
import type { SkippedFile } from '../../core/report.js';
import { ts } from '../../core/typescript.js';
import { FEWEST_FILES } from '../../workspace/cache.js';
import { buildOf } from '../../workspace/package.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { FileFacts } from '../facts.js';
import { builtBy } from '../typescript/built.js';
import { withoutFlow } from '../typescript/flow.js';
import { readFacts } from '../typescript/facts.js';
import { LARGEST_SOURCE, parseScript, syntaxErrorOf } from '../typescript/parse.js';

/** What a file says, or why it is passed over. */
type Reading = { readonly facts: FileFacts } | { readonly skipped: SkippedFile };

export interface FileReader {
  /** Facts of a file; null: it is not there, or passed over. */
  read(file: string): FileFacts | null;
  /** Why files were passed over. */
  readonly skipped: readonly SkippedFile[];
  /** All files have been read: what they say is kept for the next time. */
  done(): void;
}

/** Reads the files of a workspace: one that an earlier run has read is not parsed again. */
export function fileReader({ caches, read }: Workspace): FileReader {
  const cache = caches?.facts;
  const skipped: SkippedFile[] = [];
  const entries = new Map<string, Buffer>();
  let isNew = false;
  const readingOf = (file: string, text: string): Reading => {
    if (cache === undefined) return readSource(file, text);
    const key = keyOf(file, text);
    const known = cache.get(key);
    const reading = (known === null ? null : restored(file, known)) ?? readSource(file, text);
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
      if ('facts' in reading) return reading.facts;
      skipped.push(reading.skipped);
      return null;
    },
    done() {
      if (isNew && entries.size >= FEWEST_FILES) cache?.replace(entries);
      entries.clear();
    },
  };
}

let reader: string | null = null;

/** Equal for equal texts under one name that are read by the same code. */
function keyOf(file: string, text: string): string {
  reader ??= [buildOf('analysis'), ts.version].join('\0');
  return createHash('sha1').update(`${reader}\0${file}\0${text}`).digest('base64');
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

function readSource(file: string, text: string): Reading {
  if (text.length > LARGEST_SOURCE)
    return {
      skipped: {
        file,
        reason: 'too-large',
        message: `'${file}' has ${text.length} characters: passed over as generated code.`,
      },
    };
  const built = builtBy(file, text);
  if (built !== null)
    return {
      skipped: {
        file,
        reason: 'built',
        message: `'${file}' is ${built}. It is passed over: its sources are what is to be read.`,
      },
    };
  try {
    const source = parseScript(file, text);
    const error = syntaxErrorOf(source);
    if (error === null) return { facts: readFacts(file, source) };
    const plain = withoutFlow(text);
    return plain === null ? unparsable(file, error) : readSource(file, plain);
  } catch (error) {
    // Nesting deeper than the stack: the file is passed over, the scan goes on.
    return unparsable(
      file,
      error instanceof RangeError
        ? 'it nests code too deeply.'
        : error instanceof Error
          ? error.message
          : String(error),
    );
  }
}

function unparsable(file: string, error: string): Reading {
  return { skipped: { file, reason: 'unparsable', message: `'${file}' can't be parsed: ${error}` } };
}
