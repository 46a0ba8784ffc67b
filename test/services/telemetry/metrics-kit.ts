import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { createFolder, writeRuntime } from '../../drivers/runtime.js';
import { forgetRuntimes } from '../../new-process.js';

/** Returns the metrics of the relay and the inbox, from the runtime that a service with this library gets. */
export function loadMetrics(metrics) {
  const folder = createFolder();
  writeRuntime(folder, { orm: 'pg', database: 'postgresql' }, { metrics });
  forgetRuntimes();
  const load = createRequire(path.join(folder, 'package.json'));
  const loaded = { ...load('./relay/metrics.js'), ...load('./inbox-metrics.js') };
  rmSync(folder, { recursive: true });
  return loaded;
}
