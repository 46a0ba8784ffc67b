import { describe, expect, test } from 'vitest';
import type { ProjectFacts } from '../../src/plan/facts.js';
import { gateFor } from '../../src/plan/gates.js';
import { facts, finding, migrated } from './handlers.js';

const nest = "import { ClientNats, ClientProxyFactory, ClientsModule, Transport } from '@nestjs/microservices';\n";

function project(module: string, files: Readonly<Record<string, string>> = {}): ProjectFacts {
  return facts({
    files: {
      ...migrated,
      'src/outbox/routes.ts':
        "export const routes = { 'order.placed': { transport: 'nest', client: 'EVENTS', pattern: 'order.placed' } };",
      'src/app.module.ts': nest + module,
      ...files,
    },
    result: { findings: [finding({ name: 'Orders.place', stage: 'dual-publish' })] },
  });
}

function blocking(all: ProjectFacts): readonly string[] {
  return all.handlers
    .flatMap((handler) => gateFor('outbox-only', handler, all))
    .filter(({ code }) => code === 'unconfirmed-transport')
    .map(({ message }) => message);
}

describe('the gate before outbox-only', () => {
  test.each([
    ['Redis Pub/Sub', "ClientsModule.register([{ name: 'EVENTS', transport: Transport.REDIS }]);"],
    ['TCP', "ClientsModule.register([{ name: 'EVENTS', options: { port: 3001 } }]);"],
    ['TCP', "ClientsModule.register([{ name: 'EVENTS' }]);"],
    [
      'core NATS',
      "const provider = { provide: 'EVENTS', useFactory: () => ClientProxyFactory.create({ transport: Transport.NATS }) };",
    ],
    ['core NATS', "class Bus extends ClientNats {}\nClientsModule.register([{ name: 'EVENTS', customClass: Bus }]);"],
    [
      'durable: false',
      "ClientsModule.register([{ name: 'EVENTS', transport: Transport.RMQ, options: { queueOptions: { durable: false } } }]);",
    ],
  ])('blocks a client over %s', (expected, module) => {
    expect(blocking(project(module))).toEqual([expect.stringContaining(expected)]);
  });

  test('follows the token and the options into other files', () => {
    const module = `import { Clients, options } from './bus';
      ClientsModule.registerAsync([{ name: Clients.Events, useFactory: () => options() }]);`;
    const files = {
      'src/bus/index.ts': "export * from './options';\nexport enum Clients { Events = 'EVENTS' }",
      'src/bus/options.ts': `${nest}export function options() { return { transport: Transport.REDIS }; }`,
    };
    expect(blocking(project(module, files))).toEqual([expect.stringContaining('Redis Pub/Sub')]);
  });

  test.each(['RMQ', 'KAFKA', 'MQTT'])('passes %s, whatever other clients use', (transport) => {
    const all = project(
      `ClientsModule.register([{ name: 'EVENTS', transport: Transport.${transport} }, { name: 'CACHE', transport: Transport.REDIS }]);`,
    );
    expect(all.services.flatMap(({ unconfirmedRoutes }) => unconfirmedRoutes)).toEqual([]);
  });

  test('reports an unknown transport without blocking', () => {
    const all = project(
      "ClientsModule.registerAsync([{ name: 'EVENTS', useFactory: (config) => config.get('bus') }]);",
    );
    expect(all.services[0]?.unconfirmedRoutes).toMatchObject([{ type: 'order.placed', isCertain: false }]);
    expect(blocking(all)).toEqual([]);
  });
});
