// One server of the MySQL family in a directory of its own.
import { spawn } from 'node:child_process';
import { chownSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import mysql from 'mysql2/promise';
import { composeService } from './compose.mjs';
import { end, freePort, run, waitFor } from './system.mjs';

const password = 'test-password';
const grants = {
  MariaDB: [`GRANT ALL PRIVILEGES ON *.* TO 'root'@'127.0.0.1' IDENTIFIED BY '${password}' WITH GRANT OPTION`],
  MySQL: [`CREATE USER 'root'@'127.0.0.1' IDENTIFIED BY '${password}'`, "GRANT ALL PRIVILEGES ON *.* TO 'root'@'127.0.0.1' WITH GRANT OPTION"],
};

/** `prepare`: the command that fills a new data directory; `user`: whom the server runs as, see `runAs`. */
export async function startMysqlServer({ name, server, prepare, user, directory, flags }) {
  const home = path.join(directory, name.toLowerCase());
  const data = path.join(home, 'data');
  mkdirSync(data, { recursive: true });
  if (user.uid !== undefined) for (const folder of [home, data]) chownSync(folder, user.uid, user.gid);
  const options = { ...user, cwd: home, env: { ...process.env, HOME: home } };
  const [program, ...more] = prepare;
  await run(program, [...more, `--datadir=${data}`], options);
  const [port, socket] = [await freePort(), path.join(home, 'server.sock')];
  const log = openSync(path.join(home, 'output.log'), 'a');
  const command = ['--no-defaults', `--datadir=${data}`, `--port=${port}`, '--bind-address=127.0.0.1', `--socket=${socket}`, `--pid-file=${path.join(home, 'server.pid')}`, '--innodb-flush-log-at-trx-commit=0', '--innodb-buffer-pool-size=128M', ...flags];
  let child = null;
  const start = async (isReady) => {
    child = spawn(server, command, { ...options, detached: true, stdio: ['ignore', log, log] });
    child.once('error', () => {});
    try {
      await waitFor(name, 60_000, isReady, () => child.exitCode === null);
    } catch (error) {
      await end(child, 'SIGTERM', 10_000);
      throw new Error(`${error.message}: ${readFileSync(path.join(home, 'output.log'), 'utf8').slice(-1000)}`, { cause: error });
    }
  };
  await start(() => setPassword(socket, grants[name]));
  const url = addressAt(port);
  await connects(url);
  return { url, start: () => start(() => connects(url)), stop: () => end(child, 'SIGTERM', 20_000), kill: () => end(child, 'SIGKILL', 10_000) };
}

/** The same by a service of compose.yaml. */
export async function startMysqlContainer(name) {
  const port = await freePort();
  const variable = name.toUpperCase();
  const service = await composeService(name.toLowerCase(), { [`${variable}_PORT`]: String(port), [`${variable}_ROOT_PASSWORD`]: password });
  const url = addressAt(port);
  await waitFor(name, 120_000, () => connects(url));
  return { url, stop: service.remove };
}

const addressAt = (port) => `mysql://root:${password}@127.0.0.1:${port}/mysql`;

/** MySQL then has the password in its cache, so that later clients need neither TLS nor its public key. */
async function connects(uri) {
  await (await mysql.createConnection({ uri, allowPublicKeyRetrieval: true })).end();
}

/** A new server lets root in without a password, by its socket only. */
async function setPassword(socketPath, statements) {
  const connection = await mysql.createConnection({ socketPath, user: 'root' });
  for (const statement of statements) await connection.query(statement);
  await connection.end();
}
