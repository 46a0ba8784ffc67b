import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { nest, nestPackages, plannedProject, save, script } from '../publish-kit.js';

const head = `const { EventEmitter } = require('events');
const fs = require('fs');
const { Queue } = require('bullmq');
const { enrich } = require('loan-stats');
const redis = new (require('ioredis'))();
const queue = new Queue('loans');
const mail = new Queue('mail');
const events = new EventEmitter();
events.on('audited', (id) => db('audit').insert({ id }));
events.on('seen', () => fs.rmSync('seen'));
events.on('paid', () => fs.rmSync('paid'));
let rate = 1;
async function note(line) { await redis.rpush('log', line); }
async function noteTwice(line) { await note(line); await note(line); }
async function noteAndCharge(line) { await note(line); await fetch('/charge', { method: 'POST' }); }
async function timed(work) { await redis.incr('timed'); await work(); }
async function audit(id) { await db('audit').insert({ id }); await fetch('/audit', { method: 'POST' }); }
async function price(loan) { loan.fee = await fetch('/fee'); }
async function priceAll({ loan }) { await price(loan); }
async function show(loan) { await fetch('/show/' + loan.fee, { method: 'POST' }); }
async function refreshRate() { rate = await fetch('/rate'); }
const shards = new Map();
function shardOf(id) {
  if (shards.has(id)) return shards.get(id);
  const shard = new Queue('loans-' + id);
  shard.on('error', console.error);
  shards.set(id, shard);
  return shard;
}
async function announce(id) { await queue.add('lent', { id, rate }); }
async function hookAndAnnounce(id) { await fetch('/hook'); await queue.add('lent', { id }); }`;
const packages = ['bullmq', 'loan-stats', 'ioredis'];
const add = "await queue.add('lent', { id });";
const hook = "await fetch('/hook', { method: 'POST' });";
const addLoan = "await queue.add('lent', { loan: flag });";

async function open(handlers: Readonly<Record<string, readonly string[]>>) {
  const bodies = Object.entries(handlers).map(([name, lines]) => [name, lines.join('\n  ')]);
  const made = await plannedProject(script(head, Object.fromEntries(bodies)), packages);
  const previews = async () =>
    Object.fromEntries(
      (await made.run('scan')).findings
        .filter(({ publish }) => publish.transport === 'broker')
        .map(({ handler, rewrite }) => [handler.name, rewrite]),
    );
  return { ...made, previews, answers: () => JSON.parse(made.read('outboxify.json')).answers };
}

describe("the answer 'publish-first'", () => {
  it('is offered only where the publish does not depend on what it passes', async () => {
    const cases: Record<string, readonly [RegExp, ...string[]]> = {
      plain: [/^offered/, hook, add],
      twoCalls: [/^offered/, hook, "await note('lent');", add],
      twoPublishes: [/^offered/, hook, add, hook, "await mail.add('lent', { id });"],
      secondPublish: [/^offered/, add, hook, "await mail.add('lent', { id });"],
      guarded: [/^offered/, hook, `if (id > 1) ${add}`],
      caught: [/^offered/, hook, `try { ${add} } catch (error) { console.error(error); }`],
      inBranch: [/^offered/, 'if (flag) {', hook, 'await announce(id);', '}'],
      readOnly: [/^offered/, 'await show(flag);', addLoan],
      onlyId: [/^offered/, hook, 'await enrich(flag);', "await queue.add('lent', { id: flag.id });"],
      builtBefore: [/^offered/, 'const body = { id };', hook, "await queue.add('lent', body);"],
      builtBetween: [
        /^offered/,
        hook,
        'const key = `loan-${id}`;',
        'const body = { key };',
        "await queue.add('lent', body);",
      ],
      builtInGuard: [/^offered/, hook, "if (flag) { const body = { id }; await queue.add('lent', body); }"],
      callRethrows: [/^offered/, `try { ${hook} } catch (error) { console.error(error); throw error; }`, add],
      builtFromResult: [
        /'fee'/,
        "const fee = await fetch('/fee');",
        'const body = { fee };',
        "await queue.add('lent', body);",
      ],
      result: [/'fee'/, "const fee = await fetch('/fee');", "await queue.add('lent', { fee });"],
      condition: [/'ok'/, "const { ok } = await fetch('/fee');", `if (ok) ${add}`],
      assigned: [/'id'/, hook, 'id += 1;', add],
      destructured: [/'id'/, "[id] = await fetch('/id');", add],
      mutated: [/'flag.fee'/, 'await price(flag);', addLoan],
      mutatedBelow: [/'flag'/, 'await priceAll({ loan: flag });', addLoan],
      handedOut: [/'flag'/, hook, 'await enrich(flag);', addLoan],
      aliased: [/'flag.fee'/, 'const body = { flag };', 'await price(flag);', "await queue.add('lent', body);"],
      moduleState: [/'rate'/, 'await refreshRate();', 'await announce(id);'],
      earlyReturn: [/can skip it/, hook, 'if (flag) return;', add],
      thrown: [/can skip it/, hook, "if (flag) throw new Error('no');", add],
      returned: [/returns/, hook, 'return announce(id);'],
      moreInGuard: [/more than publish/, hook, `if (flag) { rate = 2; ${add} }`],
      inHelper: [/runs inside/, 'await hookAndAnnounce(() => id);'],
      passesWrite: [/writes or publishes/, hook, "events.emit('audited', id);", add],
      oneLine: [/shares its line/, `${hook} ${add}`],
    };
    const { previews } = await open(
      Object.fromEntries(Object.entries(cases).map(([name, [, ...body]]) => [name, body])),
    );
    const found = Object.entries(await previews()).map(([name, { questions: [question] = [], protection }]) => {
      const isOffered = question?.choices.some(({ value }) => value === 'publish-first');
      return [name, isOffered ? 'offered' : (question?.notOffered.at(-1)?.reason ?? protection)];
    });
    expect(Object.fromEntries(found)).toEqual(
      Object.fromEntries(Object.entries(cases).map(([name, [outcome]]) => [name, expect.stringMatching(outcome)])),
    );
  });

  it('moves publishes with their comments and guards, and can be undone', async () => {
    const { run, rewrite, read, answers, previews } = await open({
      lend: [
        '// Drop the list.',
        "await redis.del('loans');",
        '// Tell the others.',
        `${add} // first`,
        hook,
        'if (flag) {',
        "  await mail.add('lent', { id });",
        '}',
        'return id;',
      ],
    });
    const before = read('src/loans.js');
    const [question] = (await previews()).lend.questions;
    expect(question.recommended.value).toBe('as-is');
    expect(question.choices.find(({ value }) => value === 'publish-first').text).toContain('stale cache');

    expect(await rewrite('lend', '--answer', 'gap=publish-first')).toMatchObject({ outcome: 'written' });

    expect(read('src/loans.js')).toMatch(
      /insert.*\n\s*\/\/ Tell the others.\n.*queue.*first\n\s*if \(flag\) \{\n.*mail.*\n\s*\}\n[\s});]*\/\/ Drop the list.\n.*redis.del.*\n.*hook.*\n\s*return id/,
    );
    expect((await run('scan')).findings.map(({ rewrite }) => rewrite.protection)).toEqual(['all-writes', 'all-writes']);
    expect(answers()).toEqual({ 'gap:src/loans.js:lend': 'publish-first' });
    expect(await rewrite('lend')).toMatchObject({ files: [] });
    expect(await run('rewrite', 'lend', '--to', 'outbox-only', '--force', 'test', '--write')).toMatchObject({
      outcome: 'written',
    });
    for (const _ of ['outbox-only', 'dual-publish']) await run('rewrite', 'lend', '--undo', '--write');
    expect(read('src/loans.js')).toBe(before);
  });

  it("moves the call of a publisher inside a method's try, unless a field that it reads changes", async () => {
    const body = (call: string): string =>
      `try {\n      await db('loans').update({ id });\n      ${call}\n      this.tell(id);\n    } catch (error) {\n      this.logger.error(error);\n      throw error;\n    }`;
    const files = nest("@Inject('BUS') private readonly bus: ClientProxy", {
      lend: body(hook),
      renew: body('await this.count();'),
    });
    const members = `private tell(id: number) { this.bus.emit('lent', { id, failures: this.failures }); }
  private async count() { this.failures = (await fetch('/count')).status; }
  async lend`;
    files['src/loans.ts'] = files['src/loans.ts']?.replace('async lend', members) ?? '';
    const { rewrite, read } = await plannedProject(files, nestPackages);

    expect(await rewrite('Loans.lend', '--answer', 'gap=publish-first')).toMatchObject({ outcome: 'written' });
    expect(read('src/loans.ts')).toMatch(/update.*\n\s*this.tell\(id\);\n[^]*hook/);
    expect((await rewrite('Loans.renew', '--answer', 'gap=publish-first')).message).toContain("'this.failures'");
  });

  it("leaves a handler that does not offer it open under '--all'", async () => {
    const { run } = await open({ lend: [hook, add], renew: [hook, 'if (flag) return;', add] });
    const all = await run('rewrite', '--all', '--to', 'dual-publish', '--answer', 'gap=publish-first');
    expect(JSON.stringify(all).match(/"status":"\w+"/g)).toEqual(['"status":"ready"', '"status":"asks"']);
  });
});

describe("the answer 'harmless'", () => {
  it('is kept for the function, and covers nothing else', async () => {
    const { rewrite, read, answers, previews } = await open({
      lend: ["await note('lent');", 'await timed(async () => id);', "events.emit('seen', id);", add],
      same: ["await note('renewed');", add],
      nested: ["await noteTwice('renewed');", add],
      besideOther: ["await noteAndCharge('renewed');", add],
      sameLibrary: ["await redis.rpush('log', id);", add],
      callback: ["await timed(() => fetch('/charge', { method: 'POST' }));", add],
      namedCallback: ['await timed(refreshRate);', add],
      otherEvent: ["events.emit('paid', id);", add],
    });

    expect(await rewrite('lend', '--answer', 'gap=harmless')).toMatchObject({ outcome: 'written' });

    expect(read('src/loans.js')).not.toMatch(/commitSoFar|'gap'/);
    expect(answers()).toEqual({
      'gap:call:src/loans.js:note': 'harmless',
      'gap:call:src/loans.js:timed': 'harmless',
      'gap:call:src/loans.js:emit-seen': 'harmless',
    });
    const withGap = Object.entries(await previews()).filter(([, { protection }]) => protection === 'gap');
    expect(withGap.map(([name]) => name)).toEqual([
      'besideOther',
      'sameLibrary',
      'callback',
      'namedCallback',
      'otherEvent',
    ]);
  });

  it('is offered for a call before which no commit fits', async () => {
    const { rewrite, read } = await open({
      lend: [
        `await db('loans').update({ id }).then(() => fs.promises.rm('lent')).then(() => db('audit').insert({ id }));`,
        add,
      ],
    });

    expect(await rewrite('lend')).toMatchObject({ questions: [{ text: expect.stringContaining('No commit fits') }] });
    expect(await rewrite('lend', '--answer', 'gap=harmless')).toMatchObject({ outcome: 'written' });
    expect(read('src/loans.js')).not.toMatch(/commitSoFar|'gap'/);
  });

  it('needs no marker for the call that returns the client of the publish', async () => {
    const { rewrite, read } = await open({ lend: ["await shardOf(id).add('lent', { id });"] });

    expect(await rewrite('lend')).toMatchObject({ questions: [{ text: expect.stringContaining('shardOf') }] });
    expect(await rewrite('lend', '--answer', 'gap=harmless')).toMatchObject({ outcome: 'written' });
    expect(read('src/loans.js')).not.toMatch(/commitSoFar|'gap'|harmless/);
  });

  it('is not offered for a call that no marker fits around', async () => {
    const { rewrite } = await open({ lend: ["await note(await db('keys').first());", add] });

    const { questions } = await rewrite('lend');

    expect(questions[0].notOffered).toContainEqual({ value: 'harmless', reason: expect.stringContaining('callback') });
    expect(await rewrite('lend', '--answer', 'gap=harmless')).toMatchObject({
      outcome: 'written',
      notes: expect.arrayContaining([expect.stringContaining('was not used')]),
    });
  });

  it('hides no write', async () => {
    const { run, rewrite, answers } = await open({
      lend: ['await audit(id);', add],
      renew: ["events.emit('audited', flag);", 'flag.isAudited = true;', add],
    });

    await rewrite('lend', '--answer', 'gap=harmless');

    expect(answers()).toEqual({ 'gap:call:src/loans.js:audit': 'harmless' });
    expect((await run('scan')).findings.find(({ handler }) => handler.name === 'lend')).toMatchObject({
      stage: 'dual-publish',
      rewrite: { protection: 'last-write' },
    });
    expect((await rewrite('renew', '--answer', 'gap=harmless')).message).toContain('one that writes or publishes');
  });
});

it('names both answers in the refusal of a scope that would protect nothing', async () => {
  const { rewrite } = await open({ lend: [hook, "const job = await queue.add('lent', { id });", 'return job.id;'] });
  expect((await rewrite('lend')).reasons).toEqual([
    { code: 'nothing-to-protect', message: expect.stringMatching(/=harmless: .*=publish-first: /) },
  ]);
  expect(await rewrite('lend', '--answer', 'gap=publish-first')).toMatchObject({ outcome: 'written' });
});

it('shows the lines of a gap, and plans its handler last', async () => {
  const { cwd, run, read } = await open({ lend: [hook, add], renew: [add] });
  const { stdout, stderr } = await outboxify(['rewrite', 'lend', '--to', 'dual-publish'], { cwd });
  expect([...(stdout + stderr).matchAll(/^ +\d+ \| (.*)/gm)].map(([, line]) => line)).toEqual([save, hook, add]);

  await run('plan');

  expect(/outboxify rewrite (\w+)/.exec(read('OUTBOX-MIGRATION.md'))[1]).toBe('renew');
  expect(read('OUTBOX-MIGRATION.md').match(/^### `(?:lend|renew)`|an outage only/gm)).toEqual([
    '### `renew`',
    '### `lend`',
    'an outage only',
  ]);
});
