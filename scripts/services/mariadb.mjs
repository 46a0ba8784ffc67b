// Finds or starts MariaDB servers.
import { chmodSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { hasCompose } from './compose.mjs';
import { startMysqlContainer, startMysqlServer } from './mysql-server.mjs';
import { canInstallPackages, findExecutable, installPackages, runAs } from './system.mjs';

/** Starts a server; `directory` is ours to fill. Answers its address and how to stop it. */
export async function startMariadb(directory, flags) {
  const given = process.env.OUTBOXIFY_TEST_MARIADB_URL;
  return given ? { url: given, stop: async () => {} } : startOwn(directory, flags);
}

/** One that writes a binary log of rows, for those who follow it. */
export async function startBinlogMariadb(directory) {
  return startOwn(createFolder(directory, 'binlog'), ['--log-bin=binlog', '--binlog-format=ROW', '--binlog-row-image=FULL', '--server-id=1']);
}

/** One with snapshot isolation, which is the default from 11.6.2 on. A wait for a lock lasts longer than any test. */
export async function startSnapshotMariadb(directory) {
  return startOwn(createFolder(directory, 'snapshot'), ['--innodb-snapshot-isolation=ON', '--innodb-lock-wait-timeout=3600']);
}

function createFolder(directory, name) {
  const own = path.join(directory, name);
  mkdirSync(own);
  chmodSync(own, 0o755);
  return own;
}

async function startOwn(directory, flags = []) {
  let binaries = installed();
  if (binaries === null && canInstallPackages()) {
    await installPackages('mariadb-server');
    binaries = installed();
  }
  if (binaries !== null) return startServer(binaries, directory, flags);
  if (await hasCompose()) return startMysqlContainer('MariaDB');
  throw new Error('MariaDB is not here: install mariadb-server or Docker Compose, or set OUTBOXIFY_TEST_MARIADB_URL');
}

function installed() {
  const server = findExecutable('mariadbd', '/usr/sbin/mariadbd', '/opt/homebrew/bin/mariadbd', '/usr/local/bin/mariadbd');
  const install = findExecutable('mariadb-install-db', '/usr/bin/mariadb-install-db', '/opt/homebrew/bin/mariadb-install-db', '/usr/local/bin/mariadb-install-db');
  return server === null || install === null ? null : { server, install };
}

function startServer({ server, install }, directory, flags) {
  const prepare = [install, '--no-defaults', '--auth-root-authentication-method=normal', '--skip-test-db', '--skip-name-resolve'];
  return startMysqlServer({ name: 'MariaDB', server, prepare, user: runAs('mysql', 'nobody'), directory, flags: ['--skip-name-resolve', ...flags] });
}
