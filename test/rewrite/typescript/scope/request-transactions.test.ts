// A transaction around a whole request can roll back after the handler has returned, so the send has to wait for it.
import { expect, it } from 'vitest';
import { nestPackages, plannedProject, saveAnswers } from '../publish-kit.js';

const inCallback = (keep) =>
  `return from(this.source.transaction((manager) => {\n${keep}\nreturn lastValueFrom(next.handle());\n}));`;
const byHand = `const runner = this.source.createQueryRunner();
await runner.startTransaction();
visit.manager = runner.manager;
const result = await lastValueFrom(next.handle());
await runner.commitTransaction();
return from([result]);`;

function nestService(around, manager, use = '@UseInterceptors(InTransaction)') {
  return {
    'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
    'src/loans.ts': `import { Controller, createParamDecorator, Injectable, Module, Post, UseInterceptors } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Queue } from 'bullmq';
import { from, lastValueFrom } from 'rxjs';
import { DataSource, EntityManager } from 'typeorm';
const queue = new Queue('loans');
const KEY = Symbol('manager');
class Loan { id!: number; }
class Visit {
  manager?: EntityManager;
  parts = new Map<string, EntityManager>();
  enter(manager: EntityManager) { this.manager = manager; }
}
const Current = createParamDecorator((_, context) => context.switchToHttp().getRequest().visit);
@Injectable()
export class InTransaction {
  constructor(private readonly source: DataSource) {}
  async intercept(context, next) {
    const visit = (context.switchToHttp().getRequest().visit = new Visit());
    ${around}
  }
}
@Injectable()
export class Loans {
  constructor(private readonly source: DataSource) {}
  private managerOf(visit: Visit): EntityManager { return ${manager} ?? this.source.manager; }
  async lend(visit: Visit, id: number) {
    await this.managerOf(visit).getRepository(Loan).save({ id });
    await queue.add('lent', { id });
  }
}
@Controller()
export class Desk {
  constructor(private readonly loans: Loans) {}
  @Post()
  ${use}
  async post(@Current() visit: Visit) { await this.loans.lend(visit, 1); }
}
@Module({
  imports: [TypeOrmModule.forRoot({ type: 'postgres', entities: [Loan] })],
  controllers: [Desk],
  providers: [Loans${use === '' ? ', { provide: APP_INTERCEPTOR, useClass: InTransaction }' : ''}],
})
export class App {}
`,
  };
}

function expressService(around, handle) {
  return {
    'src/loans.js': `const db = require('knex')({ client: 'pg' });
const queue = new (require('bullmq').Queue)('loans');
const app = require('express')();
app.use(async (req, res, next) => {\n${around}\n});
async function lend(visit, id) {
  await (${handle} ?? db)('loans').insert({ id });
  await queue.add('lent', { id });
}
app.post('/', async (req, res) => {\nawait lend(req.visit, 1);\nres.end();\n});
`,
  };
}

const onNest = [...nestPackages, '@nestjs/typeorm', 'typeorm', 'rxjs', 'bullmq'];
const untilFinished = "next();\nreturn new Promise((resolve) => res.on('finish', resolve));";

it.each([
  ['a field', nestService(inCallback('visit.manager = manager;'), 'visit.manager'), onNest],
  ['a setter', nestService(inCallback('visit.enter(manager);'), 'visit.manager'), onNest],
  ['a symbol', nestService(inCallback('(visit as any)[KEY] = manager;'), '(visit as any)[KEY]'), onNest],
  ['a map', nestService(inCallback("visit.parts.set('db', manager);"), "visit.parts.get('db')"), onNest],
  ['a merge', nestService(inCallback('Object.assign(visit, { manager });'), 'visit.manager'), onNest],
  ['a query runner', nestService(byHand, 'visit.manager'), onNest],
  ['a global interceptor', nestService(inCallback('visit.manager = manager;'), 'visit.manager', ''), onNest],
  [
    "a middleware's callback",
    expressService(`await db.transaction((trx) => {\nreq.visit = { trx };\n${untilFinished}\n});`, 'visit.trx'),
    ['express', 'bullmq'],
  ],
  [
    'a middleware that commits by hand',
    expressService(
      "const trx = await db.transaction();\nreq.visit = { trx };\nres.on('finish', () => trx.commit());\nnext();",
      'visit.trx',
    ),
    ['express', 'bullmq'],
  ],
])('lets the send follow a transaction that is handed on by %s', async (_, files, packages) => {
  const { rewrite, read, run } = await plannedProject(files, packages, null);

  expect((await run('scan')).findings).toMatchObject([{ rewrite: { protection: 'all-writes' } }]);
  expect(await rewrite('lend')).toMatchObject({ outcome: 'written' });
  expect(read(Object.keys(files).at(-1))).toContain('inTransaction: true');
  expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

it.each([
  ['all-writes', false, "await queue.add('lent', { id });"],
  ['gap', true, "await fetch('http://localhost/');\nawait queue.add('lent', { id });"],
  ['conditional', true, "await queue.add('lent', { id });\nawait queue.add('due', { id });"],
])('states %s if only some callers have a transaction', async (protection, staysInPlace, sends) => {
  const source = `const db = require('knex')({ client: 'pg' });
const queue = new (require('bullmq').Queue)('loans');
async function lend(id, trx) {\nawait (trx ?? db)('loans').insert({ id });\n${sends}\n}
exports.alone = (id) => lend(id);
exports.together = (id) => db.transaction((trx) => lend(id, trx));\n`;
  const { rewrite, cwd, run } = await plannedProject({ 'src/loans.js': source }, ['bullmq'], null);
  saveAnswers(cwd, { gap: 'as-is' });

  const { findings } = await run('scan');
  const result = await rewrite('lend');

  expect([result.outcome, findings.at(-1).rewrite.protection]).toEqual(['written', protection]);
  expect(JSON.stringify(result).includes('does not fail the handler')).toBe(!staysInPlace);
});
