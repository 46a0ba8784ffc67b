// A message that tells of a failure is sent although its transaction rolls back. No patch may put it into that transaction.
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { plannedProject, saveAnswers } from '../publish-kit.js';
import { queue } from './kit.js';

const WRITE = "await trx('loans').insert({ id });";
const LENT = "await queue.add('lent', { id });";
const NOTICE = "await queue.add('declined', { id });";
const THROW = "throw new Error('declined');";
const inCallback = (body) => `await db.transaction(async (trx) => {\n${WRITE}\n${body}\n});`;
const byHand = (body, onError = '') =>
  `const trx = await db.transaction();\ntry {\n${WRITE}\n${body}\nawait trx.commit();\n} catch (error) {\n${onError}\nawait trx.rollback();\nthrow error;\n}`;

async function open(body, more = '') {
  const files = {
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    'src/queue.js': queue,
    'src/loans.js': `const { db } = require('./db');
const { queue } = require('./queue');
async function tell(id) {\n${NOTICE}\n}
async function decline(id) {\n${NOTICE}\n${THROW}\n}
async function admit(id) {\nif (id > 1) {\n${NOTICE}\nreturn false;\n}\nreturn true;\n}
async function compare(id) {\nif (id > 1) ${NOTICE}\nreturn id <= 1;\n}
async function collect(id) {\nconst errors = [];\nif (id > 1) {\nerrors.push(id);\n${NOTICE}\n}\nreturn errors.length === 0;\n}
async function review(id) {\nif (id > 1) {\n${NOTICE}\nreturn { isOk: false, state: 'declined' };\n}\nreturn { isOk: true, state: 'lent' };\n}
async function lookUp(id, row) {\nif (id > 1) ${LENT}\nreturn row;\n}
function fail() {\n${THROW}\n}
async function giveUp(id) {\nconsole.log(id);\nfail();\n}
function failIf(isLate) {\nif (isLate) ${THROW}\n}
exports.lend = async function lend(id, isLate) {\n${body}\n};\n${more}`,
  };
  const project = await plannedProject(files, ['bullmq'], null);
  saveAnswers(project.cwd, { entry: 'no' });
  return project;
}

describe.each(['explicit', 'captured'])('the %s form', (form) => {
  const listRefusals = async (body) =>
    (await (await open(body)).rewrite('lend', '--form', form)).reasons.map(({ code }) => code);

  it.each([
    ['before a throw', inCallback(`if (isLate) {\n${NOTICE}\nconsole.log(id);\n${THROW}\n}\n${LENT}`)],
    ['before a rejection', inCallback(`if (isLate) {\n${NOTICE}\nreturn Promise.reject(new Error('declined'));\n}`)],
    ['of a helper, before a throw', inCallback(`if (isLate) {\nawait tell(id);\n${THROW}\n}\n${LENT}`)],
    [
      'of a catch in the callback',
      inCallback(`try {\nJSON.parse(isLate);\n} catch (error) {\n${NOTICE}\nthrow error;\n}\n${LENT}`),
    ],
    ['before a throw, without a callback', byHand(`if (isLate) {\n${NOTICE}\n${THROW}\n}\n${LENT}`)],
    ['before a rollback', byHand(`if (isLate) {\n${NOTICE}\nawait trx.rollback();\nreturn;\n}\n${LENT}`)],
    ['of a catch, before its rollback', byHand(LENT, NOTICE)],
    ['under a condition of its own', inCallback(`if (isLate) {\nif (id > 1) ${NOTICE}\n${THROW}\n}\n${LENT}`)],
    ['in a try of its own', inCallback(`if (isLate) {\ntry {\n${NOTICE}\n} catch {}\n${THROW}\n}\n${LENT}`)],
    ['in a loop', inCallback(`if (isLate) {\nfor (const id of isLate) {\n${NOTICE}\n}\n${THROW}\n}\n${LENT}`)],
    [
      'beside a branch that returns',
      inCallback(`if (isLate) {\nif (id > 1) {\n${NOTICE}\n} else {\nreturn;\n}\n${THROW}\n}\n${LENT}`),
    ],
    ['before a helper that throws', inCallback(`if (isLate) {\n${NOTICE}\nfail();\n}\n${LENT}`)],
    ['before a helper of a helper that throws', inCallback(`if (isLate) {\n${NOTICE}\nreturn giveUp(id);\n}\n${LENT}`)],
    [
      'that sets a flag',
      inCallback(`let isOk = true;\nif (isLate) {\nisOk = false;\n${NOTICE}\n}\nif (!isOk) ${THROW}`),
    ],
    [
      'whose flag chooses the rollback',
      `const trx = await db.transaction();\n${WRITE}\nlet isOk = true;\nif (isLate) {\nisOk = false;\n${NOTICE}\n}\nif (isOk) await trx.commit();\nelse await trx.rollback();`,
    ],
    [
      'of a loop that throws at its end',
      inCallback(
        `const late = [];\nfor (const id of isLate) if (id > 1) {\nlate.push(id);\n${NOTICE}\n}\nif (late.length > 0) ${THROW}`,
      ),
    ],
    ['of a helper whose result leads to a throw', inCallback(`if (!(await admit(id))) ${THROW}`)],
    ['of a helper whose kept result does', inCallback(`const isOk = await admit(id);\nif (!isOk) ${THROW}`)],
    ['of a helper that compares again', inCallback(`if (!(await compare(id))) ${THROW}`)],
    ['of a helper that counts its errors', inCallback(`if (!(await collect(id))) ${THROW}`)],
    [
      'of a helper with a flag in its result',
      inCallback(`const result = await review(id);\nif (!result.isOk) ${THROW}`),
    ],
    ['of a helper whose result is destructured', inCallback(`const { isOk } = await review(id);\nif (!isOk) ${THROW}`)],
    [
      'of a helper that names a state',
      inCallback(`const { state } = await review(id);\nif (state !== 'lent') ${THROW}`),
    ],
    [
      'that sets a state',
      inCallback(
        `let state = 'lent';\nif (isLate) {\nstate = 'declined';\n${NOTICE}\n}\nif (state === 'declined') ${THROW}`,
      ),
    ],
    [
      'that a condition names',
      inCallback(`await queue.add(isLate ? 'declined' : 'lent', { id });\nif (isLate) ${THROW}`),
    ],
    ['before a throw under the same condition', inCallback(`if (isLate) ${NOTICE}\nif (isLate) ${THROW}\n${LENT}`)],
    [
      'whose condition shares a source with that of a throw',
      inCallback(
        `const late = isLate.filter(Boolean);\nconst fits = !late[0];\nif (late[0]) ${NOTICE}\nif (!fits) ${THROW}`,
      ),
    ],
    [
      'whose result leads to a throw by another property',
      inCallback(`const report = JSON.parse(isLate);\nif (report.late) ${NOTICE}\nif (!report.fits) ${THROW}`),
    ],
    [
      'whose result is destructured',
      inCallback(`const { late, fits } = JSON.parse(isLate);\nif (late) ${NOTICE}\nif (!fits) ${THROW}`),
    ],
    [
      'whose argument tells of errors in two properties',
      inCallback(`if (isLate.errors) ${NOTICE}\nif (!isLate.fits) ${THROW}`),
    ],
  ])('refuses a notice %s', async (_, body) => {
    expect(await listRefusals(body)).toEqual(['publish-in-catch']);
  });

  it("refuses a notice in a caller's transaction", async () => {
    const helper = `async function record(trx, id) {\n${WRITE}\nif (id > 1) {\n${NOTICE}\n${THROW}\n}\n}\n`;
    const { rewrite } = await open('await db.transaction((trx) => record(trx, id));', helper);
    const { reasons } = await rewrite('record', '--form', form);
    expect(reasons).toMatchObject([{ code: form === 'explicit' ? 'transaction-handed-in' : 'publish-in-catch' }]);
  });

  it('gets a fault from check once its message is followed by a throw', async () => {
    const { rewrite, run, read, write } = await open(inCallback(`if (isLate) {\n${NOTICE}\nconsole.info(id);\n}`));
    await rewrite('lend', '--form', form);
    expect((await run('check')).problems).toEqual([]);

    write('src/loans.js', read('src/loans.js').replace('console.info(id);', THROW));

    expect((await run('check')).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('tells of a failure') },
    ]);
  });

  it.each([
    ['that a later error may undo', inCallback(`${LENT}\nif (isLate) ${THROW}`)],
    [
      'whose flag rules the throw out',
      inCallback(`let isLent = false;\nif (!isLate) {\nisLent = true;\n${LENT}\n}\nif (!isLent) ${THROW}`),
    ],
    ['of a helper whose result rules the throw out', inCallback(`if (await admit(id)) ${THROW}`)],
    ['of a helper whose count rules the throw out', inCallback(`if (await collect(id)) ${THROW}`)],
    ['of a helper whose flag does', inCallback(`const result = await review(id);\nif (result.isOk) ${THROW}`)],
    ['of a helper whose state does', inCallback(`const { state } = await review(id);\nif (state === 'lent') ${THROW}`)],
    ['of a helper with an unrelated result', inCallback(`if (!(await lookUp(id, isLate))) ${THROW}`)],
    ['before a throw for another option', inCallback(`if (isLate.notify) ${LENT}\nif (isLate.strict) ${THROW}`)],
    ['between two checks', inCallback(`if (!id) ${THROW}\n${LENT}\nif (isLate) ${THROW}`)],
    [
      'whose flag throws after the commit',
      `let isOk = true;\n${inCallback(`if (isLate) {\nisOk = false;\n${NOTICE}\n}`)}\nif (!isOk) ${THROW}`,
    ],
    ['that a helper may undo', inCallback(`${LENT}\nfailIf(isLate);`)],
    ['of a branch that returns', inCallback(`if (!isLate) {\n${LENT}\nreturn;\n}\n${THROW}`)],
    ['before a throw under the opposite condition', inCallback(`if (isLate) {\n} else ${LENT}\nif (isLate) ${THROW}`)],
    ['before a return', inCallback(`${LENT}\nif (!isLate) return;\n${THROW}`)],
    ['before a throw that follows the commit', `${inCallback(LENT)}\n${THROW}`],
    ['after the commit', `${inCallback('')}\nif (isLate) {\n${NOTICE}\n${THROW}\n}`],
  ])('does not take a message %s for one', async (_, body) => {
    expect(await listRefusals(body)).not.toContain('publish-in-catch');
  });
});

it('the notice of a helper that throws is left out of the explicit form, and refused in a scope', async () => {
  const { rewrite, read } = await open(inCallback(`if (isLate) await decline(id);\n${LENT}`));
  expect((await rewrite('lend', '--form', 'captured')).reasons).toMatchObject([{ code: 'publish-in-catch' }]);
  expect(await rewrite('lend')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js')).toContain(`${NOTICE}\n${THROW}`);
  expect(read('src/loans.js')).toContain('if (isLate) await decline(id);');
});

it('a patch by hand that stores a notice is not completed', async () => {
  const store = "await event.store(trx, () => queue.add('declined', { id }));";
  const body = `const event = outboxEvent([]);\n${inCallback(`if (isLate) {\n${store}\n${THROW}\n}`)}\nawait event.send();`;
  const { reasons } = await (await open(body)).rewrite('lend');
  expect(reasons.map(({ code }) => code)).toContain('publish-in-catch');
});

it.each([
  ['alone', ''],
  ['beside a message', LENT],
])('a task does not store a notice %s', async (_, more) => {
  const { cwd } = await open(inCallback(`if (isLate) {\n${NOTICE}\n${THROW}\n}\n${more}`));
  const { stdout } = await outboxify(['explain', 'lend', '--format', 'markdown'], { cwd });
  expect(stdout).not.toMatch(/store\([^;`]*'declined'/);
  expect(/store\([^;`]*'lent'/.test(stdout)).toBe(more !== '');
});
