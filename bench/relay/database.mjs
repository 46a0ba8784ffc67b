import { readdirSync, readFileSync } from 'node:fs';
import { withConnection } from '../../dist/src/check/schema/connection.js';

export function execute(url, ...statements) {
  return withConnection(url, async (connection) => { for (const statement of statements) await connection.execute(statement); }, { isWriting: true });
}

/** Returns the CPU seconds of the open connections to a database. Returns NaN unless it is a local PostgreSQL on Linux. */
export function readDatabaseCpu(url) {
  if (process.platform !== 'linux') return NaN;
  const title = new RegExp(`^postgres: .* ${new URL(url).pathname.slice(1)} `);
  const times = readdirSync('/proc').filter(Number).flatMap((pid) => {
    try {
      if (!title.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))) return [];
      const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13, 15).map(Number);
      return [(user + system) / 100];
    } catch {
      return []; // it has ended
    }
  });
  return times.length === 0 ? NaN : times.reduce((sum, time) => sum + time);
}
