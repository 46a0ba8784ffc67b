import { defineConfig } from 'vitest/config';

const keeper = 'test/services/setup.ts';

/** The suites of `npm test`, `npm run test:services` and `npm run test:long`; see docs/development.md. */
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          name: 'core',
          // Vitest's default leaves one core free, which on two cores is half of the machine.
          maxWorkers: '100%',
          testTimeout: 60_000,
          hookTimeout: 120_000,
          include: ['test/**/*.test.ts'],
          exclude: ['test/services/**', 'test/long/**', '**/node_modules/**'],
          globalSetup: [keeper],
          provide: { postgres: 'postgres-embedded' },
        },
      },
      ...['services', 'long'].map((name) => ({
        test: {
          name,
          // These tests often wait for a server, so three at once suit two cores.
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
          testTimeout: 120_000,
          hookTimeout: 180_000,
          include: [`test/${name}/**/*.test.ts`],
          globalSetup: ['test/tools/setup.ts', keeper],
          provide: { postgres: 'postgres' as const },
        },
      })),
    ],
  },
});
