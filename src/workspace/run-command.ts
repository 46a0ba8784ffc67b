import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { CancelledError, UsageError } from '../core/errors.js';
import { stopSignals } from './signals.js';

export interface CommandRun {
  /** A single element is run by the shell. */
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Gets both of its output streams. */
  readonly logFile: string;
  readonly limitMs: number;
  /** Whether to stop what it leaves running. A server of one pass must not answer the requests of the next. */
  readonly stopsChildren: boolean;
  /** Called each second. */
  readonly onTick: (elapsedMs: number) => void;
}

export interface CommandResult {
  /** Null if it was stopped. */
  readonly exitCode: number | null;
  readonly elapsedMs: number;
  /** How it ended, such as `exit code 1`. */
  readonly ending: string;
}

const isWindows = process.platform === 'win32';
const graceMs = 5_000;

/** Runs the user's command in a process group of its own, so that all of it can be stopped. */
export async function runCommand(run: CommandRun): Promise<CommandResult> {
  const [program = '', ...args] = run.command;
  const log = openSync(run.logFile, 'w');
  const startedAt = performance.now();
  const child = spawn(program, args, {
    cwd: run.cwd,
    env: { ...process.env, ...run.env },
    stdio: ['ignore', log, log],
    shell: args.length === 0 || isWindows,
    detached: !isWindows,
  });
  closeSync(log);
  const stopped: { reason?: 'cancelled' | 'timeout' } = {};
  const stop = (reason: 'cancelled' | 'timeout'): void => {
    if (stopped.reason === undefined) void stopGroup(child.pid);
    if (stopped.reason !== 'cancelled') stopped.reason = reason;
  };
  const cancel = (): void => stop('cancelled');
  const timer = setInterval(() => {
    run.onTick(performance.now() - startedAt);
    if (performance.now() - startedAt > run.limitMs) stop('timeout');
  }, 1_000);
  for (const signal of stopSignals) process.on(signal, cancel);
  try {
    await new Promise((resolve, reject) => child.once('exit', resolve).once('error', reject));
    if (run.stopsChildren && !isWindows) await stopGroup(child.pid);
  } catch (cause) {
    throw new UsageError(`Cannot start '${program}' in '${run.cwd}'.`, {
      code: 'cannot-start',
      hint: "Check its name. Quote a command that needs the shell: -- 'PORT=3000 npm test'.",
      cause,
    });
  } finally {
    clearInterval(timer);
    for (const signal of stopSignals) process.off(signal, cancel);
  }
  if (stopped.reason === 'cancelled') throw new CancelledError();
  const elapsedMs = performance.now() - startedAt;
  return stopped.reason === 'timeout'
    ? { exitCode: null, elapsedMs, ending: `stopped after ${Math.round(run.limitMs / 1_000)} s` }
    : { exitCode: child.exitCode, elapsedMs, ending: child.signalCode ?? `exit code ${child.exitCode}` };
}

async function stopGroup(pid: number | undefined): Promise<void> {
  if (pid === undefined) return;
  if (isWindows) return void spawn('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
  const deadline = performance.now() + graceMs;
  let isAlive = signalGroup(pid, 'SIGTERM');
  while (isAlive && performance.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 50));
    isAlive = signalGroup(pid, 0);
  }
  if (isAlive) signalGroup(pid, 'SIGKILL');
}

/** Returns false if the group has no process. */
export function signalGroup(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}
