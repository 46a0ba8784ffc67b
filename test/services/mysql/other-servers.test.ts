// The same on MySQL's newest version, which has dropped functions such as MD5(), and the locks on further servers.
import { expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { describeLocks } from '../../drivers/mysql-lock-table.js';
import { describeRecovery } from '../../drivers/recovery-table.js';
import { createDatabase } from '../../drivers/server.js';
import { mysql2 } from '../../drivers/stacks/mysql2.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [newest, rollingBack, mariadb] = await Promise.all([
  service('mysql-newest'),
  service('mysql-rollback'),
  service('mariadb'),
]);

describeRecovery(mysql2, 'mysql', newest);
describeLocks('the newest MySQL', 'mysql', newest);
describeLocks('MySQL with innodb_rollback_on_timeout', 'mysql', rollingBack, true);
describeLocks('MariaDB', 'mariadb', mariadb);

it.skipIf(!newest.available)('check and ops run on the newest MySQL', async () => {
  const database = await createDatabase('mysql', newest.url);
  const cwd = temporaryProject({ 'package.json': '{}' });
  const commands = [
    'check --probe --scratch',
    'ops failed',
    'ops purge --write',
    'ops purge --table inbox --message-days 1 --retry-days 1 --write',
    'ops cut-over --write',
  ];
  try {
    for (const command of commands) {
      const { code, stdout, stderr } = await outboxify([...command.split(' '), '--db', database.url], { cwd });
      expect(code, `${command}: ${stdout}${stderr}`).toBe(0);
    }
  } finally {
    await database.drop();
  }
});
