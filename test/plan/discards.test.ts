// Nothing but its handler may send an event that the handler can still discard.
import { expect, it } from 'vitest';
import { plannedProject, save, script } from '../rewrite/typescript/publish-kit.js';

const FILE = 'src/loans.js';
const head = `const producer = new (require('kafkajs').Kafka)({ brokers: [] }).producer();`;
const publish = (topic: string): string =>
  `producer.send({ topic: '${topic}', messages: [{ value: JSON.stringify({ id }) }] })`;
const DISCARD = 'await lent.discard();';
const patch = `const lent = outboxEvent([]);
  try {
    await transaction(db, async (tx) => {
      await tx('loans').insert({ id });
      await lent.store(tx, () => ${publish('lent')});
    });
    await lent.send();
  } finally {
    ${DISCARD}
  }`;

async function startService() {
  const files = script(head, { lend: patch, renew: `await ${publish('renewed')};` });
  const made = await plannedProject({ ...files, [FILE]: files[FILE].replace(save, '') }, ['kafkajs'], null);
  for (const name of ['lend', 'renew']) expect(await made.rewrite(name)).toMatchObject({ outcome: 'written' });
  const withDiscard = made.read(FILE);
  const codesOf = async (line: string): Promise<string[]> => {
    const { outcome, reasons } = await made.run(...line.split(' '), '--force', 'tried', '--write');
    return outcome === 'written' ? [] : reasons.map(({ code }) => code);
  };
  return {
    ...made,
    codesOf,
    /** Runs a command as if `discard` had been added after it. */
    async runBefore(line: string): Promise<void> {
      made.write(FILE, withDiscard.replace(DISCARD, '/* later */'));
      expect(await codesOf(line)).toEqual([]);
      made.write(FILE, made.read(FILE).replace('/* later */', DISCARD));
    },
    problems: async (): Promise<string[]> =>
      (await made.run('check')).problems.filter(({ message }) => /discard/.test(message)).map(({ rule }) => rule),
  };
}

it('refuses a connector, outbox-only and a second copy, and leaves other events alone', async () => {
  const { run, codesOf, problems } = await startService();
  expect(JSON.stringify((await run('relay', '--cdc', 'debezium')).reasons)).toContain('may discard');
  expect(await codesOf('relay --inside')).toEqual([]);
  for (const line of ['rewrite lend --to outbox-only', 'relay --repeat', 'relay --repeat lent'])
    expect(await codesOf(line), line).toContain('conditional-publish');
  for (const line of ['relay --repeat renewed', 'rewrite renew --to outbox-only'])
    expect(await codesOf(line), line).toEqual([]);
  expect(await problems()).toEqual([]);
});

it('fails `check` if it is added to an event that a relay sends', async () => {
  const { runBefore, codesOf, problems } = await startService();
  await runBefore('relay --inside --repeat lent');
  expect(await problems()).toEqual(['event-misused']);
  expect([await codesOf('relay --no-repeat'), await problems()]).toEqual([[], []]);
  await runBefore('rewrite lend --to outbox-only');
  expect(await problems()).toEqual(['event-misused']);
});

it('fails `check` if it is added beside a connector', async () => {
  const { runBefore, problems } = await startService();
  await runBefore('relay --cdc debezium');
  expect(await problems()).toEqual(['connector-mismatch']);
});
