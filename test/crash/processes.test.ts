import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { outboxify } from '../cli/run.js';
import { installedBin } from '../pack/installed.js';
import { temporaryProject } from '../project.js';

/** Writes its port into a file, so that a test can see whether it still runs. */
const listen = (name) => `const server = require('http').createServer((_, response) => response.end());
server.listen(0, '127.0.0.1', () => require('fs').writeFileSync('${name}.port', String(server.address().port)));`;
const request = "await fetch(`http://127.0.0.1:${(await import('node:fs')).readFileSync('app.port')}/`);";

function crash(files, flags = []) {
  const cwd = temporaryProject({ 'package.json': '{}', 'app.js': listen('app'), 'script.mjs': request, ...files });
  const args = ['crash', '--start', 'node app.js', ...flags, '--', 'node', 'script.mjs'];
  const env = { PATH: process.env['PATH'], TMPDIR: temporaryProject({}), XDG_CACHE_HOME: temporaryProject({}) };
  return { cwd, args, env, run: () => outboxify(args, { cwd, env }) };
}

const listScratch = ({ TMPDIR }) => readdirSync(TMPDIR).filter((name) => name.startsWith('outboxify'));

function isListening(cwd, name) {
  const socket = connect(Number(readFileSync(path.join(cwd, `${name}.port`), 'utf8')), '127.0.0.1');
  return once(socket, 'connect').then(
    () => Boolean(socket.destroy()),
    () => false,
  );
}

test.concurrent.each([
  [
    'a service that ends',
    { 'app.js': "throw new Error('no settings');" },
    [],
    /'node app.js' has ended by itself \(exit code 1\)[^]*no settings/,
  ],
  [
    'a script that fails',
    { 'script.mjs': `${request} throw new Error('status 500');` },
    [],
    /The script failed without a kill[^]*status 500/,
  ],
  ['a reset that fails', {}, ['--reset', 'echo no database; exit 3'], /--reset failed \(exit code 3\)[^]*no database/],
  [
    'a remote server',
    { 'app.js': "require('net').connect(5432, 'db.invalid');" },
    [],
    /before a connection to 'db.invalid'[^]*--allow-host db.invalid/,
  ],
  [
    'a remote database in the settings',
    { 'package.json': '{"dependencies":{"pg":"*"}}', '.env': 'DATABASE_URL=postgres://db.invalid/a' },
    ['--reset', 'exit 3'],
    /'db.invalid'.*\.env names/,
  ],
  ['no script', {}, ['--start', ''], /needs --start/],
])('stops with a clear error for %s', async (_, files, flags, message) => {
  const { code, stderr } = await crash(files, flags).run();

  expect(stderr).toMatch(message);
  expect(code).toBe(2);
});

test.concurrent('never passes what it cannot see, and names the web calls that it has blocked', async () => {
  const calls = `fetch('https://api.invalid').catch(() => {});
require('net').connect({ port: 1, host: 'named.invalid', lookup() {} });`;
  const { cwd, env, run } = crash({ 'app.js': `${calls}\n${listen('app')}` }, ['--allow-host', 'NAMED.invalid']);

  const { code, stdout } = await run();

  expect(stdout).toMatch(/Calls to 'api.invalid' were blocked[^]*Nothing was proved[^]*no commit[^]*no publish/);
  expect(code).toBe(1);
  expect(await isListening(cwd, 'app')).toBe(false);
  expect(listScratch(env)).toEqual([]);
});

test.concurrent('waits for a service that pauses between its first connection and its port', async () => {
  const app = `const other = require('net').createServer().listen('other.sock', () => require('net').connect('other.sock'));
process.on('exit', () => other.close());
setTimeout(() => { ${listen('app')} }, 3500);`;

  const { stdout, stderr } = await crash({ 'app.js': app }, ['--reset', 'rm -f other.sock']).run();

  expect(stdout, stderr).toContain('It saw no commit');
});

test.concurrent.each(['SIGINT', 'SIGKILL'])('leaves no process and no data behind after %s', async (signal) => {
  const { cwd, args, env } = crash({
    'app.js': `require('child_process').spawn(process.execPath, ['daemon.js'], { detached: true, stdio: 'ignore' });\n${listen('app')}`,
    'daemon.js': listen('daemon'),
    'script.mjs': `const require = (await import('node:module')).createRequire(import.meta.url);\n${listen('script')}`,
  });
  const names = ['app', 'daemon', 'script'];
  const listAlive = () => Promise.all(names.map((name) => isListening(cwd, name)));
  const tool = spawn(process.execPath, [installedBin(), ...args], { cwd, env, stdio: 'ignore' });
  await vi.waitUntil(() => names.every((name) => existsSync(path.join(cwd, `${name}.port`))), 120_000);
  await vi.waitFor(async () => expect(await listAlive()).toEqual([true, true, true]), 60_000);

  expect(listScratch(env)).toHaveLength(1);

  tool.kill(signal);

  expect(await once(tool, 'exit')).toEqual(signal === 'SIGINT' ? [130, null] : [null, signal]);
  await vi.waitFor(async () => expect(await listAlive()).toEqual([false, false, false]), 60_000);
  await vi.waitFor(() => expect(listScratch(env)).toEqual([]), 60_000);
});
