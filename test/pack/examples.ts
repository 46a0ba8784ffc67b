/**
 * Produces the examples of a page of the manual. A comment above a code block says what to do with that block:
 *
 *   <!-- run recipes -->            runs its commands in a new copy of that project; without a name, in the last copy
 *   <!-- output [pattern] -->       gets what the last command printed beside its patch, or the lines that match
 *   <!-- patch [file…] -->          gets that command's patch of these files, or of all but the generated ones
 *   <!-- source <path> [name] -->   gets a file of `fixtures/` without its imports, or one function of it
 *   <!-- append <file> [name] -->   is added to that file of the last copy, or of a new copy of that project
 *   <!-- sql -->                    runs on the database of the project `database`
 */
import { appendFileSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import knex from 'knex';
import pg from 'pg';
import { expect } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { unusedTarball } from '../cli/tarball.js';
import { copyOfProject, temporaryProject } from '../project.js';

const MARKED_BLOCK = /^(<!-- (run|output|patch|source|append|sql) ?(.*?) -->\n```\w*\n)([^]*?)^```$/gm;
const SET_UP = ['init', 'migration outbox --write'];

/** The fixture of each project, and the commands that have run in it before an example begins. */
const projects: Readonly<Record<string, readonly string[]>> = {
  checkout: [],
  new: ['recipes'],
  recipes: ['recipes', ...SET_UP],
  database: ['recipes', ...SET_UP, 'rewrite placeOrder --to dual-publish --write'],
  tickets: ['apps/tickets', ...SET_UP],
  hotel: ['apps/hotel', ...SET_UP],
};

export class Examples {
  private readonly prepared = new Map<string, string>();
  private cwd = '';
  private printed = '';

  /** `databaseUrl` names an empty PostgreSQL database, which the examples know as `$DATABASE_URL`. */
  constructor(private readonly databaseUrl: string) {}

  /** Returns the page with the current content of each marked block. */
  async render(page: string): Promise<string> {
    const bodies: string[] = [];
    for (const [, , kind = '', argument = '', body = ''] of page.matchAll(MARKED_BLOCK))
      bodies.push((await this.follow(kind, argument, body)) ?? body);
    return page.replace(MARKED_BLOCK, (_, start: string) => `${start}${bodies.shift() ?? ''}\`\`\``);
  }

  private async follow(kind: string, argument: string, body: string): Promise<string | null> {
    if (kind === 'run') {
      if (argument !== '') this.cwd = await this.open(argument);
      for (const line of body.trim().split('\n')) this.printed = await this.run(line, this.cwd);
      return null;
    }
    if (kind === 'append') {
      const [file, project] = argument.split(' ');
      if (project !== undefined) this.cwd = await this.open(project);
      appendFileSync(path.join(this.cwd, file), `\n${body}`);
    }
    if (kind === 'sql') await this.open('database').then(() => this.query(body));
    if (kind === 'append' || kind === 'sql') return null;
    const text = kind === 'source' ? readSource(argument) : SELECTORS[kind](this.printed, argument);
    expect(text.trim(), `'${kind} ${argument}' shows nothing of:\n${this.printed}`).not.toBe('');
    return `${text.replace(/ +$/gm, '').replace(/^\n+/, '').trimEnd()}\n`;
  }

  private async open(name: string): Promise<string> {
    const [fixture, ...commands] = projects[name];
    if (fixture === undefined) return process.cwd();
    let root = this.prepared.get(name);
    if (root === undefined) {
      root = temporaryProject(fixture === 'apps/hotel' ? {} : unusedTarball);
      // Set-up would take the examples' rows for those of an outbox of the project's own.
      cpSync(path.join('fixtures', fixture), root, { recursive: true, filter: (file) => !file.endsWith('rows.sql') });
      for (const command of commands) await this.run(`outboxify ${command}`, root);
      if (name === 'database') await this.migrate(root);
      this.prepared.set(name, root);
    }
    if (name === 'database') await this.query(readFileSync('fixtures/recipes/rows.sql', 'utf8'));
    return copyOfProject(root);
  }

  /** Runs the project's migrations. */
  private async migrate(root: string): Promise<void> {
    const folder = path.join(root, 'migrations');
    const db = knex({ client: 'pg', connection: this.databaseUrl });
    try {
      for (const file of readdirSync(folder)) await (await import(path.join(folder, file))).up(db);
    } finally {
      await db.destroy();
    }
  }

  private async query(sql: string): Promise<void> {
    const client = new pg.Client(this.databaseUrl);
    await client.connect();
    await client.query(sql).finally(() => client.end());
  }

  private async run(line: string, cwd: string): Promise<string> {
    const words = line.replace(/ +# .*/, '').match(/'[^']*'|\S+/g) ?? [];
    expect(words[0]).toBe('outboxify');
    const args = words
      .slice(1)
      .map((word) => (word === '"$DATABASE_URL"' ? this.databaseUrl : word.replaceAll("'", '')));
    const { code, stdout, stderr } = await outboxify(args, { cwd });
    expect(code, `${line}\n${stderr}`).toBeLessThan(2);
    return stdout + stderr;
  }
}

const FILE_PATCH = /^diff --git a\/(\S+) .*\n(?:(?:new|deleted) file .*\n|[-+ @\\].*\n)*/gm;
const GENERATED = /(?:^|\/)(?:outbox|Outbox|\.outboxify)\/|^outboxify\.json$/;

const SELECTORS: Readonly<Record<string, (printed: string, argument: string) => string>> = {
  patch(printed, files) {
    const isShown = (file: string): boolean => (files === '' ? !GENERATED.test(file) : files.split(' ').includes(file));
    return [...printed.matchAll(FILE_PATCH)]
      .filter(([, file]) => isShown(file))
      .map(([patch, file], _, all) => (all.length > 1 ? `--- ${file}\n` : '') + shortenHunks(patch))
      .join('');
  },
  output(printed, pattern) {
    return printed
      .replace(FILE_PATCH, '')
      .split('\n')
      .filter((line) => new RegExp(pattern).test(line))
      .join('\n')
      .replace(/\d+(?:\.\d)? m?s\.$/gm, '… s.')
      .replace(/\b\d{14}_/g, '…_');
  },
};

/** Leaves out the line numbers, the imports, and the paragraphs before the first change and after the last. */
function shortenHunks(patch: string): string {
  const imports = /^[ +-](?:import [^;]*;|\} from .*|use .*)\n/gm;
  const unchangedEdges = /^\+\n|^(?: .*\n)* \n|(?<=\n) \n(?: .*\n)*$/g;
  return patch
    .split(/^@@.*\n/m)
    .slice(1)
    .map((hunk) => hunk.replace(imports, '').replace(unchangedEdges, ''))
    .filter((hunk) => /^[+-]/m.test(hunk))
    .join('@@\n');
}

function readSource(argument: string): string {
  const [file, name] = argument.split(' ');
  const text = readFileSync(path.join('fixtures', file), 'utf8').replaceAll('\r\n', '\n');
  if (name === undefined) return text.replace(/^import .*\n/gm, '');
  const [found = '', indent = ''] = new RegExp(`^( *)[\\w ]*function ${name}\\([^]*?^\\1}$`, 'm').exec(text) ?? [];
  return found.replace(new RegExp(`^${indent}`, 'gm'), '');
}
