import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { plannedProject } from '../rewrite/typescript/publish-kit.js';
import { readCases, root } from './harness.js';

const source = 'src/loans.js';

/** With `hasRoute`, an earlier rewrite has left the route and the exports that the next one needs. */
async function createProject(hasRoute: boolean) {
  const handler = (name: string) =>
    `exports.${name} = async function ${name}(id) {\n  await db('loans').insert({ id });\n  await queue.add('lent', { id });\n};\n`;
  const head =
    "const { Queue } = require('bullmq');\nconst { db } = require('./db');\nconst queue = new Queue('loans');\n";
  const files = {
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    [source]: head + handler('lend') + handler('renew'),
  };
  const project = await plannedProject(files, ['bullmq']);
  if (hasRoute) await project.rewrite('lend', '--form', 'explicit');
  return project;
}

async function transform(
  folder: string,
): Promise<{ readonly text: string | undefined; readonly reports: readonly string[] }> {
  const { default: run } = await import('../../codemods/dual-publish-direct/index.js');
  const reports: string[] = [];
  const file = path.join(folder, source);
  const j = {} as never;
  const text = await run(
    { path: file, source: readFileSync(file, 'utf8') },
    { j, jscodeshift: j, stats: () => undefined, report: (message) => reports.push(message) },
    {},
  );
  return { text, reports };
}

describe('a codemod alone', () => {
  it('leaves the file alone when another one would have to change, and says which', async () => {
    const { text, reports } = await transform((await createProject(false)).cwd);
    expect(text).toBeUndefined();
    expect(reports[0]).toMatch(
      /^lend: 'src\/outbox\/\S+' would change, too. Run 'outboxify rewrite lend --to dual-publish'.$/,
    );
  });

  it('runs with the jscodeshift command, and rewrites the file when all edits fall in it', async () => {
    const { cwd, stages } = await createProject(true);
    const command = path.join(root, 'node_modules/jscodeshift/bin/jscodeshift.js');
    const entry = path.join(root, 'dist/codemods/dual-publish-direct/index.js');
    execFileSync(process.execPath, [command, '--no-babel', '--run-in-band', '-t', entry, path.join(cwd, source)]);
    expect(await stages()).toEqual(['lend dual-publish', 'renew dual-publish']);
  });
});

describe.each(readdirSync(path.join(root, 'codemods')).filter((name) => name !== 'README.md'))('%s', (id) => {
  it('is what its folder says, with a page that has every part', async () => {
    const module = (await import(pathToFileURL(path.join(root, 'dist/codemods', id, 'index.js')).href)) as Record<
      string,
      unknown
    >;
    expect(typeof module['default']).toBe('function');
    const codemod = Object.entries(module).find(([name]) => name !== 'default')?.[1];
    expect(codemod).toMatchObject({ id });
    const page = readFileSync(path.join(root, 'codemods', id, 'README.md'), 'utf8');
    expect(page.startsWith(`# ${id}\n`)).toBe(true);
    for (const heading of ['Problem', 'Before', 'After', 'Never changes', 'Undo'])
      expect(page).toContain(`\n## ${heading}\n`);
  });

  // The others need the generated runtime, so their cases are in test/rewrite.
  it.runIf(/^inbox-(?!scope)|^outbox-only/.test(id))('has fixtures that rewrite and fixtures that refuse', () => {
    const names = readCases()
      .filter(({ codemod }) => codemod === id)
      .map(({ name }) => name);
    expect(names.some((name) => name.startsWith('skip-'))).toBe(true);
    expect(names.some((name) => !name.startsWith('skip-'))).toBe(true);
  });
});
