// What the old services of the long tests run besides their handler: the runtime's own check of outbox, inbox and relay.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { run } from '../pack/install.js';
import { buildOldService, type Built, type OldService, type Surroundings } from '../services/outbox-code/floor-kit.js';

/** The relay is generated so that it is compiled and checked. No relay runs beside the service, so recovery closes the rows. */
export async function buildWithRelay(service: OldService, surroundings: Surroundings): Promise<Built> {
  const setUp = [...(service.setUp ?? []), 'relay --transport bull --write'];
  const built = await buildOldService({ ...service, setUp }, surroundings);
  const file = path.join(built.root, findOutbox(built), 'index.js');
  writeFileSync(file, readFileSync(file, 'utf8').replace("relay: 'process'", "relay: 'none'"));
  return built;
}

function findOutbox({ root }: Built): string {
  return existsSync(path.join(root, 'dist')) ? 'dist/outbox' : 'src/outbox';
}

export async function expectOwnChecks(built: Built, { node, database }: Surroundings): Promise<void> {
  const outbox = findOutbox(built);
  const main = ['--require', `./${outbox}/runtime-settings.js`, 'node_modules/@outboxify/runtime/dist/check/main.js'];
  const env = { OUTBOX_TEST_DATABASE_URL: database.url };
  const { code, stdout, stderr } = await run(node, main, { cwd: built.root, env });
  expect(code, stdout + stderr).toBe(0);
  for (const suite of ['commit', 'duplicate', 'relay']) expect(stdout).toMatch(new RegExp(`^ok +${suite}`, 'm'));
}
