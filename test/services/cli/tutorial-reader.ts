import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import type { RunResult } from '../../cli/run.js';
import { temporaryProject } from '../../project.js';
import { installedBin } from '../../pack/installed.js';

type Variables = Record<string, string>;

/** A block of commands, and the block of output that directly follows it, if any. */
const STEP = /^```sh\n([^]*?)\n```\n(?:```\w*\n([^]*?)\n```\n)?/gm;

/** `scan` fails on a tutorial's original code, and `crash` where the page shows a loss. */
function expectedCode(line: string, shown: string): number {
  const isLoss = line.startsWith('outboxify crash ') && /^lost /m.test(shown);
  return line === 'outboxify scan' || isLoss ? 1 : 0;
}

/** Types a tutorial's commands into a shell that starts in this repository and has an empty home folder. */
export class TutorialReader {
  private env: Variables;

  constructor(variables: Variables) {
    const home = temporaryProject({});
    symlinkSync(installedBin(), path.join(home, 'outboxify'));
    this.env = { HOME: home, PWD: process.cwd(), PATH: `${home}:${process.env['PATH']}`, ...variables };
  }

  get cwd(): string {
    return this.env['PWD'] ?? '';
  }

  /** Runs a page's commands and checks the output that it shows. A command that starts with a key of `standIns` is replaced. */
  async follow(page: string, standIns: Readonly<Record<string, () => unknown>>): Promise<void> {
    const markdown = readFileSync(page, 'utf8').replaceAll('\r\n', '\n');
    expect(markdown).toContain('```sh');
    expect(markdown.replace(STEP, ''), 'a block that is not checked').not.toContain('```');
    for (const [, commands = '', shown = ''] of markdown.matchAll(STEP)) {
      let output = '';
      for (const line of commands.split('\n')) {
        const standIn = Object.entries(standIns).find(([start]) => line.startsWith(start))?.[1];
        if (standIn === undefined) output += await this.type(line, expectedCode(line, shown));
        else await standIn();
      }
      const parts = shown.split('…').map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
      expect(output, commands).toMatch(new RegExp(`^${parts.join('[^]*?')}$`, 'm'));
    }
  }

  /** Returns what a command prints. A plain call of outboxify runs in this process, which saves loading it. */
  async type(line: string, expected = 0): Promise<string> {
    const { code, stdout, stderr } = /^outboxify [\w .-]+$/.test(line)
      ? await outboxify(line.split(' ').slice(1), { cwd: this.cwd, env: this.env })
      : await this.inShell(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(expected);
    return stdout + stderr;
  }

  /** Keeps the folder and the variables that a command leaves, for the next one. */
  private async inShell(line: string): Promise<RunResult> {
    const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', `{ ${line}\n} 2>&1\nenv -0 >&2`], {
      cwd: this.cwd,
      env: this.env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const [stdout, variables, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ]);
    if (code !== 0) return { code, stdout, stderr: variables };
    this.env = Object.fromEntries([...variables.matchAll(/(\w+)=([^\0]*)/g)].map((match) => match.slice(1)));
    return { code, stdout, stderr: '' };
  }
}
