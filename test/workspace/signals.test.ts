// A signal during a write, in a process of its own.
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { temporaryProject } from '../project.js';

const built = (name: string): string => new URL(`../../dist/src/workspace/${name}.js`, import.meta.url).href;

function run(script: string): { readonly signal: string | null; readonly stdout: string; readonly files: string[] } {
  const cwd = temporaryProject({});
  const head = `import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { diskSink } = await import('${built('sink')}');
    const write = (...files) => diskSink('.').apply(files.map((file) => ({ file, before: null, after: '' })));`;
  const { signal, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', head + script], { cwd });
  return { signal, stdout: stdout.toString(), files: readdirSync(cwd).sort() };
}

it.each([
  ['SIGINT', 'fsyncSync'],
  ['SIGTERM', 'renameSync'],
  ['SIGHUP', 'renameSync'],
])('%s at the first %s ends the process only when all files are written', (signal, name) => {
  const outcome = run(`const real = fs.${name};
    fs.${name} = (...given) => (real(...given), process.kill(process.pid, '${signal}'));
    syncBuiltinESMExports();
    write('a', 'b', 'c');
    setTimeout(() => console.log('went on'), 60_000);`);
  expect(outcome).toEqual({ signal, stdout: '', files: ['a', 'b', 'c'] });
});

it('lets work of several steps take its first ones back', () => {
  const outcome = run(`const { stopIfSignalled, withSignalsHeld } = await import('${built('signals')}');
    await withSignalsHeld(async () => {
      write('tarball');
      process.kill(process.pid, 'SIGINT');
      await stopIfSignalled().then(() => write('manifest'), (error) => (fs.rmSync('tarball'), Promise.reject(error)));
    }).catch((error) => console.log(error.constructor.name));`);
  expect(outcome).toEqual({ signal: null, stdout: 'CancelledError\n', files: [] });
});
