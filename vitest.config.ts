import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { defineConfig, type Plugin } from 'vitest/config';
import { servicesPool } from './test/services-pool.js';
import { SlowestFirst } from './test/slowest-first.js';
import { endToEnd, everyChange, symfonySuite } from './test/suites.js';

const keeper = 'test/services/setup.ts';
const installFolder = 'test/pack/setup.ts';

const root = import.meta.dirname;

/**
 * Lets tests run the build in place of `src/` and `codemods/`. Node loads and runs it much faster than Vitest's module
 * runner does. A test that mocks a module keeps the sources.
 */
const fromBuild: Plugin = {
  name: 'from-build',
  enforce: 'pre',
  resolveId(specifier, importer) {
    if (specifier === 'typescript') return path.join(root, 'test/typescript.mjs');
    if (importer === undefined || !specifier.startsWith('.') || !path.relative(root, importer).startsWith('test'))
      return null;
    const built = path.join(root, 'dist', path.relative(root, path.resolve(path.dirname(importer), specifier)));
    return built.endsWith('.js') && existsSync(built) && !readFileSync(importer, 'utf8').includes('vi.mock(')
      ? built
      : null;
  },
};
const server = { deps: { external: [/[\\/]dist[\\/](?:src|codemods)[\\/]/] } };

/**
 * On a busy machine, V8's helper threads and eager optimization only take time from other tests, and a larger young
 * generation collects less often. Node refuses a flag that its V8 has renamed, so later versions get none.
 */
const execArgv = process.versions.node.startsWith('26.')
  ? [
      '--min-semi-space-size=64',
      '--max-semi-space-size=64',
      '--single-threaded-gc',
      '--no-turbo-inlining',
      '--invocation-count-for-maglev=2000',
      '--invocation-count-for-turbofan=30000',
    ]
  : [];

const env = {
  // Node reads these certificates at each start, which triples its time. Only the tests' installs get them back.
  NODE_EXTRA_CA_CERTS: '',
  OUTBOXIFY_TEST_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] ?? '',
  // Most tests compare what was stored with what was sent. Those of a sent row's message unset this.
  OUTBOX_CLEAR_SENT: process.env['OUTBOX_CLEAR_SENT'] ?? 'off',
};

/** Files with cases that only the long tests run; see test/repetitions.ts. */
const repeated = globSync('test/**/*.test.ts', { cwd: root, ignore: ['**/node_modules'] }).filter((file) =>
  readFileSync(path.join(root, file), 'utf8').includes("./repetitions.js'"),
);

/** The suites that need servers. The long tests repeat the Symfony suite on the other versions. */
const serviceSuites = [
  { name: 'services', symfony: '6.4', include: everyChange },
  { name: 'services-further', symfony: '6.4', include: ['test/services/**/*.test.ts', ...endToEnd] },
  { name: 'long', symfony: '6.4', include: ['test/long/**/*.test.ts', ...repeated] },
  { name: 'long-symfony-5.4', symfony: '5.4', include: symfonySuite },
  { name: 'long-symfony-7.4', symfony: '7.4', include: symfonySuite },
  { name: 'long-symfony-8.1', symfony: '8.1', include: symfonySuite },
] as const;

/** The suites of `npm test`, `npm run test:services` and `npm run test:long`; see docs/contributing.md. */
export default defineConfig({
  test: {
    sequence: { sequencer: SlowestFirst },
    silent: 'passed-only',
    projects: [
      {
        plugins: [fromBuild],
        test: {
          name: 'core',
          env,
          server,
          execArgv,
          isolate: false,
          setupFiles: ['test/fresh-modules.ts', 'test/no-fsync.ts', 'test/parse-once.ts'],
          // Vitest's default leaves one core free, which on two cores is half of the machine.
          maxWorkers: '100%',
          testTimeout: 240_000,
          hookTimeout: 300_000,
          include: ['test/**/*.test.ts', 'packages/runtime/test/*.test.ts'],
          exclude: ['test/services/**', 'test/long/**', ...endToEnd, '**/node_modules/**'],
          globalSetup: [keeper, installFolder],
          provide: { postgres: 'postgres-embedded' },
        },
      },
      ...serviceSuites.map(({ name, symfony, include }) => ({
        plugins: [fromBuild],
        test: {
          name,
          env,
          server,
          execArgv,
          pool: servicesPool,
          isolate: false,
          setupFiles: ['test/services/prepare-worker.ts'],
          // These tests often wait for a server, so four at once suit two cores.
          maxWorkers: 4,
          sequence: { groupOrder: 1 },
          // On a new machine, a long test may first have to install or compile what it runs.
          testTimeout: name.startsWith('services') ? 360_000 : 900_000,
          hookTimeout: name.startsWith('services') ? 480_000 : 900_000,
          include: [...include],
          ...(name === 'services-further' && { exclude: [...everyChange, '**/node_modules/**'] }),
          globalSetup: ['test/tools/setup.ts', 'test/symfony/opcache.ts', keeper, installFolder],
          provide: { postgres: 'postgres' as const, symfony, isLong: name.startsWith('long') },
        },
      })),
    ],
  },
});
