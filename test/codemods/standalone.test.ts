import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { plannedProject } from '../rewrite/typescript/publish-kit.js';
import { readTree, root } from './harness.js';
import { readText } from '../files.js';
import { runOk } from '../command-line.js';

const head =
  "const { Queue } = require('bullmq');\nconst { db } = require('./db');\nconst queue = new Queue('loans');\n";
const db = { 'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n" };
const write = "await db('loans').insert({ id });";

function handler(name: string, work = write, publish = `queue.add('${name}', { id })`): string {
  return `exports.${name} = async function ${name}(id) {\n  ${work}\n  await ${publish};\n};\n`;
}

function runCommand(id: string, ...files: readonly string[]): string {
  const command = path.join(root, 'node_modules/jscodeshift/bin/jscodeshift.js');
  const entry = path.join(root, 'dist/codemods', id, 'index.js');
  return execFileSync(process.execPath, [command, '--no-babel', '--run-in-band', '-t', entry, ...files], {
    encoding: 'utf8',
  });
}

describe('a codemod alone', () => {
  it("leaves all files alone when another of the user's would have to change, and says which", async () => {
    const { cwd } = await plannedProject(
      {
        ...db,
        'src/jobs.js': `${head}exports.remind = (id) => queue.add('lent', { id });\n`,
        'src/loans.js': `const { db } = require('./db');\nconst { remind } = require('./jobs');\n${handler('lend', write, 'remind(id)')}`,
      },
      ['bullmq'],
    );
    const before = readTree(cwd);
    expect(runCommand('dual-publish-direct', path.join(cwd, 'src/loans.js'))).toContain(
      "lend: 'src/jobs.js' would change, too. Run 'outboxify rewrite lend --to dual-publish'.",
    );
    expect(readTree(cwd)).toEqual(before);
  });

  it('rewrites the handlers of several files, and adds their routes and runtime files', async () => {
    const files = {
      ...db,
      'src/loans.js': head + handler('lend') + handler('renew'),
      'src/returns.js': head.replace("'loans'", "'returns'") + handler('giveBack'),
    };
    const { cwd, run, stages } = await plannedProject(files, ['bullmq']);
    runCommand('dual-publish-direct', ...['src/loans.js', 'src/returns.js'].map((file) => path.join(cwd, file)));
    expect((await stages()).sort()).toEqual(['giveBack dual-publish', 'lend dual-publish', 'renew dual-publish']);
    expect(await run('check')).toMatchObject({ problems: [] });
    expect(await run('update')).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it.each([
    ['join-callback', "await db.transaction(async (trx) => {\n    await trx('loans').insert({ id });\n  });"],
    [
      'join-query-runner',
      "const trx = await db.transaction();\n  try {\n    await trx('loans').insert({ id });\n    await trx.commit();\n  } catch (error) {\n    await trx.rollback();\n    throw error;\n  }",
    ],
  ])("%s stores the event in the handler's own transaction", async (id, work) => {
    const { cwd, stages } = await plannedProject({ ...db, 'src/loans.js': head + handler('lend', work) }, ['bullmq']);
    const printed = runCommand(id, path.join(cwd, 'src/loans.js'));
    expect(await stages(), printed).toEqual(['lend dual-publish']);
    expect(readFileSync(path.join(cwd, 'src/loans.js'), 'utf8')).toMatch(/\.store\(\s*trx,/);
  });

  it('inbox-amqp-consume writes the default inbox, and leaves the subscribers of other clients alone', async () => {
    const worker = `const { Worker } = require('bullmq');
const { db } = require('./db');
new Worker('loans', async function renew({ data: { id } }) {
  ${write}
});
`;
    const consumer = `const amqp = require('amqplib');
const { db } = require('./db');
exports.start = async () => {
  const channel = await (await amqp.connect(process.env.AMQP_URL)).createChannel();
  await channel.consume('loans', async function lend(message) {
    const { id } = JSON.parse(message.content.toString());
    ${write}
    channel.ack(message);
  });
};
`;
    const files = { 'src/consumer.js': consumer, 'src/worker.js': worker };
    const { cwd } = await plannedProject({ ...db, ...files }, ['amqplib', 'bullmq']);
    await runOk(cwd, ['migration', 'inbox', '--write']);
    const printed = runCommand('inbox-amqp-consume', ...Object.keys(files).map((file) => path.join(cwd, file)));
    expect(readText(cwd, 'src/consumer.js'), printed).toContain('await skipDuplicates(');
    expect(readText(cwd, 'src/worker.js')).toBe(worker);
  });
});

describe.each(readdirSync(path.join(root, 'codemods')).filter((name) => name !== 'README.md'))('%s', (id) => {
  it('is what its folder says, with a page that has every part, or a row in the list', async () => {
    const module = (await import(pathToFileURL(path.join(root, 'dist/codemods', id, 'index.js')).href)) as Record<
      string,
      unknown
    >;
    expect(typeof module['default']).toBe('function');
    const codemod = Object.entries(module).find(([name]) => name !== 'default')?.[1];
    expect(codemod).toMatchObject({ id });
    if ('buses' in codemod) return expect(readText(root, 'codemods/README.md')).toContain(`| [${id}](`);
    const page = readFileSync(path.join(root, 'codemods', id, 'README.md'), 'utf8');
    expect(page.startsWith(`# ${id}\n`)).toBe(true);
    for (const heading of ['Problem', 'Before', 'After', 'Never changes', 'Undo'])
      expect(page).toContain(`\n## ${heading}\n`);
  });
});
