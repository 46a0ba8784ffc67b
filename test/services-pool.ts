import { ForksPoolWorker, type PoolRunnerInitializer, type PoolTask, type WorkerRequest } from 'vitest/node';
import { sharesWorker } from './suites.js';

const name = 'services';
/** A worker keeps the typings that it has parsed, and a large process is slow to start others. */
const MOST_FILES = 25;

class ServicesWorker extends ForksPoolWorker {
  override readonly name = name;
  private readonly files: string[] = [];

  override send(message: WorkerRequest): void {
    if (message.type === 'run') this.files.push(...message.context.files.map(({ filepath }) => filepath));
    super.send(message);
  }

  canReuse({ context }: PoolTask): boolean {
    if (this.files.length >= MOST_FILES) return false;
    return [...this.files, ...context.files.map(({ filepath }) => filepath)].every(sharesWorker);
  }
}

/** Gives each test file a process of its own, except those that share one. */
export const servicesPool: PoolRunnerInitializer = { name, createPoolWorker: (options) => new ServicesWorker(options) };
