import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import type * as Microservices from '@nestjs/microservices';
import type { DataSource } from 'typeorm';
import { vi } from 'vitest';
import { readCutOver } from './fixture.js';

export interface ParcelPacked {
  readonly eventId: string;
  readonly parcelId: string;
}

export interface Emitted {
  readonly pattern: string;
  readonly data: ParcelPacked;
}

/** The compiled project on a database, with a list in place of its broker. */
export interface RunningService {
  readonly dataSource: DataSource;
  /** What the legacy publish and the relay have emitted. */
  readonly emitted: Emitted[];
  /** Every send fails with this error, until it is null again. */
  failWith(error: Error | null): void;
  /** Returns an instance of a class of the project, such as `returns/returns.service#ReturnsService`. */
  create<Instance>(name: string, entity: string): Instance;
  pack(id: string, recipient: string): Promise<void>;
  /** An event from `emitted` arrives with its headers. */
  onParcelPacked(event: ParcelPacked): Promise<void>;
  /** Runs the generated relay until `assertDone` stops throwing. */
  relayUntil(assertDone: () => Promise<void>): Promise<void>;
  close(): Promise<void>;
}

/** Starts the project's Nest module, with the functions that the release generated. With `hasHeaders`, the client takes records as RabbitMQ's does. */
export async function startService(folder: string, databaseUrl: string, hasHeaders = false): Promise<RunningService> {
  const load = createRequire(path.join(folder, 'dist/main.js'));
  load('reflect-metadata');
  const typeorm = load('typeorm') as { DataSource: typeof DataSource };
  Object.assign(load('./data-source').dataSourceOptions, { url: databaseUrl });

  const emitted: Emitted[] = [];
  let failure: Error | null = null;
  const microservices = load('@nestjs/microservices') as typeof Microservices;
  const contexts = new WeakMap<ParcelPacked, unknown>();
  const serializer = hasHeaders ? new (load('@nestjs/microservices/serializers').RmqRecordSerializer)() : undefined;
  const client = createClient(microservices, serializer, ({ pattern, data, options }) => {
    if (failure !== null) throw failure;
    emitted.push({ pattern, data });
    if (options !== undefined) contexts.set(data, new microservices.RmqContext([{ properties: options }, {}, pattern]));
  });
  // The module's own client is never used, so it does not connect.
  const application = await load('@nestjs/core').NestFactory.createApplicationContext(load('./app.module').AppModule, {
    logger: false,
    abortOnError: false,
  });
  const dataSource: DataSource = application.get(typeorm.DataSource);

  function create<Instance>(name: string, entity: string): Instance {
    const [file, className = ''] = name.split('#');
    const instance = new (load(`./${file}`)[className])(dataSource.getRepository(entity), client);
    // A subscriber with `withInbox` asks Nest for the database.
    return Object.assign(instance, { moduleRef: { get: () => dataSource } });
  }
  const parcels = create<Pick<RunningService, 'pack'>>('parcels/parcels.service#ParcelsService', 'Parcel');
  const labels = create<{ onParcelPacked(event: ParcelPacked, context: unknown): Promise<void> }>(
    'labels/labels.controller#LabelsController',
    'Label',
  );

  async function relayUntil(assertDone: () => Promise<void>): Promise<void> {
    const runtime = existsSync(path.join(folder, 'src/outbox/runtime')) ? './outbox/runtime' : './outbox';
    // A copy that began with 0.7.0 has only the new paths.
    const loadRuntime = (old: string, moved: string) =>
      load(`${runtime}/${existsSync(path.join(folder, 'dist', runtime, `${old}.js`)) ? old : moved}`);
    const { RelayMetrics } = loadRuntime('relay/metrics', 'telemetry/relay-metrics');
    const { readRelayOptions } = loadRuntime('relay/options', 'dispatch/relay/read-options');
    const providers = new Map<unknown, unknown>([
      [typeorm.DataSource, dataSource],
      ['EVENTS', client],
    ]);
    const options = readRelayOptions({ OUTBOX_CUT_OVER_AT: readCutOver(folder) || '2000-01-01T00:00:00Z' });
    const find = (token: unknown): unknown => providers.get(token);
    const metrics = new RelayMetrics();
    // Since 0.4.0, the relay's entry passes its parts to the runtime.
    const { relay } = existsSync(path.join(folder, 'src/outbox/relay/create-relay.ts'))
      ? load('./outbox/relay/create-relay').createRelay(find, options, metrics)
      : loadRuntime('relay/setup', 'dispatch/relay/process/setup').buildRelay(
          { ...load('./outbox/routes'), ...load('./outbox/relay/captured-routes') },
          {
            database: dataSource,
            publishers: load('./outbox/relay/publishers').createPublishers(find),
            options,
            metrics,
          },
        );
    const running = relay.start();
    try {
      await vi.waitFor(assertDone, { timeout: 20_000 });
    } finally {
      await Promise.all([relay.stop(), running]);
    }
  }

  return {
    dataSource,
    emitted,
    failWith: (error) => void (failure = error),
    create,
    pack: (id, recipient) => parcels.pack(id, recipient),
    onParcelPacked: (event) => labels.onParcelPacked(event, contexts.get(event)),
    relayUntil,
    close: () => application.close(),
  };
}

function createClient(
  { ClientProxy }: typeof Microservices,
  serializer: Microservices.Serializer | undefined,
  send: (message: Emitted & { readonly options?: object }) => void,
): Microservices.ClientProxy {
  class RecordingClient extends ClientProxy {
    constructor() {
      super();
      this.initializeSerializer({ serializer });
    }

    async connect(): Promise<void> {}

    close(): void {}

    unwrap(): never {
      throw new Error('The recording client has no connection.');
    }

    protected publish(): never {
      throw new Error('The recording client takes events only.');
    }

    protected async dispatchEvent<Result>(packet: Emitted): Promise<Result> {
      send(this.serializer.serialize(packet));
      return undefined as Result;
    }
  }
  return new RecordingClient();
}
