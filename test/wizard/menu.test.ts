import { expect, test, vi } from 'vitest';
import { createStyle } from '../../src/report/text.js';
import { chooseSaving } from '../../src/wizard/saving.js';
import { runSession } from '../../src/wizard/wizard.js';

function sessionAnswering(...answers: string[]) {
  const choose = vi.fn((_question) => answers.shift());
  const git = { branch: () => 'main', uncommittedFiles: () => [] };
  return { asker: { choose }, git, print: vi.fn(), style: createStyle(false), done: [], refused: [] };
}

const emptyView = {
  facts: { handlers: [], subscribers: [{}], services: [], mails: [], subscriberArgs: [] },
  figures: { guessed: 0, inProcess: 0, isComplete: true },
  inFlight: [],
  ciWarnings: [],
  obstacles: [],
  refused: [],
  listHookedServices: () => [],
};

test('several handlers can be previewed together, which writes nothing', async () => {
  const targets = ['lend', 'renew'].map((name) => ({ name, label: name, args: [name] }));
  const view = { ...emptyView, steps: [{ id: 'dual-publish', targets }] };
  const run = vi.fn();
  await runSession({ ...sessionAnswering('overview', 'finish'), flags: [], read: () => view, run } as never);
  expect(run.mock.calls).toEqual([[['rewrite', '--all', '--to', 'dual-publish']]]);
});

test.each([
  ['legacy', []],
  ['outbox-only', [[['check']]]],
])('the check is offered once a handler is rewritten: %s', async (stage, calls) => {
  const facts = { ...emptyView.facts, handlers: [{ stage, findings: [] }] };
  const view = { ...emptyView, facts, steps: [{ id: 'dual-publish', targets: [{ name: 'a', label: 'a', args: [] }] }] };
  const run = vi.fn();
  await runSession({ ...sessionAnswering('check', 'finish'), flags: [], read: () => view, run } as never);
  expect(run.mock.calls).toEqual(calls);
});

test('the last screen lists a handler that is left on purpose', async () => {
  const findings = [{ stage: 'legacy', ignored: { file: 'src/loans.ts', line: 3, reason: 'only a hint' } }];
  const facts = { ...emptyView.facts, handlers: [{ stage: 'legacy', label: 'lend', findings }] };
  const session = sessionAnswering();
  await runSession({ ...session, flags: [], read: () => ({ ...emptyView, facts, steps: [] }) } as never);
  expect(session.print.mock.lastCall?.[0]).toContain('lend: Left on purpose (src/loans.ts:3): only a hint');
});

test('all handlers can go into one pull request', async () => {
  const targets = ['lend', 'renew'].map((name) => ({ name, label: name, args: [name] }));
  const view = { ...emptyView, steps: [{ id: 'dual-publish', targets }] };
  const run = vi.fn();
  await runSession({ ...sessionAnswering('whole', 'pr', 'finish'), flags: [], read: () => view, run } as never);
  expect(run.mock.calls).toEqual([[['rewrite', '--all', '--branch', 'outboxify/dual-publish-2-handlers', '--pr']]]);
});

test('the last way of saving is preselected, and at first no push', async () => {
  const session = sessionAnswering('commit', 'skip', 'pr', 'skip');
  for (let round = 0; round < 4; round++)
    await chooseSaving(session as never, { message: '', offered: ['pr', 'branch', 'commit', 'write'] });
  expect(session.asker.choose.mock.calls.map(([{ preselected }]) => preselected)).toEqual([
    'branch',
    'commit',
    'commit',
    'pr',
  ]);
});

test('a skipped rewrite keeps its place, and a refused one is no longer offered', async () => {
  const step = (id: string, name: string) => ({ id, targets: [{ name, label: name, args: [name] }] });
  const view = {
    ...emptyView,
    steps: [step('dual-publish', 'lend'), step('inbox', 'mail')],
    describe: () => '',
    prepare: (id: string) => {
      const reasons = id === 'inbox' ? [{ code: 'scan-differs', message: '' }] : [];
      return { reasons, questions: [], patch: '', newFiles: [], notes: [], snippet: null };
    },
  };
  const session = sessionAnswering('dual-publish lend', 'skip', 'inbox mail', 'finish');
  await runSession({ ...session, flags: [], read: () => view } as never);
  const [first, , afterSkip, afterRefusal] = session.asker.choose.mock.calls.map(([question]) => question);
  const valuesOf = ({ choices }) => choices.map(({ value }) => value);
  expect(valuesOf(afterSkip)).toEqual(valuesOf(first));
  expect(afterSkip.preselected).toBe('inbox mail');
  expect(valuesOf(afterRefusal)).toEqual(['dual-publish lend', 'refused', 'scan', 'plan', 'finish']);
});
