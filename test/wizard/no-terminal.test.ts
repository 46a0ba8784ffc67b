import { existsSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { outboxify } from '../cli/run.js';
import { orderProject } from '../cli/project.js';
import { temporaryProject } from '../project.js';
import { repetitions, withoutRerun } from '../repetitions.js';

describe('without a terminal nothing is asked', () => {
  test('outboxify alone says what is next', async () => {
    const root = temporaryProject(orderProject);
    expect(await outboxify([], { cwd: root })).toEqual({
      code: 0,
      stdout: 'Next: Detect services, ORM, buses and databases.\n  npx --no-install outboxify init\n',
      stderr: expect.stringContaining('Nothing is asked without a terminal.'),
    });
    expect(JSON.parse((await outboxify(['--format', 'json'], { cwd: root })).stdout)).toMatchObject({
      next: [
        { step: 'init', commands: ['npx --no-install outboxify init'] },
        { step: 'plan' },
        { step: 'baseline' },
        { step: 'outbox-table' },
      ],
    });
    expect(existsSync(path.join(root, 'outboxify.json'))).toBe(false);
  });

  test('outside a project it is an error', async () => {
    expect(await outboxify([], { cwd: temporaryProject({}) })).toMatchObject({ code: 2, stdout: '' });
  });

  test.each([
    ...withoutRerun({ args: ['init'], code: 0 }),
    ...repetitions(
      { args: ['scan'], code: 1 },
      { args: ['explain', 'OrderService.place'], code: 0 },
      { args: ['plan'], code: 0 },
      { args: ['status'], code: 0 },
      { args: ['check'], code: 1 },
    ),
    ...withoutRerun(
      { args: ['migration', 'outbox'], code: 0 },
      { args: ['rewrite', 'OrderService.place', '--to', 'dual-publish'], code: 1 },
      { args: ['inbox', 'Nobody.onPlaced'], code: 2 },
      { args: ['relay'], code: 2 },
    ),
    ...repetitions({ args: ['ops', 'lag'], code: 2 }),
    ...withoutRerun({ args: ['ops', 'cut-over'], code: 2 }),
  ])('$args ends by itself with standard input closed', async ({ args, code }) => {
    const result = await outboxify(args, { cwd: temporaryProject(orderProject) });
    expect({ code: result.code, isBug: result.stderr.includes('This is a bug') }).toEqual({ code, isBug: false });
  });
});
