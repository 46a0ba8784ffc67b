import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { signalGroup } from './run-command.js';

export interface GroupSettings {
  /** A single element is run by the shell. */
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Is removed if the tool itself is killed. */
  readonly scratchFolder: string;
}

/** A command with all that it has started. */
export interface ProcessGroup {
  /** How the command itself has ended, such as `exit code 1`. Null while it runs. */
  ending(): string | null;
  /** The end of what it has printed. */
  output(): string;
  /** Kills the group without warning. */
  kill(): Promise<void>;
}

const maxOutput = 64 * 1024;

/**
 * A watchdog in the group waits for the end of a pipe from the tool, so the group also ends if the tool is killed. And as long
 * as it lives, the system gives the group's id to no other process.
 */
const withWatchdog = '(read _ <&3; rm -rf "$1"; kill -9 0) >/dev/null 2>&1 & exec 3<&-; shift; exec "$@"';

export function startGroup({ command, cwd, env, scratchFolder }: GroupSettings): ProcessGroup {
  const words = command.length === 1 ? ['/bin/sh', '-c', ...command] : command;
  const child = spawn('/bin/sh', ['-c', withWatchdog, 'sh', scratchFolder, ...words], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  let ending: string | null = null;
  for (const stream of [child.stdout, child.stderr])
    stream?.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-maxOutput)));
  child.once('exit', (code, signal) => (ending = signal ?? `exit code ${code}`));
  const closed = once(child, 'close').catch((error: Error) => (ending = error.message));
  let killing: Promise<void> | undefined;
  const kill = async (): Promise<void> => {
    if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL');
    // The pipes close when the last process has gone, and its ports with it. A daemon may keep them.
    await Promise.race([closed, sleep(2_000, null, { ref: false })]);
    for (const stream of child.stdio) stream?.destroy();
  };
  return { ending: () => ending, output: () => output, kill: () => (killing ??= kill()) };
}
