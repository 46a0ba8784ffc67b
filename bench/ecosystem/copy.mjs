// A copy of one service, and the outboxify that works on it.
import { fork } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** A fault after which the trial of a service cannot go on. */
export class FatalFault extends Error {
  /** @param {'crash' | 'time-limit' | 'merge'} kind @param {string} message */
  constructor(kind, message) {
    super(message);
    this.kind = kind;
  }
}

export class Copy {
  /** @type {{ command: string, cpu: number, megabytes: number }[]} */
  timings = [];
  #stderr = '';

  /** @param {string} checkout @param {{ build: string, limit: number }} options `limit` is for one command, in seconds. */
  constructor(checkout, { build, limit }) {
    this.limit = limit;
    this.temporary = mkdtempSync(path.join(tmpdir(), 'outboxify-ecosystem-'));
    this.root = path.join(this.temporary, path.basename(checkout));
    // With its packages, outboxify would run the service's linter and formatter.
    const filter = (file) => !['.git', 'node_modules'].includes(path.basename(file));
    cpSync(checkout, this.root, { recursive: true, verbatimSymlinks: true, filter });
    this.env = {
      PATH: process.env.PATH,
      XDG_CACHE_HOME: path.join(this.temporary, '.cache'),
      GIT_CONFIG_NOSYSTEM: '1',
    };
    this.worker = fork(new URL('../../scripts/command-worker.mjs', import.meta.url), [path.join(build, 'bin/outboxify.js')], {
      cwd: this.root,
      env: this.env,
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.worker.stderr.on('data', (text) => (this.#stderr += text));
    this.ended = new Promise((resolve) =>
      this.worker.once('close', (code, signal) => resolve({ end: signal ?? code })),
    );
  }

  /** Returns a command's JSON, with its `exitCode`. An error is returned like a refusal. @param {string[]} args */
  async run(...args) {
    const command = args.filter((each, at) => ![each, args[at - 1]].includes('--answer')).join(' ');
    let timer;
    const timeout = new Promise((resolve) => (timer = setTimeout(resolve, this.limit * 1000, null)));
    const answered = new Promise((resolve) => this.worker.once('message', resolve));
    this.worker.send([...args, '--format', 'json'], () => undefined);
    const reply = await Promise.race([answered, this.ended, timeout]);
    clearTimeout(timer);
    if (reply === null) throw new FatalFault('time-limit', `'${command}' took more than ${this.limit} s.`);
    if ('end' in reply)
      throw new FatalFault('crash', `'${command}' ended with ${reply.end}: ${this.#stderr.slice(0, 500)}`);
    this.timings.push({ command, cpu: reply.cpu, megabytes: reply.megabytes });
    const bug = /"code": "internal-error",\s*"message": (.*)/.exec(reply.stdout);
    if (bug !== null) throw new FatalFault('crash', `'${command}': ${bug[1]}`);
    try {
      const json = JSON.parse(reply.stdout.replaceAll(this.root, '.'));
      if (reply.code !== 2) return { ...json, exitCode: reply.code };
      return {
        exitCode: 2,

        reasons: [{ code: json.code, message: `${json.message} ${json.hint ?? ''}` }],
      };
    } catch {
      throw new FatalFault('crash', `'${command}' printed no JSON: ${reply.stderr.slice(0, 500)}`);
    }
  }

  /** @returns {Map<string, Buffer>} */
  readFiles() {
    const files = readdirSync(this.root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => path.join(entry.parentPath, entry.name))
      .filter((file) => !file.startsWith(path.join(this.root, '.git', path.sep)));
    return new Map(files.map((file) => [path.relative(this.root, file), readFileSync(file)]));
  }

  /** @param {string} [keepAs] Where to leave the files, for a look at a fault. */
  async close(keepAs) {
    this.worker.kill('SIGKILL');
    await this.ended;
    if (keepAs !== undefined) cpSync(this.root, keepAs, { recursive: true, verbatimSymlinks: true });
    rmSync(this.temporary, { recursive: true, force: true });
  }
}
