/** Plans handlers on worker threads. They work from the end of the list, until they meet the main thread. */
import { totalmem } from 'node:os';
import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads';
import type { Config } from '../../core/config.js';
import type { Finding } from '../../core/finding.js';
import { countSpareCores } from '../../frontends/parse-pool.js';
import type { RewriteVerdict } from '../../plan/checklist.js';
import { readKeptAnswers } from '../../workspace/answers.js';
import { defaultConfig } from '../../workspace/config.js';
import { cacheKey, isCurrent, type Recorded } from '../../workspace/result-cache.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { PreviewOf } from '../explain/preview.js';

export interface PlanRequest {
  readonly config: Config;
  readonly paths: readonly string[];
  readonly handlers: Handlers;
}

type Handlers = readonly (readonly Finding[])[];

export interface PlanJob extends Omit<PlanRequest, 'handlers'> {
  readonly root: string;
  /** See `stateOf`. */
  readonly state: string;
  /** `tablesOf` tells this by identity, which a copy loses. */
  readonly hasDefaultTables: boolean;
  /** Shared by all threads: 1 for each handler that one of them has begun. */
  readonly begun: Int32Array;
  readonly results: MessagePort;
}

/** By the id of the finding. */
export type Verdicts = ReadonlyMap<string, RewriteVerdict>;

/** `seen` has the files that the worker has read since its last message. */
export interface PlannedHandler extends Recorded<Verdicts> {
  readonly index: number;
}

export interface PlanPool {
  /** Returns what a worker has planned. Null: the caller plans the handler. Handlers should be asked for in their order. */
  take(index: number): Verdicts | null;
  close(): void;
}

/** A worker loads the analysis and parses sources for itself, which pays only for this many handlers. */
const HANDLERS_PER_WORKER = 40;
const MOST_WORKERS = 2;
/** What the machine must have for each thread, in bytes. */
const MEMORY_PER_THREAD = 3 * 1024 ** 3;

/** Returns how many workers are worth starting. They get the analysis from the cache. */
export function plannersFor({ caches }: Workspace, handlers: number): number {
  if (caches === undefined) return 0;
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const threads = Math.min(1 + countSpareCores(), Math.floor(memory / MEMORY_PER_THREAD));
  return Math.max(0, Math.min(MOST_WORKERS, threads - 1, Math.floor(handlers / HANDLERS_PER_WORKER)));
}

/** One plan covers all findings of a handler. */
export function groupByHandler(findings: readonly Finding[]): Handlers {
  return [...Map.groupBy(findings, ({ handler }) => `${handler.file}:${handler.span.start}`).values()];
}

export function toVerdicts(findings: readonly Finding[], previewOf: PreviewOf): Verdicts {
  return new Map(
    findings.map((finding) => {
      const { possible, reasons, questions, protection, causes, form } = previewOf(finding);
      return [finding.id, { possible, reasons, questions, protection, causes, form }];
    }),
  );
}

/** Returns a key of what a plan depends on besides the texts that it reads. */
export function stateOf(workspace: Workspace, handlers: Handlers): string {
  return cacheKey(workspace, [readKeptAnswers(workspace), handlers.flat().map(({ id }) => id)]);
}

/** Starts the workers. The caller never waits for one, so a worker that is slow or fails costs only time. */
export function startPlanning(workspace: Workspace, { config, paths, handlers }: PlanRequest, count: number): PlanPool {
  const begun = new Int32Array(new SharedArrayBuffer(4 * handlers.length));
  const hasDefaultTables = config.tables === defaultConfig.tables;
  const job = { config, paths, root: workspace.root, hasDefaultTables, begun };
  const workers = Array.from(
    { length: count },
    () => startWorker({ ...job, state: stateOf(workspace, handlers) }) ?? [],
  ).flat();
  const ports = new Set(workers.map(({ port }) => port));
  const planned = new Map<number, Verdicts>();
  const receive = (port: MessagePort): void => {
    for (let next = receiveMessageOnPort(port); next !== undefined; next = receiveMessageOnPort(port)) {
      const message = next.message as PlannedHandler;
      // Reading the worker's files here also makes the cached verdicts depend on them.
      if (!isCurrent(workspace, message)) return void ports.delete(port);
      planned.set(message.index, message.found);
    }
  };
  return {
    take(index) {
      Atomics.store(begun, index, 1);
      ports.forEach(receive);
      return planned.get(index) ?? null;
    },
    close() {
      for (const { worker, port } of workers) {
        port.close();
        void worker.terminate();
      }
    },
  };
}

function startWorker(job: Omit<PlanJob, 'results'>): { readonly worker: Worker; readonly port: MessagePort } | null {
  try {
    const { port1: port, port2: results } = new MessageChannel();
    const worker = new Worker(new URL('./plan-worker.js', import.meta.url), {
      workerData: { ...job, results } satisfies PlanJob,
      transferList: [results],
      execArgv: [],
      // With less stack than the main thread, a worker leaves deeply nested code to it, and the result is the same.
      resourceLimits: { stackSizeMb: 1 },
    });
    worker.on('error', () => undefined).unref();
    return { worker, port };
  } catch {
    // Node's permission model, or a limit on threads.
    return null;
  }
}
