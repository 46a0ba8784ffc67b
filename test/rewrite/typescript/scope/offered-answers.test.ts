import { expect, it } from 'vitest';
import { openProject } from '../../../codemods/harness.js';
import { nest, nestPackages, plannedProject, script } from '../publish-kit.js';

const add = "await queue.add('lent', { id });";
const mail = "await fetch('http://mailer');";
const head = `const { Queue } = require('bullmq');
const { EventEmitter } = require('node:events');
const queue = new Queue('loans');
const changes = new EventEmitter();
changes.on('lent', async (id) => { ${mail} ${add} });
exports.changes = changes;`;

const handlers = {
  outsideCall: `${mail}\n  ${add}`,
  listener: "changes.emit('lent', id);",
  schemaChange: `await db.raw('CREATE TABLE copies (id int)');\n  ${mail}\n  ${add}`,
};

it('offers no answer about a gap that is then refused, and says why one is missing', async () => {
  const { run } = await plannedProject(script(head, handlers), ['bullmq']);
  const withheld: string[] = [];
  for (const name of Object.keys(handlers)) {
    const rewrite = (...flags: string[]) => run('rewrite', name, '--to', 'dual-publish', ...flags);
    for (const { id, choices, notOffered = [] } of (await rewrite()).questions ?? []) {
      if (notOffered.some(({ value }) => value === 'close')) withheld.push(name);
      for (const { value } of choices) {
        const { reasons } = await rewrite('--answer', `${id}=${value}`);
        expect(
          reasons.filter(({ code }) => code !== 'unanswered'),
          `${name}: ${value}`,
        ).toEqual([]);
      }
    }
  }
  expect(withheld).toEqual(['schemaChange']);
});

it('does not offer one transaction for an emit whose listeners a saga hides', async () => {
  const listeners = `import { EventBus, EventsHandler, ofType, Saga } from '@nestjs/cqrs';
import { Queue } from 'bullmq';
const queue = new Queue('loans');
class Lent { constructor(readonly id: number) {} }
@EventsHandler(Lent)
export class Mailer { async handle({ id }: Lent) { ${mail} ${add} } }
export class Reminders { @Saga() remind = (events) => events.pipe(ofType(Lent)); }`;
  const service = nest('private readonly bus: EventBus', { lend: 'this.bus.publish(new Lent(id));' }, listeners);
  const { run } = await plannedProject(service, [...nestPackages, '@nestjs/cqrs', 'bullmq']);
  const [{ choices, notOffered }] = (await run('rewrite', 'Loans.lend', '--to', 'dual-publish')).questions;
  expect(choices.map(({ value }) => value)).not.toContain('close');
  expect(notOffered).toContainEqual({ value: 'close', reason: expect.stringContaining('Not all listeners') });
});

it("reads a class's name as a destination, and returns no call's result from a late callback in TypeScript", async () => {
  const service = nest(
    "@Inject('BUS') private readonly client: ClientProxy, private readonly bus: EventBus",
    {
      lend: 'this.bus.publish(id);\n    this.client.emit(Lent.name, { id });',
      renew: 'const event = new Renewed();\n    this.client.emit(event.constructor.name, event);',
      lose: 'this.client.emit(Lost.name, { id });',
    },
    "import { EventBus } from '@nestjs/cqrs';\nclass Lent {}\nclass Renewed {}\nclass Lost { static name = process.title; }",
  );
  const { run } = await plannedProject(service, [...nestPackages, '@nestjs/cqrs']);
  const patchOf = async (name: string) => (await run('rewrite', `Loans.${name}`, '--to', 'dual-publish')).patch;
  expect(await patchOf('lend')).toMatch(/^(?=[^]*destinations: \['Lent'\])[^]*=> \{ this\.bus\.publish\(id\); \}/);
  expect(await patchOf('renew')).toContain("destinations: ['Renewed']");
  expect(await patchOf('lose')).toContain("destinations: ['*']");
});

it("does not take a timer's write for committed, unless the code waits for it", async () => {
  const later = "async () => { await db('locks').where({ id }).del(); done(); }";
  const timers = {
    timeout: `setTimeout(${later}, 1000);\n  ${add}`,
    immediate: `setImmediate(${later});\n  ${add}`,
    awaited: `await new Promise((done) => setTimeout(${later}, 10));\n  ${add}`,
  };
  const { cwd } = await plannedProject(script(head, timers), ['bullmq']);
  const states = openProject(cwd).analysis.result.findings.map(({ handler, writes }) => [
    handler.name,
    writes[1]?.order,
  ]);
  expect(Object.fromEntries(states)).toEqual({ timeout: 'started', immediate: 'started', awaited: 'committed' });
});
