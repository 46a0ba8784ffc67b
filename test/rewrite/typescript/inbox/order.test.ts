import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { fixtures, readTree } from '../../../codemods/harness.js';
import { setUp } from '../explicit/kit.js';

const subscriber = 'OrderEventsController.onOrderPaid';
const base = readTree(path.join(fixtures, '_base'));
const files = {
  ...Object.fromEntries(readTree(path.join(fixtures, 'inbox-event-pattern/skip-publishes-on/input'))),
  'src/parcel.entity.ts': base.get('src/parcel.entity.ts'),
  'tsconfig.json': base.get('tsconfig.json'),
  'src/app.module.ts': `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres' })] })
export class AppModule {}
`,
};

it('a subscriber whose event is stored in the explicit form gets its inbox, and keeps its stage', async () => {
  const cwd = await setUp(
    files,
    ['@nestjs/common', '@nestjs/microservices', '@nestjs/typeorm', 'typeorm', 'pg'],
    '--form',
    'explicit',
  );
  const run = async (line) => JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout);
  await run('migration inbox --write');
  const lines = [`rewrite ${subscriber} --to dual-publish --write`, `inbox ${subscriber} --write`];
  for (const line of lines) expect(await run(line)).toMatchObject({ outcome: 'written', reasons: [] });
  const { findings, subscribers } = await run('scan');
  expect([findings.map(({ stage }) => stage), subscribers.map(({ inbox }) => inbox)]).toEqual([
    ['dual-publish'],
    [true],
  ]);
  for (const line of lines) expect(await run(line)).toMatchObject({ reasons: [{ code: 'already-there' }] });
  expect(readTree(cwd).get('src/order-events.controller.ts')).toMatch(/skipDuplicates[^]*outboxEvent\(/i);
});
