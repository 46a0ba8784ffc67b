import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { npm, run, userEnvironment } from '../../pack/install.js';

const RELEASE = '5d5665db';
const folder = path.resolve('node_modules/.cache/outboxify-0.12.0');

/** Builds release 0.12.0 from the repository's history, once, and returns its command line. */
export async function buildRelease() {
  const program = path.join(folder, 'bin/outboxify.js');
  if (!existsSync(path.join(folder, 'dist/cli'))) {
    mkdirSync(folder, { recursive: true });
    const input = execFileSync('git', ['archive', RELEASE, '--', '.', ':!fixtures'], { maxBuffer: 2 ** 28 });
    execFileSync('tar', ['-x', '-C', folder], { input });
    await npm(['ci'], folder);
  }
  return toCommandLine(program);
}

export const current = toCommandLine(path.resolve('bin/outboxify.js'));

function toCommandLine(program) {
  return async (cwd, command, expectedCode = 0) => {
    const env = { ...userEnvironment, DATABASE_URL: '' };
    const { code, stdout, stderr } = await run(process.execPath, [program, ...command.split(' ')], { cwd, env });
    expect(code, `${command}\n${stdout}${stderr}`).toBe(expectedCode);
    return stdout + stderr;
  };
}
