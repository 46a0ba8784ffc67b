// Data layers that cannot lie beside the test tools: a second major version, and an extension that brings Prisma's client.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { run } from './system.mjs';
import { keptTool } from './tools.mjs';

const packages = ['postgres@4.4.0', '@prisma/extension-read-replicas@0.5.0', '@prisma/client@7.10.1'];

/** Returns the folder of the packages. */
export async function findDataLayers() {
  return { url: path.join(await keptTool('data-layers-1', install), 'node_modules'), stop: async () => {} };
}

async function install(folder) {
  writeFileSync(path.join(folder, 'package.json'), '{ "private": true }\n');
  await run('npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', ...packages], { cwd: folder });
}
