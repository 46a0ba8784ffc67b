// Finds or starts one MySQL server: Oracle's, not MariaDB, which Debian installs under the same names.
import path from 'node:path';
import { hasCompose } from './compose.mjs';
import { fromCondaForge } from './conda-forge.mjs';
import { startMysqlContainer, startMysqlServer } from './mysql-server.mjs';
import { findExecutable, run } from './system.mjs';

/** The server that tests share. It writes a binary log, as MySQL does unless it is told not to. */
export async function startMysql(directory) {
  const given = process.env.OUTBOXIFY_TEST_MYSQL_URL;
  if (given) return { url: given, stop: async () => {} };
  const server = await find();
  if (server !== null) return startServer(server, directory);
  if (await hasCompose()) return startMysqlContainer('MySQL');
  throw new Error('MySQL is not here: install mysqld, micromamba or Docker Compose, or set OUTBOXIFY_TEST_MYSQL_URL');
}

/** The oldest server that outboxify supports. */
export async function startMysql57(directory) {
  const given = process.env.OUTBOXIFY_TEST_MYSQL_57_URL;
  if (given) return { url: given, stop: async () => {} };
  const folder = await fromCondaForge('mysql-5.7', 'mysql=5.7');
  if (folder === null) throw new Error('MySQL 5.7 is not here: install micromamba, or set OUTBOXIFY_TEST_MYSQL_57_URL');
  return startServer(path.join(folder, 'bin/mysqld'), path.join(directory, '5.7'), [
    '--skip-name-resolve',
    `--lc-messages-dir=${path.join(folder, 'share/mysql')}`,
  ]);
}

/** The newest version that conda-forge has. */
export async function startNewestMysql(directory) {
  const folder = await fromCondaForge('mysql-9.6', 'mysql-server=9.6');
  if (folder === null) throw new Error('MySQL 9 is not here: install micromamba');
  return startServer(path.join(folder, 'bin/mysqld'), path.join(directory, 'newest'));
}

/** One on which a timeout of a row lock ends the whole transaction. */
export async function startRollbackMysql(directory) {
  const server = await find();
  if (server === null) throw new Error('MySQL is not here: install mysqld or micromamba');
  return startServer(server, path.join(directory, 'rollback'), ['--innodb-rollback-on-timeout']);
}

async function find() {
  const installed = findExecutable('mysqld', '/usr/sbin/mysqld', '/opt/homebrew/bin/mysqld', '/usr/local/bin/mysqld');
  if (installed !== null && !(await run(installed, ['--version'])).includes('MariaDB')) return installed;
  const folder = await fromCondaForge('mysql-8.4', 'mysql-server=8.4');
  return folder === null ? null : path.join(folder, 'bin/mysqld');
}

/** It refuses root unless that is said, and its program may lie where no other user can read. */
function startServer(server, directory, flags = []) {
  const asRoot = process.getuid?.() === 0 ? ['--user=root'] : [];
  return startMysqlServer({
    name: 'MySQL',
    server,
    prepare: [server, '--no-defaults', '--initialize-insecure', ...asRoot],
    user: {},
    directory,
    flags: ['--loose-mysqlx=OFF', '--server-id=1', '--sync-binlog=0', '--innodb-doublewrite=OFF', ...flags, ...asRoot],
  });
}
