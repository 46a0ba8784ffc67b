import { describe, expect, it } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { run, runOk } from '../command-line.js';
import { copyProject, fifthPackageRelease, fifthSymfonyRelease } from './fixture.js';
import { editFile, readText } from '../files.js';

interface Status {
  readonly handlers: readonly { name: string; protection?: string }[];
  readonly lowered?: readonly { name: string }[];
}

const readStatus = (project: string): Promise<Status> => runOk(project, ['status']) as Promise<Status>;

describe('a default scope of 0.5.0 with several writes', () => {
  it.each([
    ['Node', fifthPackageRelease, false, ['placeOrder']],
    ['Symfony', fifthSymfonyRelease, true, ['RenovationService.start', 'RenovationService.extend']],
  ])('on %s falls to last-write, is named by status, and passes check', async (_, release, isRewritten, names) => {
    const project = copyProject({ release, isRewritten });
    await runOk(project, ['update', '--write']);
    const { handlers, lowered } = await readStatus(project);
    expect(lowered?.map(({ name }) => name)).toEqual(names);
    const lastWrite = handlers.filter(({ protection }) => protection === 'last-write');
    expect(lastWrite.map(({ name }) => name).sort()).toEqual(names.toSorted());
    expect(await runOk(project, ['check'])).toMatchObject({ problems: [] });
  });

  it('is said to have all-writes by no command, and status says how to get it', async () => {
    const project = copyProject({ release: fifthPackageRelease });
    expect((await outboxify(['status'], { cwd: project })).stdout).toMatch(/falls[^]*placeOrder[^]*--answer gap=close/);
    await runOk(project, ['plan']);
    expect(readText(project, 'OUTBOX-MIGRATION.md')).not.toContain('all-writes');
    for (const command of [['scan'], ['explain', 'placeOrder']])
      expect((await run(project, command)).stdout).not.toContain('all-writes');
  });

  const [order, line] = ["await db('orders').insert({ id });", "await db('order_lines').insert({ order_id: id });"];
  const publish = "await capture(bullmqBus, queue).add('placed', { id });";
  it.each([
    ['in one transaction', `await db.transaction(async (db) => { ${order} ${line} });`, 'all-writes'],
    ['in two branches', `if (id > 0) ${order} else ${line}`, 'all-writes'],
    ['each with its message', `${order} ${publish} ${line}`, 'all-writes'],
    ['after a transaction', `await db.transaction(async (db) => { ${order} }); ${line}`, 'last-write'],
    ['in a helper', `const save = async () => { ${order} ${line} }; await save();`, 'last-write'],
  ])('%s has the protection that the runtime gives', async (_, writes, protection) => {
    const project = copyProject({ release: fifthPackageRelease });
    editFile(project, 'src/orders.js', (text) => text.replace(`${order}\n    ${line}`, writes));
    expect((await readStatus(project)).handlers).toContainEqual(
      expect.objectContaining({ name: 'placeOrder', protection }),
    );
  });

  it('is also named if one call of an ORM makes them, or a hook', async () => {
    const project = copyProject({ release: fifthPackageRelease });
    const writes = {
      plain: 'Order.create({ id })',
      hooked: 'Bill.create({ id })',
      nested: 'Order.create({ id, lines }, { include: [Line] })',
    };
    const handlers = Object.entries(writes).map(
      ([name, write]) => `exports.${name} = async function ${name}(id, lines) {
  await withOutbox({ stage: 'dual-publish', events: [ordersRoute], quiet: true }, async () => {
    await ${write};
    ${publish}
  });
};`,
    );
    for (const file of ['package.json', 'outboxify.json'])
      editFile(project, file, (text) => text.replace('knex', 'sequelize'));
    editFile(
      project,
      'src/orders.js',
      () => `const { Queue } = require('bullmq');
const { Sequelize } = require('sequelize');
const { joinPool, capture, bullmqBus, withOutbox, ordersRoute } = require('./outbox');
const db = joinPool(new Sequelize(process.env.DATABASE_URL));
const queue = new Queue('orders');
const Order = db.define('order', {});
const Line = db.define('line', {});
const Bill = db.define('bill', {});
Bill.afterCreate(() => Line.create({}));
${handlers.join('\n')}`,
    );
    expect((await readStatus(project)).lowered?.map(({ name }) => name)).toEqual(['hooked', 'nested']);
  });

  it('is no longer named once it states last-write', async () => {
    const project = copyProject({ release: fifthPackageRelease });
    editFile(project, 'src/orders.js', (text) =>
      text.replace('quiet: true }', "quiet: true, protection: 'last-write' }"),
    );
    expect(await readStatus(project)).not.toHaveProperty('lowered');
  });
});
