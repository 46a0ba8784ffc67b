import { expect, test, vi } from 'vitest';
import { proposeRewrite } from '../../src/wizard/rewrite.js';

const question = (id: string, ...values: string[]) => ({
  id,
  text: id,
  choices: values.map((value) => ({ value, text: value })),
});
const questions = [
  question('time:a', 'same'),
  question('external:a', 'after', 'inside'),
  question('deadlock:a', 'fail'),
];

test.each([
  ['yes', { 'external:a': 'after', 'deadlock:a': 'fail', 'time:a': 'same' }],
  ['no', { 'external:a': 'after' }],
])('one %s settles all risks, after the questions', async (reply, expected) => {
  const choose = vi.fn().mockResolvedValueOnce('0').mockResolvedValueOnce(reply).mockResolvedValue('back');
  const prepare = vi.fn((_step, _target, answers) => ({
    questions: questions.filter(({ id }) => !(id in answers)),
    reasons: [],
    patch: '',
    newFiles: [],
    notes: [],
    observed: ['Observed: 3 ms'],
    snippet: null,
  }));
  const session = { asker: { choose }, print: vi.fn(), git: null };
  await proposeRewrite(session as never, { describe: () => '', prepare } as never, { step: 'dual-publish' } as never);
  expect(choose.mock.calls[1][0].message).toBe('Accept these risks?');
  expect(session.print).toHaveBeenCalledWith(expect.stringMatching(/Risks[^]*Observed: 3 ms/));
  expect(prepare.mock.lastCall[2]).toEqual(expected);
});

test('a publisher is asked about once, although the first answer is not in the work tree', async () => {
  const choose = vi.fn().mockResolvedValueOnce('0').mockResolvedValue('write');
  const prepare = (_step, _target, answers) => ({
    questions: 'entry:tell' in answers ? [] : [question('entry:tell', 'yes', 'no')],
    answers,
    reasons: [],
    patch: '',
    newFiles: [],
    notes: [],
  });
  const run = vi.fn().mockResolvedValue(true);
  const style = { dim: String, bold: String, cyan: String };
  const session = { asker: { choose }, print: vi.fn(), git: null, run, style, flags: [], done: [] };
  for (const name of ['lend', 'renew'])
    await proposeRewrite(session, { describe: () => '', prepare }, { step: 'dual-publish', target: { args: [name] } });
  expect(choose.mock.calls.filter(([{ message }]) => message === 'Your answer?')).toHaveLength(1);
  expect(run.mock.lastCall[0]).toEqual(['renew', '--answer', 'entry:tell=yes']);
});
