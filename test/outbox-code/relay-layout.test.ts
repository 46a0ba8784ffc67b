import { describe, expect, it } from 'vitest';
import { findSpecifiers } from '../../src/core/import-specifiers.js';
import { relayTransports } from '../../src/outbox-code/node/publishers.js';
import { relayParts } from '../../src/outbox-code/node/relay-parts.js';
import { isNamedModule } from '../../src/workspace/runtime-modules.js';
import { findPackageModule } from '../../src/workspace/runtime-package.js';
import { renderService } from './render.js';

describe.each([
  ['typeorm', 'postgresql'],
  ['prisma', 'mysql'],
  ['kysely', 'mysql'],
  ['sequelize', 'postgresql'],
  ['mongoose', 'mongodb'],
] as const)('a relay for %s on %s', (orm, database) => {
  it.each([null, { file: 'source/app.ts', name: 'App' }])(
    'imports only what the package exports, in %j',
    (appModule) => {
      const plan = { transports: relayTransports, parts: relayParts, leaders: ['redis', 'etcd'], appModule };
      const modules = renderService({ orm, database }, plan)
        .filter(({ file }) => !file.endsWith('runtime-settings.ts'))
        .flatMap(({ content }) => findSpecifiers(content))
        .flatMap((specifier) => findPackageModule(specifier) ?? []);
      expect(modules.length).toBeGreaterThan(20);
      expect(modules.filter((name) => !isNamedModule(name))).toEqual([]);
    },
  );

  it('leaves the team at most 85 lines, and no optional code', () => {
    const own = renderService({ orm, database }, { transports: ['kafkajs'] }).filter(({ file }) =>
      /\/relay\//.test(file),
    );
    expect(own.flatMap(({ content }) => content.split('\n')).length).toBeLessThanOrEqual(85);
    expect(own.filter(({ content }) => /leadByRow|ordering }|listen|lowPriority/.test(content))).toEqual([]);
  });
});
