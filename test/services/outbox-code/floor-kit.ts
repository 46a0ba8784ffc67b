// Sets up and rewrites a service on old versions, and runs it on its own Node: concurrently, and through two kills.
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, onTestFinished } from 'vitest';
import { installKept } from '../../../scripts/services/npm-packages.mjs';
import { run } from '../../pack/install.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { copyPackedRuntime } from './packed-runtime.js';
import { eventually } from '../relay/relay-kit.js';

export interface OldService {
  /** Exact versions. What they depend on is installed as it was in the middle of 2021. */
  readonly dependencies: Readonly<Record<string, string>>;
  /**
   * `src/hives` exports `start()`, which connects; the handler `addHive(label)`, which writes to `hives` and publishes the
   * label to the queue `process.env.QUEUE`; `addPlain(label)`, which only writes; and `consume(print)`. A pool needs ten
   * connections. With a tsconfig.json, the service is compiled to `dist`.
   */
  readonly files: Readonly<Record<string, string>>;
  /** The commands before the rewrite. */
  readonly setUp?: readonly string[];
  /** By default `captured`. */
  readonly form?: string;
  /** The arguments with which Node runs the migration. Without them, the SQL files are run. */
  readonly migrate?: readonly string[];
  /** The arguments with which Node builds `dist`. */
  readonly build?: readonly string[];
}

export interface Surroundings {
  /** The path of the program. */
  readonly node: string;
  /** It has the table `hives` with the column `label`. */
  readonly database: {
    readonly url: string;
    run(sql: string): Promise<void>;
    column(table: string, name: string): Promise<unknown[]>;
  };
  /** The broker's address. */
  readonly env: Readonly<Record<string, string>>;
}

export interface Running {
  readonly ended: Promise<unknown>;
  output(): string;
  kill(): Promise<unknown>;
}

export interface Built {
  readonly root: string;
  node(...args: readonly string[]): Promise<string>;
  /** Starts a mode of floor-drive.cjs. */
  start(mode: string, env?: Readonly<Record<string, string>>): Running;
}

export async function buildOldService(service: OldService, { node, database, env }: Surroundings): Promise<Built> {
  const { dependencies, files, form = 'captured', setUp = ['init', 'migration outbox --write'] } = service;
  const packages = Object.entries(dependencies).map((each) => each.join('@'));
  const kept = await installKept(['--before=2021-07-01', ...packages]);
  const root = temporaryProject({
    'package.json': JSON.stringify({ name: 'apiary', dependencies }),
    '.nvmrc': execFileSync(node, ['--version']),
    ...files,
  });
  mkdirSync(path.join(root, 'node_modules'));
  for (const name of readdirSync(path.join(kept, 'node_modules')).filter((each) => !each.startsWith('.')))
    symlinkSync(path.join(kept, 'node_modules', name), path.join(root, 'node_modules', name), 'junction');
  for (const command of setUp) await runOk(root, command.replace('migration outbox', `$& --form ${form}`).split(' '));
  await installRuntime(root);
  const rewrite = ['rewrite', 'addHive', '--to', 'dual-publish', '--write'];
  await runOk(root, rewrite).catch((error: Error) =>
    error.message.includes("pass '--form captured'")
      ? runOk(root, [...rewrite, '--form', 'captured'])
      : Promise.reject(error),
  );

  const variables = { ...env, DATABASE_URL: database.url, QUEUE: `visits_${randomBytes(5).toString('hex')}` };
  const runNode = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(node, args, { cwd: root, env: variables });
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  const { build = 'tsconfig.json' in files ? ['node_modules/typescript/bin/tsc'] : undefined } = service;
  if (build !== undefined) await runNode(...build);
  if (service.migrate !== undefined) await runNode(...service.migrate);
  for (const file of globSync('**/*.sql', { cwd: root, absolute: true, ignore: ['node_modules'] }))
    await database.run(readFileSync(file, 'utf8'));

  const start: Built['start'] = (mode, more) => {
    const args = [
      path.resolve('test/services/outbox-code/floor-drive.cjs'),
      build === undefined ? 'src/hives' : 'dist/hives',
      mode,
    ];
    const child = spawn(node, args, { cwd: root, env: { ...variables, OUTBOX_RECOVERY_GRACE_MS: '600000', ...more } });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    const ended = once(child, 'close').then(([code, signal]: unknown[]) => signal ?? code);
    const kill = (): Promise<unknown> => (child.kill('SIGKILL'), ended);
    onTestFinished(async () => void (await kill()));
    return { ended, kill, output: () => output };
  };
  return { root, node: runNode, start };
}

async function installRuntime(root: string): Promise<void> {
  if (!readFileSync(path.join(root, 'package.json'), 'utf8').includes('@outboxify/runtime')) return;
  await copyPackedRuntime(root);
  const folder = 'node_modules/@outboxify/runtime';
  mkdirSync(path.join(root, folder), { recursive: true });
  const tarballs = globSync('*.tgz', { cwd: root });
  execFileSync('tar', ['-xzf', ...tarballs, '--strip-components=1', '-C', folder], { cwd: root });
}

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

export function waitForLines(running: Running, start: string, count = 1): Promise<string> {
  const countLines = (text: string): number => text.split('\n').filter((line) => line.startsWith(start)).length;
  return eventually(
    () => running.output(),
    (text) => countLines(text) >= count,
    60_000,
  );
}

export async function expectProtection(built: Built, { database }: Surroundings): Promise<void> {
  const readLabels = async (): Promise<unknown[]> => (await database.column('hives', 'label')).sort();
  const readStates = (): Promise<unknown[]> => database.column('outbox', 'status');

  const together = built.start('together');
  await waitForLines(together, 'done');
  const written = [...numbered('hive', 20), ...numbered('plain', 20)];
  expect(await readLabels()).toEqual(written.sort());
  expect(await readStates()).toHaveLength(20);
  await eventually(readStates, (states) => states.every((state) => state === 'sent'));
  await together.kill();
  expect(together.output()).not.toContain('outbox:');

  // A handler's write commits only with its event, and no other write waits for that.
  const held = built.start('held');
  await waitForLines(held, 'held', 3);
  await waitForLines(held, 'done');
  await held.kill();
  written.push(...numbered('beside', 3));
  expect(await readLabels()).toEqual(written.sort());

  const killed = built.start('killed');
  expect(await killed.ended, killed.output()).toBe('SIGKILL');
  expect(await readLabels()).toEqual([...written, 'unsent'].sort());

  const restarted = built.start('consume', { OUTBOX_RECOVERY_GRACE_MS: '600' });
  await waitForLines(restarted, 'got ', 21);
  await eventually(readStates, (states) => states.every((state) => state === 'sent'));
  await restarted.kill();
  const received = restarted.output().match(/(?<=^got ).*/gm);
  expect(received?.sort()).toEqual([...numbered('hive', 20), 'unsent'].sort());
}

/** A handler that does not fit the explicit form is given a scope, which then joins the registered pool. */
export async function expectExplicitProtection(service: OldService, surroundings: Surroundings): Promise<void> {
  await expectProtection(await buildOldService({ ...service, form: 'explicit' }, surroundings), surroundings);
}
