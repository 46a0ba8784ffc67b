import { availableParallelism } from 'node:os';
import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads';

export type Language = 'typescript' | 'php';

export interface Source {
  readonly file: string;
  readonly text: string;
}

export interface ParseJob {
  readonly sources: readonly Source[];
  /** Shared by all threads, with the indexes below. */
  readonly positions: Int32Array;
  readonly results: MessagePort;
}

/** How many sources the main thread has started, from the front. */
export const STARTED = 0;
/** How many sources no worker has taken, from the back. */
export const LEFT = 1;

export interface Parsed {
  readonly file: string;
  /** The reading, as JSON. */
  readonly bytes: Uint8Array;
}

export interface ParsePool {
  /** Returns what a worker has read. Null: the caller parses the file. Files should be asked for in their order. */
  take(file: string): Buffer | null;
  close(): void;
}

/** A worker loads its own parser, which pays only for this many characters. */
const CHARACTERS_PER_WORKER = 2_000_000;
/** Each one holds a parser and a copy of the texts. */
const MOST_WORKERS = 2;

/** The main thread needs one core, and V8's compiler and collector use another. A worker repeats much of their work. */
export function countSpareCores(): number {
  return Math.max(0, availableParallelism() - 2);
}

/** Returns how many workers are worth starting. */
export function workersFor(sources: readonly Source[]): number {
  const characters = sources.reduce((sum, { text }) => sum + text.length, 0);
  return Math.min(MOST_WORKERS, countSpareCores(), Math.floor(characters / CHARACTERS_PER_WORKER));
}

/** Parses sources on worker threads. The caller never waits for one, so a worker that is slow or fails costs only time. */
export function startParsing(language: Language, sources: readonly Source[], count: number): ParsePool {
  const positions = new Int32Array(new SharedArrayBuffer(8));
  positions[LEFT] = sources.length;
  const workers = Array.from({ length: count }, () => startWorker(language, { sources, positions }) ?? []).flat();
  const indexes = new Map(sources.map(({ file }, index) => [file, index]));
  const parsed = new Map<string, Uint8Array>();
  return {
    take(file) {
      const index = indexes.get(file);
      if (index === undefined) return null;
      Atomics.store(positions, STARTED, index + 1);
      for (const { port } of workers)
        for (let next = receiveMessageOnPort(port); next !== undefined; next = receiveMessageOnPort(port)) {
          const message = next.message as Parsed;
          parsed.set(message.file, message.bytes);
        }
      const bytes = parsed.get(file);
      parsed.delete(file);
      return bytes === undefined ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    close() {
      for (const { worker, port } of workers) {
        port.close();
        void worker.terminate();
      }
    },
  };
}

function startWorker(
  language: Language,
  job: Omit<ParseJob, 'results'>,
): { readonly worker: Worker; readonly port: MessagePort } | null {
  try {
    const worker = new Worker(new URL('./parse-worker.js', import.meta.url), {
      workerData: language,
      execArgv: [],
      // With less stack than the main thread, a worker leaves deeply nested code to it, and the result is the same.
      resourceLimits: { stackSizeMb: 0.7, maxYoungGenerationSizeMb: 24 },
    });
    worker.on('error', () => undefined).unref();
    const { port1: port, port2: results } = new MessageChannel();
    worker.postMessage({ ...job, results } satisfies ParseJob, [results]);
    return { worker, port };
  } catch {
    // Node's permission model, or a limit on threads.
    return null;
  }
}
