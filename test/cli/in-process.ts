import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { vi } from 'vitest';
import { runCommandLine } from '../../dist/src/cli/main.js';
import type { RunOptions, RunResult } from './run.js';
import { analysingOnce } from '../analyse-once.js';
import { temporaryProject } from '../project.js';
import '../no-fsync.js';
import '../parse-once.js';

/** `main`: the command line of the sources, for a test that mocks one of them. */
type Options = Pick<RunOptions, 'cwd' | 'env'> & { readonly main?: typeof runCommandLine };

/** The caches of temporary projects would pile up in the user's own folder. */
const XDG_CACHE_HOME = temporaryProject({});
// What does not depend on a project, such as the runtime's tarball, is made once for all tests.
const shared = path.resolve(import.meta.dirname, '../../node_modules/.cache/shared');
for (const folder of [shared, path.join(XDG_CACHE_HOME, 'outboxify')]) mkdirSync(folder, { recursive: true });
symlinkSync(shared, path.join(XDG_CACHE_HOME, 'outboxify/shared'), 'junction');

let previous: Promise<unknown> = Promise.resolve();

/**
 * Runs the built command line in the test's own process, which saves loading the compiler for every command.
 * Commands run one after another, because they share the working directory, the environment and the output streams.
 */
export function outboxify(args: readonly string[], options: Options = {}): Promise<RunResult> {
  const result = previous.then(() => run(args, options));
  previous = result.catch(() => undefined);
  return result;
}

async function run(args: readonly string[], { cwd, env, main = runCommandLine }: Options): Promise<RunResult> {
  const original = { cwd: process.cwd(), env: process.env };
  const stdout = capture(process.stdout);
  const stderr = capture(process.stderr);
  try {
    process.env = { PATH: original.env['PATH'], XDG_CACHE_HOME, ...env };
    process.chdir(cwd ?? original.cwd);
    const code = await analysingOnce(() => main([process.execPath, 'outboxify', ...args]));
    return { code, stdout: stdout.text(), stderr: stderr.text() };
  } finally {
    stdout.restore();
    stderr.restore();
    process.chdir(original.cwd);
    process.env = original.env;
  }
}

function capture(stream: NodeJS.WriteStream) {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true);
  return { text: () => write.mock.calls.map(([chunk]) => String(chunk)).join(''), restore: () => write.mockRestore() };
}
