import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

it("never advises to move the call that stores an event in the project's own outbox", async () => {
  const head = `const { Queue } = require('bullmq');
const queue = new Queue('loans');
const isLive = () => !process.env.JEST_WORKER_ID && process.env.JOURNAL !== 'off';
const store = (trx, id) => trx('outbox_events').insert({ payload: { id } });
async function bySetting(trx, id) { if (!isLive()) return queue.add('lent', { id }); await store(trx, id); }
async function underTests(trx, id) { if (process.env.JEST_WORKER_ID) return queue.add('lent', { id }); await store(trx, id); }
async function byCaller(trx, id, isUrgent) {
  if (!isUrgent) return store(trx, id);
  try { await queue.add('lent', { id }); } catch { await store(trx, id); }
}`;
  const inTransaction = (name) =>
    `exports.${name}Lend = (id, flag) => db.transaction(async (trx) => { await trx('loans').insert({ id }); await ${name}(trx, id, flag); });`;
  const handlers = ['bySetting', 'underTests', 'byCaller'].map(inTransaction).join('\n');
  const { run } = await plannedProject(script(`${head}\n${handlers}`, {}), ['bullmq']);
  const { findings } = await run('scan');
  expect(findings.map(({ handler }) => handler.name)).toEqual(['byCallerLend', 'bySettingLend']);
  expect(findings[1].rewrite.reasons).toMatchObject([{ code: 'own-outbox' }]);
  expect(JSON.stringify(findings)).not.toMatch(/Move 'by(?:Setting|Caller)\(/);
});

it('does not promise that an outage is harmless, if the connect cannot move behind the commit', async () => {
  const head = `const amqp = require('amqplib');
let opened;
async function getChannel() { opened ??= await (await amqp.connect('')).createChannel(); return opened; }`;
  const publish = "const channel = await getChannel();\n  channel.publish('loans', 'lent', Buffer.from(id));";
  const handlers = { moves: publish, stays: `${publish}\n  await db('log').insert({ id });\n  return channel;` };
  const { run } = await plannedProject(script(head, handlers), ['amqplib']);
  const notesOf = async (name) => (await run('rewrite', name, '--to', 'dual-publish')).notes.join();
  expect(await notesOf('moves')).toContain('in an outage does not fail the handler');
  expect(await notesOf('stays')).toMatch(
    /^(?!.*does not fail the handler).*'getChannel\(\)' \S+ runs before the message is stored/,
  );
});
