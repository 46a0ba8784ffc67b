import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { readTree, root } from '../../../codemods/harness.js';
import { setUp } from '../explicit/kit.js';

const subscriber = 'OrderEventsController.onOrderPaid';
const base = readTree(path.join(root, 'fixtures/nest-parcels'));
const files = {
  'src/order-events.controller.ts': `import { Controller, Inject } from '@nestjs/common';
import { ClientProxy, EventPattern, Payload } from '@nestjs/microservices';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Parcel } from './parcel.entity.js';

export interface OrderPaid {
  readonly orderNumber: string;
  readonly weight: number;
}

@Controller()
export class OrderEventsController {
  constructor(
    @InjectRepository(Parcel) private readonly parcels: Repository<Parcel>,
    @Inject('LOGISTICS') private readonly client: ClientProxy,
  ) {}

  @EventPattern('order.paid')
  async onOrderPaid(@Payload() event: OrderPaid): Promise<void> {
    await this.parcels.save({ orderNumber: event.orderNumber, weight: event.weight });
    this.client.emit('parcel.paid', { orderNumber: event.orderNumber });
  }
}
`,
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
