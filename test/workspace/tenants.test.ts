import { expect, test } from 'vitest';
import { findTenantSwitches } from '../../src/workspace/tenants.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

test('a connection that only fills a new database does not count either', () => {
  const create = 'await db.query(`CREATE DATABASE ${name}`);\n';
  const use = 'await db.query(`USE ${name}`);\n';
  const workspace = memoryWorkspace({
    'src/fills.js': `${create}${use}await db.end();`,
    'src/Fills.php':
      "$schemas->createDatabase($name);\n$db->executeStatement(sprintf('USE %s', $name));\n$db->close();",
    'src/pooled.js': `${create}${use}db.release();`,
    'src/serves.js': `${use}await work(db);\nawait db.end();`,
  });
  const found = findTenantSwitches(workspace, { root: '.', outbox: 'src/outbox', database: 'mysql' });
  expect(found.map(({ file }) => file)).toEqual(['src/pooled.js', 'src/serves.js']);
});
