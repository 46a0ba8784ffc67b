import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { readTree } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import { isLong } from '../repetitions.js';
import { outboxify } from './in-process.js';
import { orderProject } from './project.js';
import { writeStoresByHand } from './stores-by-hand.js';

function open(files: Record<string, string>) {
  const cwd = temporaryProject(files);
  const run = async (line: string) => {
    const { code, stdout } = await outboxify([...line.split(' '), '--format', 'json'], { cwd });
    return { code, ...JSON.parse(stdout) };
  };
  return { cwd, run };
}

async function migrate(files: Record<string, string>) {
  const { cwd, run } = open({ ...orderProject, ...files });
  for (const table of ['outbox', 'inbox']) await run(`migration ${table} --manual --write`);
  writeStoresByHand(cwd);
  await run('check --update-baseline');
  return { cwd, run };
}

let migratedFiles: Record<string, string>;
beforeAll(async () => {
  migratedFiles = Object.fromEntries(readTree((await migrate({})).cwd));
});

/** Returns a copy of the migrated project, with these files added afterwards. */
const migrated = (files: Record<string, string>) => open({ ...migratedFiles, ...files });

describe('a subscriber that asks the inbox', () => {
  const subscriber = (body: string): string => `import { Controller } from '@nestjs/common';
import { CommandBus, CommandHandler } from '@nestjs/cqrs';
import { EventPattern } from '@nestjs/microservices';
import { DataSource, EntityManager, Repository } from 'typeorm';
import { Order } from './order';
import { isFirstDelivery } from './outbox';

export class Count {}

@CommandHandler(Count)
export class CountHandler {
  constructor(private readonly orders: Repository<Order>) {}
  async execute() { await this.orders.increment({}, 'count', 1); }
}

@Controller()
export class Tally {
  constructor(private readonly orders: Repository<Order>, private readonly db: DataSource, private readonly commands: CommandBus) {}

  @EventPattern('order.placed')
  async onPlaced(event: { kind: string }) {
    ${body}
  }

  private isNew(manager: EntityManager, event: object) {
    return isFirstDelivery(manager, event, 'tally');
  }

  private async assertNew(manager: EntityManager, event: object) {
    if (!(await this.isNew(manager, event))) throw new Error('duplicate');
  }

  private once(event: object, work: (manager: EntityManager) => Promise<unknown>) {
    return this.db.transaction(async (manager) => {
      if (await isFirstDelivery(manager, event, 'tally')) await work(manager);
    });
  }
}
`;
  const ask = "if (!(await isFirstDelivery(manager, event, 'tally'))) return;";
  const asked = "await isFirstDelivery(manager, event, 'tally')";
  const inside = 'await manager.save(Order, {});';
  const outside = "await this.orders.increment({}, 'count', 1);";
  const transaction = (...lines: string[]): string =>
    `await this.db.transaction(async (manager) => {\n${lines.join('\n')}\n});\n`;

  test.each([
    ['before its transaction', outside + '\n' + transaction(ask, inside), outside],
    ['after its transaction', transaction(ask, inside) + outside, outside],
    [
      'in its transaction, before asking',
      transaction('await manager.delete(Order, {});', ask, inside),
      'manager.delete',
    ],
    ['on another connection', transaction(ask, inside, outside), outside],
    ['in a second transaction', transaction(ask) + transaction(inside), inside],
    ['in a branch that does not ask', transaction(`if (event.kind === 'a') { ${ask} } else {`, inside, '}'), inside],
    ['whatever the inbox answers', transaction("await isFirstDelivery(manager, event, 'tally');", inside), inside],
    ['for duplicates only', transaction(`if (${asked}) return;`, inside), inside],
    ['without awaiting the answer', transaction(ask.replace('await ', ''), inside), inside],
    ['after only logging a duplicate', transaction(`if (!(${asked})) console.log('again');`, inside), inside],
    [
      'for some duplicates',
      transaction(`const first = ${asked};`, 'if (!first && event.kind) return;', inside),
      inside,
    ],
    [
      'after changing the answer',
      transaction(`let first = ${asked};`, 'first ||= !event.kind;', 'if (!first) return;', inside),
      inside,
    ],
    ['after asking in one branch', transaction(`if (event.kind) { ${ask} }`, inside), inside],
    ['after a callback that returns for a duplicate', transaction(`await (async () => { ${ask} })();`, inside), inside],
    [
      'after swallowing the error for a duplicate',
      transaction('try { await this.assertNew(manager, event); } catch {}', inside),
      inside,
    ],
    ['in a catch', `try { ${transaction(ask, inside)} } catch { ${outside} }`, outside],
    ['through a command', 'await this.commands.execute(new Count());\n' + transaction(ask, inside), 'async execute()'],
  ])('has no inbox if it writes %s', async (name, body, culprit) => {
    const text = subscriber(body);
    const line = text.split('\n').findLastIndex((each) => each.includes(culprit)) + 1;
    // The baseline and the gates read the same verdict as `check`, whatever the shape.
    const triesGates =
      isLong() || ['before its transaction', 'for duplicates only', 'through a command'].includes(name);
    const { run } = await (triesGates ? migrate : migrated)({ 'src/tally.ts': text });
    expect((await run('scan')).subscribers).toMatchObject([{ inbox: false }]);
    expect(await run('check')).toMatchObject({
      code: 1,
      problems: [{ rule: 'write-outside-inbox', file: 'src/tally.ts', line }],
    });
    if (!triesGates) return;
    expect((await run('inbox Tally.onPlaced')).reasons).toMatchObject([{ code: 'write-outside-inbox' }]);
    for (const command of ['relay', 'rewrite OrderService.place --to outbox-only'])
      expect((await run(command)).reasons).toContainEqual({
        code: 'subscriber-without-inbox',
        message: expect.stringContaining(`src/tally.ts:${line}`),
      });
  });

  test.each([
    ['after asking', transaction(ask, inside)],
    ['in a wrapper of its own', 'await this.once(event, (manager) => manager.save(Order, {}));'],
    ['in a savepoint', transaction(ask, 'await manager.transaction((inner) => inner.save(Order, {}));')],
    [
      'unless the answer is false',
      transaction(`const first = ${asked};`, 'if (first === false || !event.kind) return;', inside),
    ],
    ['after a helper that returns the answer', transaction('if (!(await this.isNew(manager, event))) return;', inside)],
    ['after a helper that throws for a duplicate', transaction('await this.assertNew(manager, event);', inside)],
    [
      'outside, and says why that is harmless',
      `// outboxify-ignore write-outside-inbox: an upsert\nawait this.orders.upsert({}, ['id']);\n${transaction(ask, inside)}`,
    ],
  ])('has an inbox if it writes %s', async (_, body) => {
    const { run } = migrated({ 'src/tally.ts': subscriber(body) });
    expect((await run('scan')).subscribers).toMatchObject([{ inbox: true }]);
    expect(await run('check')).toMatchObject({ code: 0, problems: [] });
  });
});

describe('a stored type without a route', () => {
  function withRoutes(edit: (text: string) => string) {
    const project = migrated({ 'src/app.module.ts': 'export class AppModule {}\n' });
    const file = path.join(project.cwd, 'src/outbox/routes.ts');
    writeFileSync(file, edit(readFileSync(file, 'utf8')));
    return project.run;
  }
  const codesOf = (reasons) => reasons.map(({ code }) => code);

  test('fails check, also after a new baseline, blocks outbox-only, and is named by relay and status', async () => {
    const run = withRoutes((text) => text.replace("'order.placed': {", "'order.renamed': {"));
    await run('check --update-baseline');
    expect(await run('check')).toMatchObject({
      code: 1,
      problems: [{ rule: 'missing-route', file: 'src/order.service.ts' }],
    });
    expect(codesOf((await run('rewrite OrderService.place --to outbox-only')).reasons)).toContain('missing-route');
    expect(codesOf((await run('relay --module src/app.module.ts#AppModule --force test')).warnings)).toContain(
      'missing-route',
    );
    expect((await run('status')).services[0].missingRoutes).toMatchObject([{ type: 'order.placed' }]);
  });

  test('is reported for every type if routes.ts is gone, and as a warning if the type is computed', async () => {
    const { cwd, run } = migrated({});
    const file = path.join(cwd, 'src/order.service.ts');
    const source = readFileSync(file, 'utf8');
    writeFileSync(file, source.replace("type: 'order.placed'", 'type: `order.${order.id}`'));
    expect(await run('check')).toMatchObject({ code: 0, problems: [{ rule: 'missing-route', severity: 'warning' }] });
    expect(codesOf((await run('rewrite OrderService.place --to outbox-only')).reasons)).toContain('missing-route');
    writeFileSync(file, source);
    rmSync(path.join(cwd, 'src/outbox/routes.ts'));
    expect(await run('check')).toMatchObject({ code: 1, problems: [{ rule: 'missing-route' }] });
  });

  test.each([
    ['is made by a function', (text) => text.replace(/'order\.placed': (\{[^}]*\})/, "'order.placed': toRoute($1)")],
    ['may come from a spread', (text) => text.replace(/'order\.placed': \{[^}]*\}/, '...otherRoutes')],
  ])('is not claimed where the route %s', async (_, edit) => {
    const run = withRoutes(edit);
    expect(await run('check')).toMatchObject({ code: 0, problems: [] });
    expect(codesOf((await run('rewrite OrderService.place --to outbox-only')).reasons)).not.toContain('missing-route');
  });
});
