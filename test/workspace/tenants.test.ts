import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findTenantSwitches } from '../../src/workspace/tenants.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

test("a library's own runtime does not count as a switch between tenants", () => {
  const session = readFileSync('packages/runtime/src/scope/connection/session.ts', 'utf8');
  const workspace = memoryWorkspace({
    'libs/db/outbox/runtime/pool/session.ts': session,
    'libs/db/outbox/runtime/pool/shared-connection.ts': '',
    'libs/bus/outbox/runtime/scope/connection/session.ts': session,
    'libs/bus/outbox/runtime/scope/connection/shared-connection.ts': '',
    'src/pool/session.ts': 'db.query(`SET search_path TO ${tenant}`);',
  });
  const found = findTenantSwitches(workspace, { root: '.', outbox: 'src/outbox', database: 'postgresql' });
  expect(found.map(({ file }) => file)).toEqual(['src/pool/session.ts']);
});
