import { createRequire } from 'node:module';
import path from 'node:path';
import { vi } from 'vitest';
import type * as Main from '../src/cli/main.js';
import { analysingOnce } from './analyse-once.js';
import './parse-once.js';
import { withoutOrigin } from './cli/run.js';

/** Loads a file of the built package with Node's own loader, as a user's program does. */
export function loadBuilt<Module>(file: string): Module {
  return createRequire(import.meta.url)(path.resolve(file)) as Module;
}

export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the built command line on a project with `--format json`. It runs in this process, which saves a second a command. */
export async function run(project: string, args: readonly string[], databaseUrl = ''): Promise<CommandResult> {
  const { runCommandLine } = loadBuilt<typeof Main>('dist/src/cli/main.js');
  const output = { stdout: '', stderr: '' };
  const spies = (['stdout', 'stderr'] as const).map((stream) =>
    vi.spyOn(process[stream], 'write').mockImplementation((text) => {
      output[stream] += String(text);
      return true;
    }),
  );
  vi.stubEnv('DATABASE_URL', databaseUrl === '' ? undefined : databaseUrl);
  for (const [name, value] of Object.entries(withoutOrigin)) vi.stubEnv(name, value);
  try {
    const commonFlags = ['--cwd', project, '--format', 'json', '--no-cache'];
    const exitCode = await analysingOnce(() => runCommandLine(['node', 'outboxify', ...args, ...commonFlags]));
    return { exitCode, ...output };
  } finally {
    vi.unstubAllEnvs();
    for (const spy of spies) spy.mockRestore();
  }
}

/** Runs the commands that the refusals of a rewrite print, until it previews its patch. Returns those commands. */
export async function upgradeFor(project: string, rewrite: readonly string[]): Promise<string[]> {
  const commands: string[] = [];
  for (;;) {
    const { reasons } = JSON.parse((await run(project, rewrite)).stdout) as { reasons: { command?: string[] }[] };
    const command = reasons[0]?.command;
    if (command === undefined || commands.includes(command.join(' '))) return commands;
    await runOk(project, command);
    commands.push(command.join(' '));
  }
}

/** Returns the parsed output of a command. Throws, with that output, if the exit code is not 0. */
export async function runOk(project: string, args: readonly string[], databaseUrl = ''): Promise<unknown> {
  const { exitCode, stdout, stderr } = await run(project, args, databaseUrl);
  if (exitCode !== 0) throw new Error(`'${args.join(' ')}' exited with ${exitCode}:\n${stdout}${stderr}`);
  return JSON.parse(stdout);
}
