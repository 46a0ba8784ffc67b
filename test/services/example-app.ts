import { execFile, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { installRuntime } from '../../scripts/installed-runtime.mjs';
import { temporaryProject } from '../project.js';
import { runOk } from '../command-line.js';
import { eventually, freePort } from './relay/relay-kit.js';

export interface Started {
  output(): string;
  /** Resolves with the signal that ended the process, if any. */
  readonly ended: Promise<string | null>;
  stop(signal?: NodeJS.Signals): Promise<unknown>;
}

/** Stands in for `npm install`: links a project's packages from these folders, or else from this repository. */
export function linkPackages(root: string, tools: readonly string[]): void {
  const manifest = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as Record<string, object>;
  for (const dependency of Object.keys({ ...manifest['dependencies'], ...manifest['devDependencies'] })) {
    if (dependency.startsWith('@outboxify/')) {
      installRuntime(root, dependency);
      continue;
    }
    const installed = [...tools, '.'].map((each) => path.resolve(each, 'node_modules', dependency)).find(existsSync);
    const link = path.join(root, 'node_modules', dependency);
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(installed ?? expect.unreachable(`'${dependency}' is not installed`), link, 'junction');
  }
  // A later set-up adds this one.
  installRuntime(root);
}

/** A copy of a service of `fixtures/apps`, with its packages linked in. */
export class ExampleApp {
  readonly root = temporaryProject({});
  private preloads = 0;

  /** `tools` is a further folder with packages. */
  constructor(
    name: string,
    private readonly env: Readonly<Record<string, string>>,
    tools: string,
  ) {
    cpSync(path.resolve('fixtures/apps', name), this.root, { recursive: true });
    linkPackages(this.root, [tools]);
  }

  /** Runs Node in the service's folder until it ends, and returns what it printed. */
  async node(...args: string[]): Promise<string> {
    const env = { ...process.env, ...this.env };
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: this.root, env }).catch(
      (error: Error & { stdout: string }) => expect.unreachable(error.message + error.stdout),
    );
    return stdout;
  }

  /** Returns the JSON that a command prints. */
  outboxify(...args: string[]): Promise<unknown> {
    return runOk(this.root, args);
  }

  start(args: readonly string[], env: Readonly<Record<string, string>>): Started {
    const child = spawn(process.execPath, args, { cwd: this.root, env: { ...this.env, ...env } });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    const ended = new Promise<string | null>((resolve) => child.once('exit', (_, signal) => resolve(signal)));
    const stop = (signal: NodeJS.Signals = 'SIGKILL'): Promise<unknown> => {
      child.kill(signal);
      return ended;
    };
    onTestFinished(async () => void (await stop()));
    return { output: () => output, ended, stop };
  }

  /** Returns Node's flags for a process that is killed just before a statement for PostgreSQL, or at its answer. */
  killedAt(moment: 'before' | 'after', statement: RegExp): string[] {
    // Sequelize is linked from the test tools, and loads the copy of pg that is there.
    const user = path.join(this.root, 'node_modules/sequelize');
    const paths = [existsSync(user) ? realpathSync(user) : this.root];
    // A default scope sends its COMMIT in a batch, so only the server's answer shows it.
    const [owner, method, text] =
      moment === 'before'
        ? ['Client', 'query', 'args[0].text ?? args[0]']
        : ['Connection', 'emit', "args[0] === 'commandComplete' ? args[1].text : ''"];
    return this.preload(`const { prototype } = require(require.resolve('pg', ${JSON.stringify({ paths })})).${owner};
const original = prototype.${method};
prototype.${method} = function (...args) {
  if (${String(statement)}.test(${text})) die();
  return original.apply(this, args);
};`);
  }

  /** Returns Node's flags that run a script first. It can call `die`. */
  preload(script: string): string[] {
    const name = `./.preload-${(this.preloads += 1)}.cjs`;
    const file = path.join(this.root, 'node_modules', name);
    writeFileSync(file, `const die = () => process.kill(process.pid, 'SIGKILL');\n${script}\n`);
    return ['--require', file];
  }

  /** Starts the HTTP server. `post` returns the status of the response, or null if there was none. */
  async serve(
    args: readonly string[],
    route: string,
  ): Promise<Started & { post(title: string): Promise<number | null> }> {
    const port = await freePort();
    const server = this.start(args, { PORT: String(port) });
    await eventually(server.output, (text) => text.includes('listening'), 60_000);
    const post = (title: string): Promise<number | null> =>
      fetch(`http://127.0.0.1:${port}${route}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ title }),
      }).then(
        ({ status }) => status,
        () => null,
      );
    return { ...server, post };
  }
}
