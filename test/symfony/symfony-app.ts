import { execFile, spawn } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { temporaryProject } from '../project.js';
import { runOk } from '../command-line.js';
import type { Started } from '../services/example-app.js';
import { eventually, freePort } from '../services/relay/relay-kit.js';
import { installStack, phpString } from './vendor.js';

type Variables = Readonly<Record<string, string>>;

export interface Server extends Started {
  /** Returns the status and the JSON of the response; the status is null if there was none. */
  post(route: string, body?: object): Promise<{ readonly status: number | null; readonly body: unknown }>;
}

/** A copy of a Symfony application of `fixtures/apps` that boots, in the `prod` environment. */
export class SymfonyApp {
  readonly root = temporaryProject({});
  private readonly env: NodeJS.ProcessEnv;
  private scripts = 0;

  constructor(
    name: string,
    private readonly php: string,
    env: Variables,
  ) {
    cpSync(path.resolve('fixtures/apps', name), this.root, { recursive: true });
    installStack(this.root, php);
    this.env = { ...process.env, APP_ENV: 'prod', ...env };
  }

  /** Runs `bin/console` until it ends, and returns what it printed. */
  async console(...args: string[]): Promise<string> {
    const options = { cwd: this.root, env: this.env };
    const { stdout } = await promisify(execFile)(this.php, ['bin/console', ...args], options).catch(
      (error: Error & { stdout: string }) => expect.unreachable(error.message + error.stdout),
    );
    return stdout;
  }

  /** Builds the container anew, as a deployment does, and runs the migrations that are due. */
  async deploy(): Promise<void> {
    rmSync(path.join(this.root, 'var/cache'), { recursive: true, force: true });
    await this.console('doctrine:migrations:migrate', '--no-interaction');
  }

  /** Returns the JSON that a command prints. The test's database takes the place of the one in `.env`. */
  outboxify(...args: string[]): Promise<unknown> {
    return runOk(this.root, args, this.env['DATABASE_URL']);
  }

  /** Starts PHP with these arguments. It is killed when the test ends. */
  start(args: readonly string[], env: Variables = {}): Started {
    const child = spawn(this.php, args, { cwd: this.root, env: { ...this.env, ...env } });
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

  /** Returns PHP's flags for a process that is killed just before a statement, or just after it. */
  killedAt(moment: 'before' | 'after', statement: RegExp): string[] {
    const file = path.join(this.root, `vendor/kill-${(this.scripts += 1)}.php`);
    writeFileSync(
      file,
      `<?php
$GLOBALS['statementObserver'] = static function (string $moment, string $sql): void {
    if ('${moment}' === $moment && preg_match(${phpString(String(statement))}, $sql)) {
        posix_kill(getmypid(), 9);
    }
};
`,
    );
    return ['-d', `auto_prepend_file=${file}`];
  }

  /** Starts PHP's built-in web server. */
  async serve(flags: readonly string[] = [], env: Variables = {}): Promise<Server> {
    const address = `127.0.0.1:${await freePort()}`;
    const server = this.start([...flags, '-d', 'variables_order=EGPCS', '-S', address, '-t', 'public'], env);
    await eventually(server.output, (text) => text.includes('started'));
    const post: Server['post'] = (route, body = {}) =>
      fetch(`http://${address}${route}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: JSON.stringify(body),
      }).then(
        async (response) => ({ status: response.status, body: await response.json().catch(() => null) }),
        () => ({ status: null, body: null }),
      );
    return { ...server, post };
  }
}
