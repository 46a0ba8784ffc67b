import { expect, it } from 'vitest';
import { nest, nestPackages, plannedProject } from '../publish-kit.js';

const INJECTED = "@Inject('EVENTS') private events: ClientProxy";

it.each([
  [['loans'], 'nest:events'],
  [['loans', 'members'], 'nest:lent'],
])('lends the client of a token that is registered for %j as %s', async (queues, name) => {
  const modules = queues.map((queue) => [
    `src/${queue}.module.ts`,
    `export const clients = [{ name: 'EVENTS', options: { queue: '${queue}' } }];\n`,
  ]);
  const files = { ...nest(INJECTED, { lend: "this.events.emit('lent', { id });" }), ...Object.fromEntries(modules) };
  const { rewrite, read } = await plannedProject(files, nestPackages);

  await rewrite('Loans.lend');

  expect(read('src/loans.ts')).toContain(`recoverWith('${name}'`);
});

it.each([
  [true, "await db('loans').where({ id }).delete();"],
  [false, 'this.logger.error(error);'],
])('withdraws (%s) an event whose catchError has %s', async (withdraws, reaction) => {
  const caught = `catchError(async (error) => {\n${reaction}\nthrow error;\n})`;
  const lend = `await lastValueFrom(this.events.emit('lent', { id }).pipe(${caught}));`;
  const files = nest(INJECTED, { lend }, "import { catchError, lastValueFrom } from 'rxjs';");
  const { rewrite, read } = await plannedProject(files, [...nestPackages, 'rxjs']);

  const { outcome } = await rewrite('Loans.lend');

  expect([outcome, read('src/loans.ts').includes('withdraw: true')]).toEqual(['written', withdraws]);
});
