import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { nest, nestPackages, plannedProject, project, save, script } from '../rewrite/typescript/publish-kit.js';
import { linkPackages } from '../services/example-app.js';
import { freshDatabase } from '../services/service.js';
import { outboxify } from './in-process.js';
import { createRepository, valueOf } from './repository.js';

const database = await freshDatabase();
const PREPARING = 'outboxify/prepare-dual-publish';

async function open(files, packages, make = plannedProject) {
  const made = await make({ ...files, '.gitignore': 'node_modules\n' }, packages);
  await made.run('check', '--update-baseline');
  const repository = createRepository(made.cwd);
  const run = async (line) => {
    const { stdout, code } = await outboxify([...line.split(' '), '--format', 'json'], {
      cwd: made.cwd,
      env: repository.env,
    });
    expect(code, stdout).toBe(0);
    return JSON.parse(stdout);
  };
  const all = async (flags) => (await run(`rewrite --all --answer gap=as-is ${flags}`)).results;
  const listLeft = () => repository.git('diff', 'origin/main', '--', '.', ':!.outboxify/answers', ':!outboxify.json');
  return { ...made, ...repository, run, all, listLeft };
}

/** Each handler has a file of its own, and all share the publishers. */
function openLibrary(
  handlers = { lend: 'await tell(id);', renew: 'await tell(id);', close: 'await bill(id);' },
  make = plannedProject,
) {
  const publisher = (name) => `exports.${name} = async function ${name}(id) {
  await producer.send({ topic: '${name}', messages: [{ value: JSON.stringify({ id }) }] });
};
`;
  const toFile = ([name, body]) => [
    `src/${name}.js`,
    script("const { bill, tell } = require('./events');\n", { [name]: body })['src/loans.js'],
  ];
  const files = {
    'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.URL });\n",
    'src/events.js': `const { Kafka } = require('kafkajs');
const producer = new Kafka({ brokers: [] }).producer();

${publisher('tell')}
${publisher('bill')}`,
    ...Object.fromEntries(Object.entries(handlers).map(toFile)),
  };
  return open(files, ['kafkajs'], make);
}

/** Runs the three handlers, and returns the topics that were sent and the types that were stored. */
async function runLibrary(cwd) {
  const main = `const sent = [];
require('kafkajs').Kafka.prototype.producer = () => ({ send: async ({ topic }) => [sent.push(topic)] });
const { db } = require('./src/db');
(async () => {
  await db.migrate.latest({ directory: 'migrations' });
  await db.raw('CREATE TABLE IF NOT EXISTS loans (id int); DELETE FROM outbox');
  for (const name of ['lend', 'renew', 'close']) await require('./src/' + name)[name](1);
  console.log(sent + ' / ' + (await db('outbox').pluck('message_type')).sort());
  process.exit();
})();`;
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', main], { cwd, env: { URL: database.url } });
  return stdout.trim().split('\n').at(-1);
}

describe.skipIf(process.platform === 'win32')('the shared edits of --all', () => {
  test('come first, so that each branch has only its handler, and go with the last undo', async () => {
    const { all, run, git, calls, listLeft } = await openLibrary();
    await all('--pr --max 2');
    const rows = await all('--pr');
    expect(rows.map(({ status }) => status)).toEqual(['in-flight', 'in-flight', 'stacked']);
    expect(calls().map((call) => valueOf(call, '--base'))).toEqual(['main', PREPARING, PREPARING, PREPARING]);
    for (const { name, branch } of rows)
      expect(git('diff', '--name-only', PREPARING, branch, '--', 'src')).toBe(`src/${name.replace(/.*\./, '')}.js`);
    expect(valueOf(calls()[1], '--body')).toContain(PREPARING);
    expect(git('log', '-1', '--format=%B', rows[0].branch)).not.toContain(PREPARING);
    for (const branch of [PREPARING, ...rows.map((row) => row.branch)]) {
      git('switch', branch);
      await run('check');
    }

    git('switch', 'main');
    git('merge', rows[1].branch);
    await run(`rewrite ${rows[1].name} --undo --commit`);
    expect(git('diff', PREPARING, '--', 'src')).toBe('');
    for (const at of [2, 0]) git('merge', '--no-edit', rows[at].branch);
    for (const at of [2, 0]) await run(`rewrite ${rows[at].name} --undo --commit`);
    expect(listLeft()).toBe('');
  });

  test.skipIf(!database.available)('store nothing until a handler is merged', async () => {
    const { all, git, cwd } = await openLibrary(undefined, project);
    const rows = await all('--branch');
    linkPackages(cwd, ['test/tools']);
    git('merge', PREPARING);
    expect(await runLibrary(cwd)).toBe('tell,tell,bill /');
    git('merge', rows.find(({ name }) => name.endsWith('renew')).branch);
    expect(await runLibrary(cwd)).toBe('tell,tell,bill / tell');
  });

  test('leave out a publisher that a scope runs without storing its message', async () => {
    const { all, run, git, read, write } = await openLibrary();
    await run('rewrite lend --to dual-publish --commit');
    write('src/lend.js', read('src/lend.js').replace(save, `await bill(0);\n    ${save}`));
    git('commit', '--all', '--message=bill first');
    await all('--branch');
    expect(git('diff', 'main', PREPARING, '--', 'src/events.js')).not.toMatch(/^\+.*capture\(/m);
  });

  test('leave two helpers independent, if their scopes change the plan of a caller', async () => {
    const { all, run, git, calls } = await openLibrary({
      lend: 'await tell(id);',
      renew: 'await tell(id);',
      close: "await require('./lend').lend(id);\n  await require('./renew').renew(id);\n  await bill(id);",
    });
    const answers = ['lend', 'renew'].map((name) => `--answer gap:src/${name}.js:${name}=close`);
    const rows = await all(`--pr ${answers.join(' ')}`);
    const helpers = rows.filter(({ name }) => name !== 'close');
    expect(helpers.map(({ stackedOn }) => stackedOn)).toEqual([PREPARING, PREPARING]);
    git('switch', 'outboxify/dual-publish-close');
    for (const { branch } of helpers) {
      expect(git('branch', '--merged')).toContain(branch);
      expect(valueOf(calls().at(-1), '--body')).toContain(branch);
    }
    await run('check');
  });

  test('are the first commit of one pull request, if the branch has a name, also under a formatting hook', async () => {
    const { all, run, git, calls, cwd } = await openLibrary();
    const hook = '#!/bin/sh\ngrep -q checked src/renew.js || { echo "// checked" >> src/renew.js; git add src; }\n';
    writeFileSync(path.join(cwd, '.git/hooks/pre-commit'), hook, { mode: 0o755 });
    expect(await all('--branch whole --pr')).toMatchObject(Array(3).fill({ status: 'made', branch: 'whole' }));
    expect(git('log', '--format=%s', 'main..origin/whole')).toMatch(/^(?:outbox: dual-publish .*\n){3}outbox: prepare/);
    expect(calls().map((call) => valueOf(call, '--title'))).toEqual(['outbox: dual-publish 3 handlers']);
    await run('check');
    git('switch', 'main');
    expect(await all('--branch again')).toMatchObject(Array(3).fill({ status: 'in-flight' }));
    expect(git('branch')).toBe('* main\n  whole');
  });
});

test.skipIf(process.platform === 'win32')('inbox --all puts every subscriber on a branch that has a name', async () => {
  const toWorker = (name) => `new Worker('${name}', async function ${name}(job) {
  await fetch('https://mail.example/' + job.data.id);
});
`;
  const head = "const { Worker } = require('bullmq');\n";
  const files = { ...script('', {}), 'src/workers.js': head + toWorker('remind') + toWorker('thank') };
  const { run, git, calls } = await open(files, ['bullmq']);
  await run('migration inbox --commit');
  git('push', 'origin', 'main');
  const { results } = await run('inbox --all --branch inboxes --pr');
  expect(results).toMatchObject(Array(2).fill({ status: 'made', branch: 'inboxes' }));
  expect(git('rev-list', '--count', 'main..origin/inboxes')).toBe('2');
  expect(calls().map((call) => valueOf(call, '--title'))).toEqual(['inbox: 2 subscribers']);
  expect((await run('scan')).subscribers.map(({ inbox }) => inbox)).toEqual([true, true]);
});

/** `Loans` and `Fees` inject one client. `roots` are the modules that applications start from. */
function openNest(roots, decorator = '@Injectable()') {
  const files = nest("@Inject('BUS') private readonly client: ClientProxy", {
    open: "this.client.emit('opened', { id });",
  });
  const toModule = (name, imports, options) => `import { Module } from '@nestjs/common';
${imports}

@Module({ ${options} })
export class ${name}Module {}
`;
  const toImports = (names) => names.map((name) => `import { ${name}Module } from './${name}.module';`).join('\n');
  const toFeature = (name) => ({
    [`src/${name.toLowerCase()}.ts`]: files['src/loans.ts'].replace('Loans', name).replace('@Injectable()', decorator),
    [`src/${name}.module.ts`]: toModule(
      name,
      `import { ${name} } from './${name.toLowerCase()}';\n${toImports(['Bus'])}`,
      `imports: [BusModule], providers: [${name}]`,
    ),
  });
  return open(
    {
      ...files,
      ...toFeature('Loans'),
      ...toFeature('Fees'),
      'src/Bus.module.ts': toModule(
        'Bus',
        "import { ClientsModule, Transport } from '@nestjs/microservices';",
        "imports: [ClientsModule.register([{ name: 'BUS', transport: Transport.RMQ }])], exports: [ClientsModule]",
      ),
      'src/App.module.ts': toModule('App', toImports(['Loans', 'Fees']), 'imports: [LoansModule, FeesModule]'),
      'src/main.ts': `import { NestFactory } from '@nestjs/core';
${toImports(roots)}
${roots.map((name) => `void NestFactory.create(${name}Module);\n`).join('')}`,
    },
    nestPackages,
  );
}

const listOffering = (read) => ['fees', 'loans'].filter((name) => read(`src/${name}.ts`).includes('recoverWith'));

describe.skipIf(process.platform === 'win32')('a client that Nest injects into several classes', () => {
  test.each([
    [['App', 'Loans'], undefined, ['loans']],
    [['Fees', 'Loans'], undefined, ['fees', 'loans']],
    [['App'], '@Injectable({ scope: Scope.TRANSIENT })', ['fees', 'loans']],
    // The client of a provider that is made for one request may belong to that request.
    [['App'], '@Injectable({ scope: Scope.REQUEST })', []],
  ])('is offered once in each of the applications %s (%s)', async (roots, decorator, offering) => {
    const { all, run, read, git, listLeft } = await openNest(roots, decorator);
    await all('--write');
    expect(listOffering(read)).toEqual(offering);
    await run('rewrite --all --undo --write');
    git('add', '--all');
    expect(listLeft()).toBe('');
  });

  test('keeps its one offer when the handler that has added it is undone', async () => {
    const { run, read, listLeft } = await openNest(['App']);
    for (const name of ['Loans', 'Fees']) await run(`rewrite ${name}.open --to dual-publish --commit`);
    await run('rewrite Loans.open --undo --commit');
    expect(listOffering(read)).toEqual(['loans']);
    await run('rewrite Fees.open --undo --commit');
    expect(listLeft()).toBe('');
  });
});
