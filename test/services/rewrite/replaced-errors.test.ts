import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { project } from '../../rewrite/typescript/publish-kit.js';
import { linkPackages } from '../example-app.js';
import { freshDatabase } from '../service.js';

// Each handler runs before and after its rewrite. The title of its loan says which step fails.

const database = await freshDatabase();

const INSERT = "db('loans').insert({ title }).returning('*')";
const REPLACE = "{\n    desk.note(cause);\n    throw new LoanError('not lent');\n  }";
const caught = (write: string): string => `let loan;\n  try {\n    ${write}\n  } catch (cause) ${REPLACE}`;
const handlers = {
  pattern: caught(`[loan] = await ${INSERT};`),
  names: `let count;\n  ${caught("({ rows: [loan], rowCount: count } = await db.raw('INSERT INTO loans (title) VALUES (?) RETURNING *', [title]));")}`,
  part: caught(`loan = (await ${INSERT})[0];`),
  promise: `const [loan] = await ${INSERT}.catch((cause) => ${REPLACE});`,
  transaction: `const loan = await db.transaction((trx) => ${INSERT.replace('db', 'trx')}.then(([row]) => row)).catch((cause) => ${REPLACE});`,
  thrower: `let loan;\n  try {\n    [loan] = await ${INSERT};\n  } catch (cause) {\n    fail(cause, desk);\n  }`,
  // The read leaves only a scope.
  reading: `const [{ id }] = await ${INSERT};\n  const loan = await db('loans').where({ id }).first();`,
};

const files = {
  'src/db.js': "exports.db = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });\n",
  'src/node_modules/@camunda8/sdk/index.js': `exports.sent = [];
const publishMessage = async (message) => {
  if (globalThis.failing === 'publish') throw new TypeError('rejected');
  if (globalThis.failing === 'outage') throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  exports.sent.push(message);
};
exports.Camunda8 = class { getZeebeGrpcApiClient() { return { publishMessage }; } };`,
  'src/flows.js': `const { Camunda8 } = require('@camunda8/sdk');
const flows = new Camunda8().getZeebeGrpcApiClient();
exports.reportLoan = async function reportLoan(loanId) {
  await flows.publishMessage({ name: 'lent', correlationKey: String(loanId) });
};
`,
  'src/loans.js': `const { db } = require('./db');
const { reportLoan } = require('./flows');
class LoanError extends Error {}
function fail(cause, desk) ${REPLACE}
${Object.entries(handlers)
  .map(
    ([name, write]) =>
      `exports.${name} = async function ${name}(title, desk) {\n  ${write}\n  await reportLoan(loan.id);\n  return loan.title;\n};`,
  )
  .join('\n')}
`,
};

const main = `const { db } = require('./src/db');
const loans = require('./src/loans');
const { sent } = require('./src/node_modules/@camunda8/sdk');
(async () => {
  await db.raw(\`DROP TABLE IF EXISTS loans, outbox;
    CREATE TABLE loans (id serial, title text CHECK (title <> 'write'), tx bigint DEFAULT txid_current());
    CREATE OR REPLACE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''too late''; END';
    CREATE CONSTRAINT TRIGGER late AFTER INSERT ON loans INITIALLY DEFERRED FOR EACH ROW WHEN (NEW.title = 'commit') EXECUTE FUNCTION fail()\`);
  for (const file of JSON.parse(process.env.MIGRATIONS)) await require(file).up(db);
  await db.raw('ALTER TABLE outbox ADD tx bigint DEFAULT txid_current()');
  const [runs, stored] = [{}, {}];
  for (const title of ['nothing', 'write', 'commit', 'publish', 'outage'])
    for (const [name, handler] of Object.entries(loans)) {
      await db.raw('TRUNCATE loans, outbox RESTART IDENTITY');
      globalThis.failing = title;
      const noted = [];
      const result = await handler(title, { note: ({ code }) => noted.push(code) }).catch((error) => error.code ?? error.constructor.name);
      runs[name + ' ' + title] = { result, noted, rows: (await db('loans')).length, sent: sent.splice(0) };
      stored[name + ' ' + title] = [(await db('outbox')).length, (await db('outbox').whereIn('tx', db('loans').select('tx'))).length];
    }
  return { runs, stored };
})().then((result) => process.stdout.write('\\n' + JSON.stringify(result), () => process.exit()));`;

describe.skipIf(!database.available)("handlers that replace their write's error, and publish an id", () => {
  let [before, after, source] = [{ runs: {} }, { runs: {}, stored: {} }, ''];

  beforeAll(async () => {
    const { cwd, rewrite, read } = await project(files, ['@camunda8/sdk'], [], null);
    linkPackages(cwd, ['test/tools', path.join(cwd, 'src')]);
    const migrations = readdirSync(path.join(cwd, 'migrations')).map((file) => `./migrations/${file}`);
    const env = { DATABASE_URL: database.url, MIGRATIONS: JSON.stringify(migrations) };
    const runAll = async () => {
      const { stdout } = await promisify(execFile)(process.execPath, ['-e', main], { cwd, env, timeout: 120_000 });
      return JSON.parse(stdout.split('\n').at(-1) ?? '');
    };
    before = await runAll();
    for (const name of Object.keys(handlers))
      expect(await rewrite(name, '--answer', 'entry=yes'), name).toMatchObject({ outcome: 'written' });
    [after, source] = [await runAll(), read('src/loans.js')];
  });

  it('get a scope only for the read, and store the call in either form', () => {
    expect(source.match(/dualPublish\(/g)).toHaveLength(1);
    expect(source.match(/storedCall\(/g)).toHaveLength(Object.keys(handlers).length);
  });

  it('have the results, errors, rows and messages that they had, outside an outage', () => {
    expect(before.runs).toMatchObject({
      'pattern nothing': { result: 'nothing', noted: [], rows: 1, sent: [{ correlationKey: '1' }] },
      'pattern write': { result: 'LoanError', noted: ['23514'], rows: 0, sent: [] },
      'pattern commit': { result: 'LoanError', noted: ['P0001'], rows: 0, sent: [] },
      'pattern publish': { result: 'TypeError', noted: [], rows: 1, sent: [] },
    });
    const withoutOutages = (runs: object) => Object.entries(runs).filter(([name]) => !name.endsWith('outage'));
    expect(withoutOutages(after.runs)).toEqual(withoutOutages(before.runs));
  });

  it.each(Object.keys(handlers))('commit the event of %s with its row, or neither', (name) => {
    expect(after.stored).toMatchObject({
      [`${name} nothing`]: [1, 1],
      [`${name} write`]: [0, 0],
      [`${name} commit`]: [0, 0],
      // The caller has got that error, so no event follows.
      [`${name} publish`]: [0, 0],
      [`${name} outage`]: [1, 1],
    });
    expect(after.runs).toMatchObject({ [`${name} outage`]: { noted: [], rows: 1, sent: [] } });
  });
});
