import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

it("counts a TypeORM subscriber for its entity's repository in any form, and for no other write", async () => {
  const writes = {
    extended: 'await %s.insert({ id });',
    inside: 'await %s.add(id);',
    bound: 'await source.transaction((manager) => manager.withRepository(%s).insert({ id }));',
    raw: "await source.query('INSERT INTO %s VALUES ($1)', [id]);",
  };
  const declare = (model) => `@Entity() export class ${model} {}
const ${model}s = source.getRepository(${model}).extend({ add(id) { return this.insert({ id }); } });`;
  const handlers = Object.entries(writes).flatMap(([name, write]) =>
    ['Loan', 'Fine'].map(
      (model) =>
        `export async function ${name}${model}(id) {\n${write.replace('%', model)}\nawait queue.add('lent', { id });\n}`,
    ),
  );
  const code = `import { Queue } from 'bullmq';
import { DataSource, Entity, EventSubscriber } from 'typeorm';
export const source = new DataSource({ type: 'postgres', migrations: ['migrations/*.ts'] });
const queue = new Queue('loans');
${declare('Loan')}
${declare('Fine')}
export const options = { cascade: true };
@EventSubscriber() export class Collector {
  listenTo() { return Fine; }
  async afterInsert() { await fetch('/fined', { method: 'POST' }); }
}
${handlers.join('\n')}`;
  const dependencies = { typeorm: '^0.3.20', pg: '*', bullmq: '*', typescript: '*' };
  const library = await plannedProject(
    { 'src/loans.ts': code, 'package.json': JSON.stringify({ name: 'loans', dependencies }) },
    [],
  );

  const { findings } = await library.run('scan');

  const withGap = findings
    .filter(({ rewrite }) => rewrite.protection !== 'all-writes')
    .map(({ handler }) => handler.name);
  expect([findings.length, withGap]).toEqual([8, ['extendedFine', 'insideFine', 'boundFine']]);
});
