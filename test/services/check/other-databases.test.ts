import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import mysql from 'mysql2/promise';
import { afterAll, describe, expect, it } from 'vitest';
import type { Problem } from '../../../src/core/problem.js';
import { checkUrl } from '../../../src/check/schema/check.js';
import { createStatements } from '../../../src/sql/create.js';
import { tableSpecs, type Dialect } from '../../../src/sql/tables.js';
import { fixtureTexts } from '../../../scripts/fixture-texts.mjs';
import { isLong } from '../../repetitions.js';
import { isHere, mariadb, target } from '../target.js';

const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-check-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

async function onServer(url: string, ...statements: string[]): Promise<void> {
  const connection = await mysql.createConnection(url);
  try {
    for (const statement of statements) await connection.query(statement);
  } finally {
    await connection.end();
  }
}

/** A database with both tables as generated: its URL, and how statements run on it. */
async function fresh(
  dialect: Dialect,
): Promise<{ readonly url: string; run(statements: readonly string[]): Promise<void> }> {
  const at = await target(dialect);
  const run = async (statements: readonly string[]): Promise<void> => {
    for (const statement of statements) await at.run(statement);
  };
  await run(
    Object.values(tableSpecs).flatMap((spec) => createStatements(spec, { schema: null, name: spec.role, dialect })),
  );
  return { url: dialect === 'sqlite' ? `sqlite:${at.url}` : at.url, run };
}

const statementsIn = (text: string): string[] =>
  text
    .split(/;\n/)
    .map((part) => part.replace(/^--.*\n?/gm, '').trim())
    .filter((part) => part !== '');

/** Runs what the first problem says, and looks again, until the check is clean: one statement may mend several. */
async function mend(
  problems: readonly Problem[],
  target: Awaited<ReturnType<typeof fresh>>,
  rounds = 4,
): Promise<void> {
  const [first] = problems;
  if (first === undefined || first.fix.startsWith('outboxify ')) return;
  expect(first.message, first.rule).toMatch(/\.$/);
  expect(first.object, first.rule).not.toMatch(/^$|^\./);
  await target.run(statementsIn(first.fix));
  const left = (await checkUrl(target.url)).problems;
  expect(
    left.map(({ rule }) => rule),
    first.rule,
  ).not.toContain(first.rule);
  expect(rounds).toBeGreaterThan(0);
  await mend(left, target, rounds - 1);
}

/**
 * MySQL runs the fixtures of MariaDB in the long tests. Of the fixtures that PostgreSQL has too, the other two dialects run
 * every third here.
 */
function fixturesOf(dialect: Dialect): ReturnType<typeof fixtureTexts> {
  const fixtures = fixtureTexts('schema', dialect);
  if (isLong()) return fixtures;
  const namesOf = (other: Dialect): string[] => fixtureTexts('schema', other).map(([name]) => name);
  const shared = namesOf(dialect === 'mysql' ? 'mariadb' : 'postgresql');
  const repeated = fixtures
    .filter(([name]) => shared.includes(name))
    .filter((_, at) => dialect === 'mysql' || at % 3 !== 0);
  return fixtures.filter((fixture) => !repeated.includes(fixture));
}

describe.each(['mysql', 'mariadb', 'sqlite'] as const)('the schema check on %s, on each fixture', (dialect) => {
  it.skipIf(!isHere[dialect]).each(fixturesOf(dialect))('%s', async (_, text) => {
    const expected = /^-- expect: (.+)\n/.exec(text)?.[1]?.split(' ') ?? [];
    expect(expected).not.toEqual([]);
    const target = await fresh(dialect);
    await target.run(statementsIn(text));
    const { problems } = await checkUrl(target.url);
    expect(problems.map(({ rule }) => rule)).toEqual(expected[0] === 'none' ? [] : expected);
    await mend(problems, target);
  });
});

describe.skipIf(!mariadb.available)('a connection to MariaDB', () => {
  const changed = (change: (url: URL) => void): string => {
    const url = new URL(mariadb.url);
    change(url);
    return url.href;
  };

  it.each([
    [
      'a wrong password',
      changed((url) => {
        url.password = 'sesame-open';
      }),
      'database-login-failed',
    ],
    [
      'no such database',
      changed((url) => {
        url.pathname = '/nowhere';
      }),
      'database-missing',
    ],
    [
      'nobody there',
      changed((url) => {
        url.port = '1';
      }),
      'database-unreachable',
    ],
    [
      'TLS that the server has not',
      changed((url) => {
        url.search = 'ssl={"rejectUnauthorized":true}';
      }),
      'database-tls',
    ],
  ])('explains %s, and shows no password', async (_, url, code) => {
    const error: unknown = await checkUrl(url).then(
      () => null,
      (reason: unknown) => reason,
    );
    expect(error).toMatchObject({ code });
    expect(String(error)).not.toMatch(/sesame-open|test-password/);
  });

  it('needs no more than a right to look', async () => {
    const target = await fresh('mariadb');
    const name = new URL(target.url).pathname.slice(1);
    await onServer(
      mariadb.url,
      `CREATE USER IF NOT EXISTS watcher@'127.0.0.1' IDENTIFIED BY 'watcher'`,
      `GRANT SELECT ON ${name}.* TO watcher@'127.0.0.1'`,
    );
    const url = new URL(target.url.replace('mysql:', 'mariadb:'));
    const watching = url.href.replace(/\/\/[^@]*@/, '//watcher:watcher@');
    expect((await checkUrl(watching)).problems).toEqual([]);
  });
});

it.skipIf(!isHere.mysql)('says how to log in to a MySQL that has not cached the password', async () => {
  const { url } = await fresh('mysql');
  const name = new URL(url).pathname.slice(1);
  const user = `'${name}'@'127.0.0.1'`;
  await onServer(url, `CREATE USER ${user} IDENTIFIED BY 'watcher'`, `GRANT SELECT ON ${name}.* TO ${user}`);
  const watching = url.replace(/\/\/[^@]*@/, `//${name}:watcher@`);

  const { code, hint } = await checkUrl(watching).catch((error) => error);

  const options = hint.match(/(?<=')[\w-]+=\w+(?=')/g);
  expect([code, options.length]).toEqual(['database-tls', 2]);
  for (const option of options) {
    await onServer(url, `ALTER USER ${user} IDENTIFIED BY 'watcher'`);
    expect((await checkUrl(`${watching}?${option}`)).problems).toEqual([]);
  }
});

describe('a file of SQLite', () => {
  it('that is not there, or is none, is told so', async () => {
    await expect(checkUrl(`sqlite:${path.join(folder, 'nowhere.db')}`)).rejects.toMatchObject({
      code: 'database-unreachable',
    });
    await expect(checkUrl('sqlite:package.json')).rejects.toMatchObject({ code: 'database-unreachable' });
  });
});
