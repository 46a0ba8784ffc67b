// Starts, kills and restarts the user's commands with the observers in them, and collects what those report.
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CancelledError, ToolError } from '../core/errors.js';
import { findErrorLines } from '../prove/error-lines.js';
import { requirePreload } from '../prove/preload.js';
import { packageRoot } from '../workspace/package.js';
import { startGroup, type ProcessGroup } from '../workspace/process-group.js';
import { createScratchFolder, followLines, removeScratch, replaceScratch, writeScratch } from '../workspace/scratch.js';
import { stopSignals } from '../workspace/signals.js';
import type { CrashEvent, KillOrder, Plan } from './events.js';
import { isReady, listSignals, type Signals } from './readiness.js';

export interface Commands {
  readonly cwd: string;
  readonly start: readonly string[];
  readonly reset: string | undefined;
  readonly script: readonly string[];
  readonly hosts: readonly string[];
}

export interface Launch extends ProcessGroup {
  readonly number: number;
  readonly startedAt: number;
  /** What its processes have reported. */
  readonly events: CrashEvent[];
}

const startLimitMs = 180_000;
const commandLimitMs = 600_000;

/** The clock of the events. */
export const now = (): number => performance.timeOrigin + performance.now();

export class ObservedService {
  readonly events: CrashEvent[] = [];
  /** The web hosts to which a connection was not let through. */
  readonly blockedHosts = new Set<string>();
  /** The numbers of the script's launches. */
  readonly scripts = new Set<number>();
  readonly commands: Commands;
  readonly #folder = createScratchFolder('crash');
  readonly #log = followLines(path.join(this.#folder, 'events'));
  readonly #launches: Launch[] = [];
  /** By the index of its `--start`. */
  readonly #running = new Map<number, Launch>();
  readonly #readySignals = new Map<number, Signals>();
  #isCancelled = false;
  readonly #cancel = (): void => void (this.#isCancelled = true);

  constructor(commands: Commands) {
    this.commands = commands;
    const observer = path.join(packageRoot(), 'packages/preload/crash/php/observe.php');
    writeScratch(path.join(this.#folder, 'crash.ini'), `auto_prepend_file=${JSON.stringify(observer)}\n`);
    this.arm(null);
    for (const signal of stopSignals) process.on(signal, this.#cancel);
  }

  /** Ends all that it has started, and removes the events, which hold the service's data. */
  async close(): Promise<void> {
    await Promise.all(this.#launches.map((launch) => launch.kill()));
    this.#log.close();
    removeScratch(this.#folder);
    for (const signal of stopSignals) process.off(signal, this.#cancel);
  }

  arm(kill: Omit<KillOrder, 'counter'> | null): void {
    const counter = path.join(this.#folder, `counter-${this.#launches.length}`);
    const plan: Plan = { hosts: this.commands.hosts, kill: kill && { ...kill, counter } };
    replaceScratch(path.join(this.#folder, 'plan'), JSON.stringify(plan));
  }

  /** Waits until the test passes, and returns false if the time runs out first. Throws if the service has failed. */
  async until(test: () => boolean, limitMs: number): Promise<boolean> {
    for (const deadline = now() + limitMs; ; await sleep(25)) {
      if (this.#isCancelled) throw new CancelledError();
      this.#readEvents();
      this.#assertRunning();
      if (test()) return true;
      if (now() >= deadline) return false;
    }
  }

  /** Stops the service, restores its data, and starts it. */
  async startAfresh(): Promise<void> {
    await Promise.all([...this.#running.values()].map((launch) => this.kill(launch.number)));
    if (this.commands.reset !== undefined) {
      // What it leaves running, such as a server, stays until the end.
      const reset = this.#launch([this.commands.reset]);
      await this.finish(reset);
      if (!hasPassed(reset))
        throw this.describeFailure(reset, `The command of --reset failed`, 'reset-failed', 'Run it by itself first.');
    }
    await this.startMissing();
  }

  async startMissing(): Promise<void> {
    for (const [index, command] of this.commands.start.entries())
      this.#running.getOrInsertComputed(index, () => this.#launch([command]));
    const waiting = new Map(this.#running);
    await this.until(() => {
      for (const [index, launch] of waiting)
        if (isReady(launch, this.#readySignals.get(index), now())) waiting.delete(index);
      return waiting.size === 0;
    }, startLimitMs);
    for (const [index, launch] of waiting)
      throw this.describeFailure(
        launch,
        `'${this.commands.start[index]}' was not ready after ${startLimitMs / 1_000} s`,
        'cannot-start',
        'It has to listen on a port, take jobs or connect to a server. Build before the test, and not in --start.',
      );
  }

  /** Notes the signs by which each command has shown that it is ready. Returns true if one of them is new. */
  learnReadiness(): boolean {
    const before = JSON.stringify([...this.#readySignals]);
    for (const [index, launch] of this.#running) this.#readySignals.set(index, listSignals(launch));
    return before !== JSON.stringify([...this.#readySignals]);
  }

  /** Whether a command has begun to listen since `learnReadiness`. */
  hasNewPort(): boolean {
    return this.#running
      .entries()
      .some(([index, launch]) => listSignals(launch).listen > (this.#readySignals.get(index)?.listen ?? 0));
  }

  startScript(): Launch {
    const launch = this.#launch(this.commands.script);
    this.scripts.add(launch.number);
    return launch;
  }

  async finish(launch: Launch): Promise<void> {
    await this.until(() => launch.ending() !== null, commandLimitMs);
  }

  async kill(number: number): Promise<void> {
    for (const [index, launch] of this.#running) if (launch.number === number) this.#running.delete(index);
    removeScratch(path.join(this.#folder, `launch-${number}`));
    await this.#launches[number]?.kill();
  }

  describeFailure(launch: Launch, ...[what, code, advice]: [string, string, string]): ToolError {
    const lines = findErrorLines(launch.output().split('\n')).map((line) => `\n  ${line.slice(0, 200)}`);
    const blocked = [...this.blockedHosts].map((host) => ` If it needs '${host}', add --allow-host ${host}.`);
    const ending = launch.ending() ?? 'still running';
    return new ToolError(`${what} (${ending}).${lines.join('')}`, { code, hint: `${advice}${blocked.join('')}` });
  }

  #launch(command: readonly string[]): Launch {
    const number = this.#launches.length;
    writeScratch(path.join(this.#folder, `launch-${number}`), '');
    const env = {
      ...requirePreload('crash/index.cjs'),
      // An empty entry stands for PHP's own folder.
      PHP_INI_SCAN_DIR: `${process.env['PHP_INI_SCAN_DIR'] ?? ''}:${this.#folder}`,
      OUTBOXIFY_CRASH: this.#folder,
      OUTBOXIFY_CRASH_PROCESS: String(number),
      OUTBOX_RECOVERY_GRACE_MS: '1000',
      OUTBOX_IDLE_MAX_MS: '100',
      npm_config_update_notifier: 'false',
    };
    const group = startGroup({ command, cwd: this.commands.cwd, env, scratchFolder: this.#folder });
    const launch = { ...group, number, startedAt: now(), events: [] };
    this.#launches.push(launch);
    return launch;
  }

  #readEvents(): void {
    for (const line of this.#log.readNew()) {
      const parsed = parseEvent(line);
      const event = parsed === null || this.scripts.has(parsed.launch) ? parsed : withoutCommand(parsed);
      if (event === null) continue;
      if (event.type === 'remote' && event.isWeb !== true) throw refuseHost(event.host);
      if (event.type === 'remote') this.blockedHosts.add(event.host);
      this.events.push(event);
      this.#launches[event.launch]?.events.push(event);
    }
  }

  #assertRunning(): void {
    for (const [index, launch] of this.#running) {
      if (launch.ending() === null || launch.events.some((event) => 'isFatal' in event && event.isFatal)) continue;
      throw this.describeFailure(
        launch,
        `'${this.commands.start[index]}' has ended by itself`,
        'cannot-start',
        'A command of --start has to stay in the foreground until it is killed. Stop any other copy of the service first.',
      );
    }
  }
}

export function hasPassed(launch: Launch): boolean {
  return launch.ending() === 'exit code 0';
}

export function refuseHost(host: string, source = ''): ToolError {
  return new ToolError(`Stopped before a connection to '${host}', which is not this machine${source}.`, {
    code: 'remote-host',
    hint: `Point the service at test servers here. If that host is one, add --allow-host ${host}.`,
  });
}

/** A console command that keeps running, such as a relay, is no unit of work. */
function withoutCommand(event: CrashEvent): CrashEvent | null {
  if (!('unit' in event) || event.unit?.kind !== 'command') return event;
  if (event.type !== 'commit' && event.type !== 'publish') return null;
  const { unit: _, ...step } = event;
  return step;
}

/** A kill can cut a line short. The observers are ours, so a whole one has this shape. */
function parseEvent(line: string): CrashEvent | null {
  try {
    return JSON.parse(line) as CrashEvent;
  } catch {
    return null;
  }
}
