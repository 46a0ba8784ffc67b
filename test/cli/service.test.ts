import { expect, test } from 'vitest';
import { serviceNamed } from '../../src/cli/service.js';
import type { ServiceConfig } from '../../src/core/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const service = (name: string, root: string): ServiceConfig => ({
  name,
  root,
  orm: null,
  buses: [],
  database: null,
  migrations: null,
  outbox: `${root}/outbox`,
  databaseUrlEnv: 'DATABASE_URL',
});
const workspace = memoryWorkspace({
  'package.json': '{}',
  'packages/ledger/package.json': '{"name":"@shop/ledger","dependencies":{"knex":"3","pg":"8"}}',
});
const services = [service('orders', 'services/orders'), service('mail', 'services/mail')];

test.each(['orders', '@shop/orders', 'services/orders', './services/orders/'])(
  'a service is named by its name, its package or its folder: %s',
  (name) => {
    expect(serviceNamed(workspace, services, name).name).toBe('orders');
  },
);

test('a name that no service has is refused, with those that there are', () => {
  expect(() => serviceNamed(workspace, services, 'order')).toThrow(
    expect.objectContaining({ code: 'unknown-service', hint: "Name one with '--service <name>': 'orders', 'mail'." }),
  );
});

test.each(['ledger', '@shop/ledger', 'packages/ledger'])(
  'a package that just writes is one when it is named: %s',
  (name) => {
    expect(serviceNamed(workspace, services, name)).toMatchObject({
      name: 'ledger',
      root: 'packages/ledger',
      orm: 'knex',
      database: 'postgresql',
    });
  },
);
