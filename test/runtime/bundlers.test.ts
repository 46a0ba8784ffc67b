import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { expect, it } from 'vitest';
import { installRuntime } from '../../scripts/installed-runtime.mjs';
import { unusedTarball } from '../cli/tarball.js';
import { runOk } from '../command-line.js';
import { temporaryProject } from '../project.js';

it('a service without Nest can be bundled with the runtime, as CommonJS and as an ES module', async () => {
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({
      name: 'orders',
      private: true,
      type: 'module',
      dependencies: { knex: '*', pg: '*' },
    }),
    'src/main.js': `import knex from 'knex';

const db = knex({ client: 'pg' });
console.log(db('orders').toString());
`,
  });
  await runOk(cwd, ['migration', 'outbox', '--tool', 'sql', '--form', 'captured', '--write']);
  installRuntime(cwd);
  const external = ['knex', 'pg'];
  for (const name of external)
    symlinkSync(path.resolve('node_modules', name), path.join(cwd, 'node_modules', name), 'junction');
  for (const [format, outfile] of [
    ['cjs', 'main.cjs'],
    ['esm', 'main.mjs'],
  ] as const) {
    const options = { bundle: true, platform: 'node', metafile: true, logLevel: 'silent' } as const;
    const { metafile } = buildSync({
      ...options,
      absWorkingDir: cwd,
      entryPoints: ['src/main.js'],
      external,
      format,
      outfile,
    });
    expect(Object.keys(metafile.inputs)).toContain('node_modules/@outboxify/runtime/dist/index.js');
    expect(Object.keys(metafile.inputs).join()).not.toContain('brokers/nest/bus');
    const env = { OUTBOX_RECOVERY: 'off' };
    expect(execFileSync(process.execPath, [outfile], { cwd, env, encoding: 'utf8' })).toBe('select * from "orders"\n');
  }
});

it('an ES module can import the package before it is configured, as a bundle does that leaves it out', () => {
  const cwd = temporaryProject({
    'main.mjs': `import { configure } from '@outboxify/runtime';
import { dataLayer } from '@outboxify/runtime/data-layers/pg';
import { dialect } from '@outboxify/runtime/dialects/postgresql';
import { bullmqBus } from '@outboxify/runtime/buses/bullmq';
import { RelayMetrics } from '@outboxify/runtime/relay/metrics';
import { store } from '@outboxify/runtime/store';

const columns = { aggregateType: 'a', aggregateId: 'b', messageType: 'c' };
configure({ dataLayer, dialect, outbox: 'outbox', inbox: 'inbox', schema: '', columns });
console.log(({ ...bullmqBus }).transport, new RelayMetrics() instanceof RelayMetrics);
await store(null, {}, { type: 'placed' }).catch(({ message }) => console.log(message));
`,
  });
  installRuntime(cwd);
  const output = execFileSync(process.execPath, ['main.mjs'], { cwd, encoding: 'utf8' });
  expect(output).toMatch(/^bullmq true\nCannot store 'placed': no transaction is active/);
});
