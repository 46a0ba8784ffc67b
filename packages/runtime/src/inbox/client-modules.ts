// Finds the modules of the broker clients that an inbox hooks, without a hook on Node's loader.
import * as nodeModule from 'module';
import { resolve } from 'path';
import { isTestRun } from '../common/mocks.js';
import { propertyOf } from '../common/reflection.js';

type CreateRequire = (from: string) => (name: string) => unknown;

const clients = ['amqplib', 'amqplib/callback_api', 'kafkajs', 'nats', '@nats-io/transport-node'];

/**
 * Calls `visit` once for each module that is loaded by now, or by the end of the service's imports. No client can have
 * connected before that.
 */
export function visitClientModules(visit: (file: string, module: unknown) => void): void {
  const visited = new Set<string>();
  const visitLoaded = (): void => {
    for (const [file, module] of Object.entries(Object(propertyOf(nodeModule, '_cache')) as Record<string, unknown>)) {
      if (visited.has(file) || propertyOf(module, 'loaded') !== true) continue;
      visited.add(file);
      visit(file, module);
    }
  };
  visitLoaded();
  process.nextTick(() => {
    if (!isTestRun) loadInstalledClients();
    visitLoaded();
  });
}

/** A framework such as Nest loads its client only when it connects. Bundlers must not see these imports. */
function loadInstalledClients(): void {
  const createRequire = propertyOf(nodeModule, 'createRequire') as CreateRequire;
  const main = propertyOf(propertyOf(process, 'mainModule'), 'filename');
  for (const from of [typeof main === 'string' ? main : (process.argv[1] ?? ''), 'package.json'])
    for (const name of clients)
      try {
        createRequire(resolve(from))(name);
      } catch {
        // The service does not have this client.
      }
}
