// Two PHP processes that take turns statement by statement, so that a race has the same outcome on a busy machine.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import type { Message } from './host.js';

export interface Response {
  readonly error: string | null;
  /** The request left a transaction open. */
  readonly isOpen: boolean;
  readonly sent: readonly Message[];
}

export interface Pair {
  readonly database: pg.Client;
  /** Calls `handle(1, 2)` and `handle(2, 1)`. The first call is `lead` statements ahead. */
  race(controller: string, lead: number): Promise<readonly Response[]>;
  close(): Promise<void>;
}

class Worker {
  /** The last line: the id of its database session, `null` before a statement, or a response. Undefined while it works. */
  private line: string | undefined;
  private session = 0;
  private errors = '';

  constructor(
    readonly child: ChildProcessWithoutNullStreams,
    private readonly database: pg.Client,
  ) {
    createInterface(child.stdout).on('line', (line) => (this.line = line));
    child.stderr.on('data', (chunk) => (this.errors += String(chunk)));
  }

  get response(): Response | null {
    return JSON.parse(this.line ?? 'null') as Response | null;
  }

  async boot(): Promise<void> {
    await this.settle();
    this.session = Number(this.line);
  }

  async send(text: string): Promise<void> {
    this.line = undefined;
    this.child.stdin.write(`${text}\n`);
    await this.settle();
  }

  /** Lets it run one statement, unless it is blocked or done. */
  async step(): Promise<void> {
    await this.settle();
    if (this.line === 'null') await this.send('');
  }

  /** Waits until it has printed a line, or waits for a lock. */
  private async settle(): Promise<void> {
    while (this.line === undefined) {
      if (this.child.exitCode !== null) throw new Error(`PHP has ended: ${this.errors}`);
      await pause(this.session === 0 ? 20 : 1);
      const { rows } = await this.database.query('SELECT unnest(pg_blocking_pids($1))', [this.session]);
      if (rows.length > 0) return;
    }
  }
}

export async function startPair(url: string, start: () => ChildProcessWithoutNullStreams): Promise<Pair> {
  const database = new pg.Client({ connectionString: url });
  await database.connect();
  const [first, second] = [new Worker(start(), database), new Worker(start(), database)];
  for (const worker of [first, second]) await worker.boot();
  return {
    database,
    async race(controller, lead) {
      await first.send(JSON.stringify([controller, [1, 2]]));
      await second.send(JSON.stringify([controller, [2, 1]]));
      for (let turn = 0; first.response === null || second.response === null; turn += 1) {
        await first.step();
        if (turn >= lead) await second.step();
      }
      return [first.response, second.response];
    },
    async close() {
      for (const { child } of [first, second]) child.kill();
      await database.end();
    },
  };
}
