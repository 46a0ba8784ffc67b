// Which form a handler gets, and how its patch lives beside others.
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { readTree, root } from '../../../codemods/harness.js';
import { openPlanner, queue, setUp } from './kit.js';

const head = "const { db } = require('./db');\nconst { queue } = require('./queue');\n";
const save = "await db('loans').insert({ id });";
const send = "await queue.add('lent', { id });";
const toFile = (name: string, body: string, before = '') => [
  `src/${name}.js`,
  `${head}${before}exports.${name} = async function ${name}(id) {\n${body}\n};\n`,
];

describe('the form', () => {
  const files = Object.fromEntries([
    ['src/db.js', "exports.db = require('knex')({ client: 'pg' });\n"],
    ['src/queue.js', queue],
    toFile('fits', `${save}\n${send}`),
    toFile('reads', `${save}\nawait queue.add('lent', await db('loans').first());`),
    toFile('asks', `${save}\nawait tell(id);`, `async function tell(id) {\nawait db('loans').first();\n${send}\n}\n`),
    toFile('writesTwice', `${save}\n${save}\n${send}`),
    toFile('helps', `${save}\n${send}`),
    toFile('calls', "await helps(id);\nawait queue.add('counted', { id });", "const { helps } = require('./helps');\n"),
  ]);

  it.each([
    ['fits', {}, 'dual-publish-direct all-writes'],
    ['fits', { form: 'captured' }, 'dual-publish-scope all-writes'],
    ['reads', {}, 'dual-publish-scope all-writes'],
    ['asks', {}, 'dual-publish-scope all-writes'],
    ['writesTwice', {}, 'dual-publish-direct last-write'],
    ['writesTwice', { answers: { gap: 'close' } }, 'dual-publish-scope all-writes'],
    ['helps', {}, 'dual-publish-scope all-writes'],
    ['helps', { form: 'explicit' }, 'dual-publish-direct all-writes'],
  ])('of %s with %j is %s', async (name, wishes, outcome) => {
    expect(openPlanner(await setUp(files, ['knex', 'pg'])).outcome(name, wishes)).toBe(outcome);
  });

  it.each([
    ['captured', 'fits', 'dual-publish-scope all-writes'],
    ['explicit', 'asks', 'asks entry'],
    ['explicit', 'reads', 'publisher-does-more'],
  ])('in a service with the form %s, %s gets %s', async (form, name, outcome) => {
    expect(openPlanner(await setUp(files, ['knex', 'pg'], '--form', form)).outcome(name)).toBe(outcome);
  });
});

const nest = {
  'tsconfig.json': JSON.stringify({
    compilerOptions: {
      strict: true,
      noUnusedLocals: true,
      experimentalDecorators: true,
      skipLibCheck: true,
      module: 'node16',
      target: 'ES2022',
    },
  }),
  'src/app.ts': `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres' })] })
export class AppModule {}
`,
  'src/shelf.ts': `import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';

export class Loan {
  id!: number;
}

@Injectable()
export class Shelf {
  constructor(@InjectRepository(Loan) private readonly loans: Repository<Loan>) {}

  put(id: number): Promise<Loan> {
    return this.loans.save({ id });
  }

  async swap(id: number): Promise<Loan> {
    return this.loans.manager.transaction(async (manager) => {
      await manager.delete(Loan, id);
      return manager.save(Loan, { id });
    });
  }
}
`,
  'src/news.ts': `import { Injectable } from '@nestjs/common';
import { Queue } from 'bullmq';

@Injectable()
export class News {
  private readonly queue = new Queue('loans');

  async tell(name: string, id: number): Promise<void> {
    await this.queue.add(name, { id });
  }
}
`,
  ...Object.fromEntries(
    [
      ['lend', 'put'],
      ['renew', 'put'],
      ['trade', 'swap'],
    ].map(([name, method]) => [
      `src/${name}.ts`,
      `import { Injectable } from '@nestjs/common';
import { News } from './news';
import { Shelf } from './shelf';

@Injectable()
export class Desk {
  constructor(
    private readonly shelf: Shelf,
    private readonly news: News,
  ) {}

  async ${name}(id: number): Promise<void> {
    const loan = await this.shelf.${method}(id);
    return this.news.tell('${name}', loan.id);
  }
}
`,
    ]),
  ),
};
const nestPackages = ['@nestjs/common', '@nestjs/typeorm', 'typeorm', 'pg', 'typescript'];

async function openNestService() {
  const cwd = await setUp(nest, nestPackages);
  const run = async (line: string) => {
    const { code, stdout } = await outboxify([...line.split(' '), '--format', 'json'], { cwd });
    expect(code, `${line}: ${stdout}`).toBe(0);
    return JSON.parse(stdout);
  };
  return {
    cwd,
    run,
    sources: () => new Map([...readTree(path.join(cwd, 'src'))].filter(([file]) => `src/${file}` in nest)),
  };
}

describe('handlers that share a repository and a publisher', () => {
  it('compile, pass check, go to outbox-only, and are undone in the order of their rewrites', async () => {
    const { cwd, run, sources } = await openNestService();
    const before = sources();
    symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');
    for (const name of ['lend', 'renew', 'trade'])
      expect(JSON.stringify(await run(`rewrite Desk.${name} --to dual-publish --form explicit --write`))).not.toContain(
        'Types were not',
      );
    expect([...sources().values()].join().match(/outboxEvent<void>\(/g)).toHaveLength(3);
    expect(readFileSync(path.join(cwd, 'src/outbox/index.ts'), 'utf8')).not.toContain('joinsPool');
    await run('check');
    await run('rewrite Desk.lend --to outbox-only --force test --write');
    const { findings } = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout);
    expect(findings.map(({ handler }) => handler.name)).toEqual(['Desk.renew', 'Desk.trade']);
    for (const name of ['lend', 'lend']) await run(`rewrite Desk.${name} --undo --write`);
    expect(sources().get('lend.ts')).toBe(before.get('lend.ts'));
    await run('check --update-baseline');
    await run('check');
    for (const name of ['renew', 'trade']) await run(`rewrite Desk.${name} --undo --write`);
    expect(sources()).toEqual(before);
  });

  it('get branches that merge in any order', async () => {
    const { cwd, run } = await openNestService();
    const git = (...args: string[]) => String(execFileSync('git', args, { cwd, stdio: 'pipe' }));
    git('init', '-b', 'main');
    git('config', 'user.name', 'Librarian');
    git('config', 'user.email', 'librarian@example.com');
    git('add', '.');
    git('commit', '-m', 'Start');
    await run('rewrite --all --branch');
    const branches = git('branch', '--format=%(refname:short)')
      .split('\n')
      .filter((name) => /lend|renew|trade/.test(name));
    expect(branches).toHaveLength(3);
    for (const name of branches.toReversed()) git('merge', '--no-edit', name);
    expect(readFileSync(path.join(cwd, 'src/shelf.ts'), 'utf8').match(/tx\?: /g)).toHaveLength(1);
    await run('check');
  });

  it('keep a scope where a test compares the arguments that would grow', async () => {
    const { cwd } = await openNestService();
    writeFileSync(path.join(cwd, 'src/lend.spec.ts'), "import './lend';\nexpect(shelf.put).toHaveBeenCalledWith(1);\n");
    const planner = openPlanner(cwd);
    expect(planner.outcome('lend')).toBe('dual-publish-scope all-writes');
    const asked = await outboxify(['rewrite', 'lend', '--to', 'dual-publish', '--form', 'explicit'], { cwd });
    expect(asked.stdout + asked.stderr).toMatch(
      /'src\/lend.spec.ts' may compare the arguments of 'put'[^]*Run that test/,
    );
    expect(asked.code).toBe(0);
  });
});

it('is undone in a file that has a variable named like its import', async () => {
  const file = 'src/lend.ts';
  const text = `import { db } from './db';
import { queue } from './queue';

export const clear = () =>
  db.transaction((transaction) =>
    transaction('fees').del(),
  );

export async function lend(id: number): Promise<void> {
  ${save}
  ${send}
}
`;
  const files = {
    'tsconfig.json': nest['tsconfig.json'],
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/queue.ts': "import { Queue } from 'bullmq';\nexport const queue = new Queue('loans');\n",
  };
  const cwd = await setUp({ ...files, [file]: text }, ['knex', 'pg', 'typescript']);
  await outboxify(['rewrite', 'lend', '--to', 'dual-publish', '--write'], { cwd });
  expect(readFileSync(path.join(cwd, file), 'utf8')).toContain('await transaction(');
  writeFileSync(path.join(cwd, file), readFileSync(path.join(cwd, file), 'utf8').replace('fees', 'fines'));
  expect(await outboxify(['rewrite', 'lend', '--undo', '--write'], { cwd })).toMatchObject({ code: 0 });
  expect(readFileSync(path.join(cwd, file), 'utf8')).toBe(text.replace('fees', 'fines'));
});

it.each([
  ['queue.add', 'dual-publish-direct all-writes'],
  ['shelf.save', 'dual-publish-scope all-writes'],
])('beside a test that compares the arguments of %s, the default is %s', async (subject, outcome) => {
  const [file, text] = toFile('lend', `await shelf.save(id);\n${send}`, "const shelf = require('./shelf');\n");
  const files = {
    [file]: text,
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    'src/queue.js': queue,
    'src/shelf.js': `const { db } = require('./db');\nexports.save = async function (id) {\n${save}\n};\n`,
    'src/lend.test.js': `const { lend } = require('./lend');\nconst shelf = { save: jest.fn() };\nexpect(${subject}).toHaveBeenCalledWith(1);\n`,
  };
  expect(openPlanner(await setUp(files, ['knex', 'pg'])).outcome('lend')).toBe(outcome);
});

it('gives way to a scope with recovery if it does not compile', async () => {
  const source = `import { Queue } from 'bullmq';
import knex, { Knex } from 'knex';

const db = knex({ client: 'pg' }) as Knex & { manager: number };
const queue = new Queue('loans');

export async function lend(id: number): Promise<void> {
  ${save}
  ${send}
}
`;
  const cwd = await setUp({ 'tsconfig.json': nest['tsconfig.json'], 'src/lend.ts': source }, [
    'knex',
    'pg',
    'typescript',
  ]);
  symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');
  await outboxify(['rewrite', 'lend', '--to', 'dual-publish', '--write'], { cwd });
  expect(readFileSync(path.join(cwd, 'src/lend.ts'), 'utf8')).toMatch(/(?=[^]*dualPublish\()[^]*recoverWith\(/);
});
