// An inbox takes a body's `eventId` for the message's id, so `inbox` asks wherever the project has one of its own.
import { expect, it } from 'vitest';
import { inboxProject } from './inbox-kit.js';

/** By queue: what its publisher does, and whether that needs the question. */
const publishers: Record<string, readonly [code: string, asks: boolean]> = {
  literal: ["await QUEUE.add('sold', { eventId: given.concert, seats: 2 });", true],
  variable: ["const sale = { eventId: given.concert };\nawait QUEUE.add('sold', { ...sale, seats: 2 });", true],
  assigned: ["const sale = {};\nsale.eventId = given.concert;\nawait QUEUE.add('sold', sale);", true],
  passedOn: ["const { eventId } = given.body;\nawait QUEUE.add('sold', given.body);", true],
  built: ["await QUEUE.add('sold', toSale(given));", true],
  instance: ["await QUEUE.add('sold', new Sale(given.concert));", true],
  typed: ["const sale: Booking = given.body;\nawait QUEUE.add('sold', sale);", true],
  helper: ["const send = (body) => QUEUE.add('sold', body);\nawait send({ eventId: given.concert });", true],
  fresh: ["await QUEUE.add('sold', { eventId: randomUUID(), seats: 2 });", false],
  renamed: ["await QUEUE.add('sold', { concert: given.eventId, about: { eventId: 1 } });", false],
};

const source = `import { randomUUID } from 'node:crypto';
import { Queue, Worker } from 'bullmq';
import { pool } from './db';

interface Booking { eventId: string }
class Sale { constructor(readonly eventId: string) {} }
function toSale(given: any) { return { eventId: given.concert }; }
${Object.entries(publishers)
  .map(
    ([name, [code]]) => `
const ${name}Queue = new Queue('${name}');
export async function ${name}Sell(given: any) {
  await pool.query('INSERT INTO sales DEFAULT VALUES');
  ${code.replace('QUEUE', `${name}Queue`)}
}
async function ${name}Report(job: any) {
  await fetch('https://promoter.example', { method: 'POST', body: JSON.stringify(job.data) });
}
new Worker('${name}', ${name}Report);`,
  )
  .join('\n')}

async function declaredReport(job: { data: Booking }) {
  await fetch('https://promoter.example', { method: 'POST', body: JSON.stringify(job.data) });
}
new Worker('elsewhere', declaredReport);
`;

it('asks if only the publisher, or only a type, names the field', async () => {
  const { run } = await inboxProject({ 'tsconfig.json': '{}', 'src/sales.ts': source });
  const expected = {
    ...Object.fromEntries(Object.entries(publishers).map(([name, [, asks]]) => [name, asks])),
    declared: true,
  };
  const asked: Record<string, boolean> = {};
  for (const name of Object.keys(expected)) {
    const { questions = [] } = await run('inbox', `${name}Report`);
    asked[name] = questions.some(({ id }) => id.startsWith('event-id'));
  }
  expect(asked).toEqual(expected);
});
