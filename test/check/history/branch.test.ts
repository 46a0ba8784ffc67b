import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { renderProblems } from '../../../src/cli/check/render.js';
import { nameChange } from '../../../src/check/history/branch.js';
import { historyProblems } from '../../../src/check/history/check.js';
import { createStatements } from '../../../src/sql/create.js';
import { defaultTables, tableSpecs } from '../../../src/sql/tables.js';
import { changedSince } from '../../../src/workspace/git.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { temporaryProject } from '../../project.js';

const [table = '', index = ''] = createStatements(tableSpecs.outbox, { schema: null, name: 'outbox' });
const find = (workspace: ReturnType<typeof memoryWorkspace>): ReturnType<typeof historyProblems> & object =>
  historyProblems(workspace, defaultTables) ?? [];
const first = { 'migrations/1_outbox.sql': `${table};\n`, 'migrations/2_index.sql': `${index};\n` };

function said(files: Record<string, string>, before: Record<string, string | null>): string[] {
  const workspace = memoryWorkspace(files);
  return nameChange(find(workspace), { workspace, before: new Map(Object.entries(before)), find }).map(
    ({ file, message }) => `${file} ${/It was there.*|This branch.*/.exec(message)?.[0] ?? ''}`,
  );
}

describe('what a branch has to do with a problem', () => {
  const drop = { 'migrations/3_drop.sql': 'DROP INDEX idx_outbox_status_time;' };

  it('is said', () => {
    expect(said({ ...first, ...drop }, { 'migrations/3_drop.sql': null })).toEqual([
      'migrations/3_drop.sql This branch brings it in.',
    ]);
    expect(said({ ...first, ...drop, 'README.sql': '' }, { 'README.sql': null })).toEqual([
      'migrations/3_drop.sql It was there before this branch.',
    ]);
  });

  it('is said where another file than the one with the table did it', () => {
    expect(
      said(
        { 'migrations/1_outbox.sql': first['migrations/1_outbox.sql'] },
        { 'src/a.ts': null, 'migrations/2_index.sql': first['migrations/2_index.sql'] },
      ),
    ).toEqual(["migrations/1_outbox.sql This branch brings it in, by taking away 'migrations/2_index.sql'."]);
    expect(
      said(
        { ...first, 'migrations/2_index.sql': 'SELECT 1;' },
        { 'migrations/2_index.sql': first['migrations/2_index.sql'] },
      ),
    ).toEqual(["migrations/1_outbox.sql This branch brings it in, by its change of 'migrations/2_index.sql'."]);
  });

  it('is told from what git knows: commits, changes that are not committed, and new files', async () => {
    const root = temporaryProject({ 'app/a.sql': 'old\n', 'app/b.sql': 'b\n', 'app/c.sql': 'c\n', 'other.sql': 'x\n' });
    const git = (...args: string[]): void => {
      execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.org', ...args], {
        cwd: root,
        stdio: 'ignore',
      });
    };
    git('init', '-b', 'main');
    git('add', '-A');
    git('commit', '-m', 'first');
    git('switch', '-c', 'topic');
    writeFileSync(path.join(root, 'app/a.sql'), 'new\n');
    git('commit', '-am', 'second');
    rmSync(path.join(root, 'app/b.sql'));
    writeFileSync(path.join(root, 'app/d.sql'), 'd\n');
    writeFileSync(path.join(root, 'other.sql'), 'y\n');
    expect([...(await changedSince(path.join(root, 'app'), 'main'))].sort()).toEqual([
      ['a.sql', 'old\n'],
      ['b.sql', 'b\n'],
      ['d.sql', null],
    ]);
  });
});

it('a problem of a migration has its file and line in every form', () => {
  const problems = find(
    memoryWorkspace({ ...first, 'migrations/3_drop.sql': '-- Faster writes.\nDROP INDEX idx_outbox_status_time;\n' }),
  );
  const render = (format: 'sarif' | 'github' | 'gitlab' | 'json'): string =>
    renderProblems(
      { problems, checked: ['outbox-index'] },
      {
        format,
        cwd: '.',
        style: { bold: String, dim: String, red: String, yellow: String, green: String, cyan: String } as never,
      },
    );
  expect(JSON.parse(render('sarif')).runs[0].results[0]).toMatchObject({
    ruleId: 'outbox-index',
    locations: [{ physicalLocation: { artifactLocation: { uri: 'migrations/3_drop.sql' }, region: { startLine: 2 } } }],
  });
  expect(render('github')).toMatch(/^::error file=migrations\/3_drop\.sql,line=2,/);
  expect(JSON.parse(render('gitlab'))[0]).toMatchObject({
    location: { path: 'migrations/3_drop.sql', lines: { begin: 2 } },
  });
  expect(JSON.parse(render('json')).problems[0]).toMatchObject({ file: 'migrations/3_drop.sql', line: 2 });
});
