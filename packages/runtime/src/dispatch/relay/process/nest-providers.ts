// Gets the relay's database and broker clients from a Nest application, without starting that application.

import type { Type } from '@nestjs/common';
import { ApplicationConfig, MetadataScanner, NestApplicationContext, NestContainer } from '@nestjs/core';
import * as nest from '@nestjs/core';
import { Injector } from '@nestjs/core/injector/injector.js';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { DependenciesScanner } from '@nestjs/core/scanner.js';
import { jsonLog } from '../../../telemetry/relay-log.js';
import type { FindProvider } from './find-provider.js';

const startHooks = ['onModuleInit', 'onApplicationBootstrap'];
const stopHooks = ['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'];

/**
 * The providers of a Nest application, each created only when it is asked for. Nest's factory creates all of them and
 * calls their lifecycle hooks, which starts the application's cron jobs and consumers.
 *
 * A provider that `find` is asked for gets its hooks called. Its dependencies are created, but get none.
 */
export class NestProviders {
  private readonly injector = new Injector();
  private readonly created = new Set<InstanceWrapper>();
  private readonly requested = new Map<InstanceWrapper, Promise<void>>();
  private readonly ready = new Set<InstanceWrapper>();
  private readonly started = new Set<unknown>();

  private readonly container: NestContainer;

  private constructor(container: NestContainer) {
    this.container = container;
  }

  /** Reads the module graph, and creates only the configuration. */
  static async scan(rootModule: Type): Promise<NestProviders> {
    const config = new ApplicationConfig();
    const container = new NestContainer(config);
    // Early versions of Nest 9 have no inspector.
    const { GraphInspector } = nest as {
      readonly GraphInspector?: new (container: NestContainer) => unknown;
      readonly NestFactory: unknown;
    };
    const inspector = GraphInspector === undefined ? [] : [new GraphInspector(container)];
    const scanner = Reflect.construct(DependenciesScanner, [
      container,
      new MetadataScanner(),
      ...inspector,
      config,
    ]) as DependenciesScanner;
    await scanner.scan(rootModule);
    const providers = new NestProviders(container);
    for (const module of container.getModules().values()) {
      for (const wrapper of [...module.providers.values()]) providers.injector.loadPrototype(wrapper, module.providers);
    }
    // `@nestjs/config` merges `load` and `forFeature` into the ConfigService in providers that nothing depends on.
    for (const loader of providers.wrappersOf('CONFIGURATION_LOADER')) await providers.create(loader);
    return providers;
  }

  /**
   * Returns what `build` makes of the providers. `find` is synchronous and creating a provider is not, so `build` is
   * called again until all that it asks for exists.
   */
  async use<T>(build: (find: FindProvider) => T): Promise<T> {
    for (;;) {
      const count = this.requested.size;
      try {
        const result = build((token) => this.find(token));
        if (this.requested.size === count) return result;
      } catch (error) {
        if (this.requested.size === count) throw error;
      }
      await Promise.all(this.requested.values());
    }
  }

  /** Logs the providers that were created as dependencies and have start hooks, which were not called. */
  logSkippedHooks(): void {
    const skipped = [...this.created].filter(
      ({ instance }) => !this.started.has(instance) && startHooks.some((name) => hookOf(instance, name) !== null),
    );
    if (skipped.length === 0) return;
    const providers = skipped.map(({ name }) => String(name));
    jsonLog('warn', 'hooks-skipped', {
      providers,
      remedy: "if the relay needs the lifecycle hooks of one of them, ask for it with find() in 'publishers.ts'",
    });
  }

  async close(): Promise<void> {
    for (const instance of [...this.started].reverse()) await callHooks(instance, stopHooks);
  }

  private find(token: Parameters<FindProvider>[0]): unknown {
    const wrapper = this.wrappersOf(token).slice(-1)[0]; // of several, Nest's `get` takes the last
    if (wrapper === undefined || this.ready.has(wrapper))
      return new NestApplicationContext(this.container).get<unknown>(token, { strict: false });
    if (!this.requested.has(wrapper)) {
      // One after another: providers can share dependencies.
      const starting = Promise.all(this.requested.values()).then(() => this.start(wrapper));
      starting.catch((): undefined => undefined); // `use` throws it
      this.requested.set(wrapper, starting);
    }
    throw new Error(`the provider '${String(wrapper.name)}' is not created yet.`);
  }

  private wrappersOf(token: Parameters<FindProvider>[0]): InstanceWrapper[] {
    return [...this.container.getModules().values()].flatMap(
      (module): InstanceWrapper | InstanceWrapper[] => module.providers.get(token) ?? [],
    );
  }

  private async start(wrapper: InstanceWrapper): Promise<void> {
    await this.create(wrapper);
    const instance: unknown = await wrapper.instance;
    if (!this.started.has(instance)) {
      this.started.add(instance);
      await leaveReplyGroup(instance);
      await callHooks(instance, startHooks);
    }
    this.ready.add(wrapper);
  }

  /** The injector creates dependencies too, except those with a `forwardRef`. */
  private async create(wrapper: InstanceWrapper): Promise<void> {
    if (this.created.has(wrapper) || wrapper.host === undefined) return;
    this.created.add(wrapper);
    if (!wrapper.isTransient) await this.injector.loadProvider(wrapper, wrapper.host);
    const properties = (wrapper.getPropertiesMetadata() ?? []).map((property) => property.wrapper);
    // An optional dependency that is missing leaves a hole in the list.
    for (const dependency of [...Object.values(wrapper.getCtorMetadata() ?? []), ...properties])
      await this.create(dependency);
  }
}

/** Nest's Kafka client also joins a consumer group for replies. There it would take partitions away from the service. */
async function leaveReplyGroup(instance: unknown): Promise<void> {
  if (typeof instance !== 'object' || instance === null || Reflect.get(instance, 'producerOnlyMode') !== false) return;
  Reflect.set(instance, 'producerOnlyMode', true);
  await callHooks(instance, ['close']); // its factory may have connected it; the publisher connects it again
}

async function callHooks(instance: unknown, names: readonly string[]): Promise<void> {
  for (const name of names) await hookOf(instance, name)?.call(instance);
}

function hookOf(instance: unknown, name: string): (() => unknown) | null {
  const hook: unknown = typeof instance === 'object' && instance !== null ? Reflect.get(instance, name) : null;
  return typeof hook === 'function' ? (hook as () => unknown) : null;
}
