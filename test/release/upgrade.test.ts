import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import type { DataSource } from 'typeorm';
import { beforeAll, describe, expect, it } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { upgradeCommand } from '../../src/outbox-code/node/delivery.js';
import { renderRouteFile } from '../../src/outbox-code/node/route-file.js';
import { renderSupportFiles } from '../../src/outbox-code/node/support-files.js';
import { resolveServices } from '../../src/workspace/services.js';
import { freshDatabase } from '../services/service.js';
import { run, runOk } from '../command-line.js';
import { copyProject, restoreDatabase, userEdit } from './fixture.js';
import { editFile, readText } from '../files.js';
import { query } from '../query.js';
import { startService } from './running-service.js';
import { compile } from '../compile.js';

const database = await freshDatabase();
const upgrade = ['migration', 'outbox', '--upgrade', '--write'];

/** What a rewrite would make of `ParcelsService.ship`. */
const shipping = `import type { ClientProxy } from '@nestjs/microservices';
import type { Repository } from 'typeorm';
import { nestBus } from '../outbox/buses/nest';
import { capture } from '../outbox/capture';
import { enlist } from '../outbox/enlist';
import { parcelShipped } from '../outbox/routes/parcel-shipped';
import { withOutbox } from '../outbox/scope';
import type { Parcel } from './parcel.entity';

export async function ship(parcels: Repository<Parcel>, client: ClientProxy, id: string, pattern: string): Promise<void> {
  await withOutbox({ stage: 'outbox-only', events: [parcelShipped] }, async () => {
    await enlist(parcels).update({ id }, { status: 'shipped' });
    capture(nestBus, client).emit(pattern, { parcelId: id });
  });
}
`;

describe('migration outbox --upgrade on the project of 0.1.0', () => {
  let folder: string;
  let errors: readonly string[];

  beforeAll(async () => {
    folder = copyProject();
    const { workspace, config } = await openContext({ cwd: folder, quiet: true });
    const [service] = resolveServices(workspace, config);
    if (service === undefined) throw new Error('The fixture has no service.');
    await runOk(folder, upgradeCommand(service).split(' ').slice(1));
    const upgraded = (await openContext({ cwd: folder, quiet: true })).workspace;
    const route = { name: 'parcelShipped', stem: 'parcel-shipped', type: 'parcel.shipped', transport: 'nest' };
    for (const { file, content } of [
      renderRouteFile(upgraded, service, {
        ...route,
        destinations: ['parcel.shipped.*'],
        client: { text: "'EVENTS'" },
      }),
      ...renderSupportFiles(upgraded, service, config.tables, 'buses/nest.ts'),
      { file: 'src/parcels/shipping.ts', content: shipping },
    ]) {
      mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
      writeFileSync(path.join(folder, file), content);
    }
    await runOk(folder, ['relay', '--write']);
    symlinkSync(path.resolve('node_modules'), path.join(folder, 'node_modules'), 'junction');
    errors = compile(folder);
  }, 120_000);

  it("compiles, keeps the user's edit, and leaves nothing to do", async () => {
    expect(errors).toEqual([]);
    expect(readText(folder, userEdit.file)).toContain(userEdit.line);
    for (const command of [upgrade, ['migration', 'outbox']])
      expect(await runOk(folder, command)).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
    expect(await runOk(folder, ['update'])).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: [{ code: 'pool-not-joined' }],
    });
  });

  it.skipIf(!database.available)('keeps the stored rows, and the relay sends old and captured ones', async () => {
    await restoreDatabase(database.url);
    const before = await query<object>(database.url, 'SELECT * FROM outbox ORDER BY id');
    const load = createRequire(path.join(folder, 'dist/main.js'));
    load('reflect-metadata');
    const dataSource: DataSource = new (load('typeorm').DataSource)({
      ...load('./data-source').dataSourceOptions,
      url: database.url,
    });
    await dataSource.initialize();
    const service = await startService(folder, database.url);
    try {
      const missing = async (): Promise<string[]> =>
        (await dataSource.driver.createSchemaBuilder().log()).upQueries
          .map((each) => each.query)
          .filter((sql) => sql.includes('outbox'));
      expect(await missing()).toEqual(['ALTER TABLE "outbox" ADD "delivery" jsonb']);
      expect(await runOk(folder, upgrade.concat('--db', database.url))).toMatchObject({ outcome: 'nothing-to-do' });
      expect((await dataSource.runMigrations()).map(({ name }) => name)).toEqual([
        expect.stringContaining('AddOutboxDelivery'),
      ]);
      expect(await missing()).toEqual([]);
      expect(await query(database.url, 'SELECT * FROM outbox ORDER BY id')).toEqual(
        before.map((row) => ({ ...row, delivery: null })),
      );

      const { ship } = load('./parcels/shipping');
      for (const pattern of ['parcel.shipped.express', 'payment.refunded'])
        await ship(dataSource.getRepository('Parcel'), {}, 'pending-1', pattern);
      const states = (): Promise<object[]> =>
        query(database.url, 'SELECT status, last_error FROM outbox WHERE delivery IS NOT NULL ORDER BY occurred_at');
      await service.relayUntil(async () => {
        expect(await states()).toEqual([
          { status: 'sent', last_error: null },
          {
            status: 'pending',
            last_error:
              "The route of 'parcel.shipped' does not allow the destination 'payment.refunded', only 'parcel.shipped.*'.",
          },
        ]);
      });
      expect(service.emitted.map(({ pattern, data }) => `${pattern} ${data.parcelId}`).sort()).toEqual([
        'parcel.packed pending-1',
        'parcel.packed pending-2',
        'parcel.shipped.express pending-1',
      ]);

      await dataSource.undoLastMigration();
      expect(await missing()).toHaveLength(1);
    } finally {
      await Promise.all([service.close(), dataSource.destroy()]);
    }
  });
});

describe('migration outbox --upgrade', () => {
  it('writes nothing if the store cannot be merged with its template', async () => {
    const folder = copyProject();
    rmSync(path.join(folder, 'src/outbox/.generated.json'));
    const { exitCode, stdout } = await run(folder, upgrade);
    expect(exitCode).toBe(1);
    expect(JSON.parse(stdout).reasons[0]).toEqual({
      code: 'older-code',
      message: expect.stringContaining("'src/outbox/rows.ts' is too old"),
    });
    expect(existsSync(path.join(folder, 'src/outbox/scope.ts'))).toBe(false);
  });

  it('marks an edit that conflicts with the template, and exits with 1', async () => {
    const folder = copyProject();
    editFile(folder, 'src/outbox/rows.ts', (text) => text.replace('rows.length > 1 ||', 'rows.length > 2 ||'));
    const { exitCode, stdout } = await run(folder, upgrade);
    expect(exitCode).toBe(1);
    expect(JSON.parse(stdout).reasons).toContainEqual({
      code: 'conflict',
      message: expect.stringContaining('src/outbox/rows.ts'),
    });
    expect(readText(folder, 'src/outbox/rows.ts')).toContain('rows.length > 2 ||');
  });

  it("refuses a table with a column 'delivery' of the user's own", async () => {
    const folder = copyProject();
    const [create = ''] = readdirSync(path.join(folder, 'src/migrations')).filter((file) =>
      file.includes('create-outbox'),
    );
    editFile(folder, `src/migrations/${create}`, (text) =>
      text.replace('"last_error" text,', '$& "delivery" integer,'),
    );
    expect(JSON.parse((await run(folder, upgrade)).stdout)).toMatchObject({
      outcome: 'refused',
      reasons: [{ message: expect.stringContaining("a column 'delivery' of your own (integer)") }],
    });
  });

  it('is refused for the inbox', async () => {
    const { stdout } = await run(copyProject(), ['migration', 'inbox', '--upgrade']);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'refused', reasons: [{ code: 'option-not-possible' }] });
  });
});
