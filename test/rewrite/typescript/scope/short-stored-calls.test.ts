// A plain function's stored call has a short form. Earlier releases wrote a long one, which every command still takes.
import { expect, it } from 'vitest';
import { project, script } from '../publish-kit.js';

const FILE = 'src/loans.js';
const head = `const queue = new (require('bullmq').Queue)('loans');
async function tell(id, note) { await fetch('/price'); await queue.add('lent', { id, note }); }
exports.both = async function both(id) { await db('notes').insert({ id }); await exports.lend(id); };`;
const handlers = { lend: "await tell(id, 'lent');", renew: "await tell(id, 'renewed');" };
const SHORT = /capture\((storedCall\('tell'[^)]*\)), tell\)\((id, '\w+')\)/g;
const LONG = "captureCall($1, { method: 'tell', args: [$2] }, (...args) => tell(...args))";

it.for(['explicit', 'captured'])('writes the short form, and takes it like the long one: %s', async (form) => {
  const observe = async (isLong: boolean): Promise<unknown> => {
    const { run, read, write, rewrite } = await project(script(head, handlers), ['bullmq']);
    const original = read(FILE);
    const flags = ['--form', form, '--answer', 'entry=yes'];
    for (const name of ['lend', 'renew']) expect(await rewrite(name, ...flags)).toMatchObject({ outcome: 'written' });
    const short = read(FILE);
    expect(short.match(SHORT)).toHaveLength(2);
    expect(short).not.toContain('captureCall');
    if (isLong) write(FILE, short.replace(SHORT, LONG).replace(/\bcapture,/, 'capture, captureCall,'));
    const seen: unknown[] = [(await run('check')).problems.map(({ rule }) => rule)];
    const step = async (...args: string[]): Promise<void> => {
      const { outcome, reasons = [], protection } = await run(...args, '--write');
      const { findings } = await run('scan');
      const stages = findings.map(({ handler, stage, rewrite: plan }) => [handler.name, stage, plan?.protection]);
      seen.push([args.join(' '), outcome, protection, reasons.map(({ code }) => code), stages]);
    };
    await step('rewrite', 'lend', '--to', 'dual-publish', ...flags);
    await step('relay', '--inside');
    await step('rewrite', 'renew', '--to', 'outbox-only');
    await step('rewrite', 'both', '--to', 'dual-publish', '--answer', 'entry=yes');
    if (isLong) return seen;
    expect(read(FILE)).toContain('storeOnly');
    for (const name of ['both', 'renew', 'renew', 'lend']) await run('rewrite', name, '--undo', '--write');
    expect(read(FILE)).toBe(original);
    return seen;
  };
  expect(await observe(false)).toEqual(await observe(true));
});
