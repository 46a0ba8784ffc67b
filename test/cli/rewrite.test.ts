import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { runRewrite } from '../../src/cli/rewrite/index.js';
import type { RewriteOptions } from '../../src/cli/options.js';
import type { ChangeOutcome } from '../../src/core/outcome.js';
import { readTree } from '../codemods/harness.js';
import { parcelsProject } from './parcels-project.js';

const source = 'src/parcels.service.ts';
const route = 'src/outbox/routes/parcel-packed.ts';
let folder: string;
let input: ReadonlyMap<string, string>;
let printed: string[];
let noted: string[];

beforeEach(async () => {
  folder = await parcelsProject();
  input = readTree(folder);
  printed = [];
  noted = [];
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => (printed.push(String(text)), true));
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => (noted.push(String(text)), true));
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

async function run(options: Partial<RewriteOptions>): Promise<{ readonly code: number; readonly out: string }> {
  printed = [];
  const code = await runRewrite({
    cwd: folder,
    color: false,
    handler: 'ParcelsService.pack',
    to: 'dual-publish',
    ...options,
  });
  return { code, out: printed.join('') };
}

const git = (...args: string[]): string =>
  execFileSync(
    'git',
    ['-c', 'user.name=Test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false', ...args],
    { cwd: folder, encoding: 'utf8' },
  );

function initRepository(): void {
  git('init', '--quiet');
  git('config', 'user.name', 'Test');
  git('config', 'user.email', 'test@example.org');
  git('config', 'commit.gpgsign', 'false');
  git('add', '--all');
  git('commit', '--quiet', '--message', 'start');
}

const tree = (): object => Object.fromEntries(readTree(folder));
const start = (): object => Object.fromEntries(input);

describe('outboxify rewrite', () => {
  it('prints a patch that git applies, and writes nothing', async () => {
    initRepository();
    const { code, out } = await run({});
    expect(code).toBe(0);
    expect(git('status', '--porcelain')).toBe('');
    writeFileSync(path.join(folder, 'change.patch'), out);
    git('apply', 'change.patch');
    expect(
      git('status', '--porcelain', '--untracked-files=all')
        .split('\n')
        .map((line) => line.slice(3))
        .filter(Boolean)
        .sort(),
    ).toEqual(['change.patch', 'src/outbox/index.ts', route, source]);
  });

  it('answers in JSON', async () => {
    const dry = JSON.parse((await run({ format: 'json' })).out) as ChangeOutcome;
    expect(dry).toMatchObject({ outcome: 'dry-run', reasons: [] });
    expect(dry.files).toEqual([
      { path: source, change: 'modified' },
      { path: 'src/outbox/index.ts', change: 'modified' },
      { path: route, change: 'created' },
    ]);
    expect(dry.patch).toContain('outboxEvent(parcelPackedRoute)');
  });

  it('undoes what it wrote, byte for byte', async () => {
    await run({ write: true });
    expect(readFileSync(path.join(folder, source), 'utf8')).toContain('await parcelPackedEvent.store(');
    expect((await run({ undo: true, write: true, to: undefined })).code).toBe(0);
    expect(tree()).toEqual(start());
  });

  it('undoes the lines of the rewrite where others have changed', async () => {
    await run({ write: true });
    const file = path.join(folder, source);
    const edited = (text: string): string => `// Edited since.\n${text}`;
    writeFileSync(file, edited(readFileSync(file, 'utf8')));
    await run({ undo: true, write: true, to: undefined });
    expect(readFileSync(file, 'utf8')).toBe(edited(input.get(source) ?? ''));
  });

  it('does not undo lines that were edited since', async () => {
    await run({ write: true });
    const file = path.join(folder, source);
    writeFileSync(file, readFileSync(file, 'utf8').replace('parcelId: parcel.id', 'boxId: parcel.id'));
    const before = tree();
    await expect(run({ undo: true, write: true, to: undefined })).rejects.toMatchObject({
      code: 'changed-since',
      file: source,
    });
    expect(tree()).toEqual(before);
  });

  it('commits exactly the files of the rewrite', async () => {
    initRepository();
    await run({ commit: true });
    expect(git('log', '-1', '--format=%s').trim()).toBe('outbox: dual-publish ParcelsService.pack (parcel.packed)');
    expect(git('show', '--name-only', '--format=').trim().split('\n').sort()).toEqual([
      expect.stringMatching(/^\.outboxify\/undo\/ParcelsService\.pack-[0-9a-f]{8}\.dual-publish\.json$/),
      'src/outbox/index.ts',
      route,
      source,
    ]);
    expect(git('status', '--porcelain')).toBe('');
  });

  it('stops at a dirty work tree, unless told otherwise', async () => {
    initRepository();
    writeFileSync(path.join(folder, 'notes.txt'), 'mine');
    await expect(run({ commit: true })).rejects.toMatchObject({ code: 'dirty-work-tree' });
    expect(git('log', '--format=%s').trim()).toBe('start');
    expect((await run({ commit: true, allowDirty: true })).code).toBe(0);
    expect(git('status', '--porcelain').trim()).toBe('?? notes.txt');
  });

  it('commits on a new branch', async () => {
    initRepository();
    await run({ branch: 'outbox/parcels' });
    expect(git('branch', '--show-current').trim()).toBe('outbox/parcels');
    expect(git('log', '-1', '--format=%s').trim()).toBe('outbox: dual-publish ParcelsService.pack (parcel.packed)');
  });

  it('pushes the branch and opens a pull request with gh', async () => {
    initRepository();
    const outside = mkdtempSync(path.join(os.tmpdir(), 'outboxify-remote-'));
    try {
      git('init', '--quiet', '--bare', path.join(outside, 'remote.git'));
      git('remote', 'add', 'origin', path.join(outside, 'remote.git'));
      writeFileSync(
        path.join(outside, 'gh'),
        `#!/bin/sh\necho "$@" >> '${outside}/calls'\necho https://example.org/pull/1\n`,
        { mode: 0o755 },
      );
      vi.stubEnv('PATH', `${outside}${path.delimiter}${process.env['PATH'] ?? ''}`);
      expect((await run({ branch: 'outbox/parcels', pr: true })).code).toBe(0);
      expect(readFileSync(path.join(outside, 'calls'), 'utf8')).toContain(
        'pr create --head outbox/parcels --title outbox: dual-publish ParcelsService.pack (parcel.packed) --body ',
      );
      expect(
        git('--git-dir', path.join(outside, 'remote.git'), 'log', '-1', '--format=%s', 'outbox/parcels').trim(),
      ).toBe('outbox: dual-publish ParcelsService.pack (parcel.packed)');
      expect(noted.join('')).toContain('Pull request: https://example.org/pull/1');
    } finally {
      rmSync(outside, { recursive: true, force: true });
    }
  });

  it('says how to open the pull request where there is no remote', async () => {
    initRepository();
    await run({ branch: 'outbox/parcels', pr: true });
    expect(noted.join('')).toContain(
      'No pull request was opened: the repository has no remote to push to. Add one, then run: git push --set-upstream origin outbox/parcels:outbox/parcels',
    );
  });

  it('says why it refuses, and exits with 1', async () => {
    const { code, out } = await run({ to: 'outbox-only', format: 'json' });
    expect(code).toBe(1);
    expect(JSON.parse(out)).toMatchObject({
      outcome: 'refused',
      reasons: [{ code: 'nothing-to-rewrite' }],
      files: [],
      patch: '',
    });
    expect(tree()).toEqual(start());
  });

  it('suggests names for a handler that is not there', async () => {
    await expect(run({ handler: 'ParcelService.pack' })).rejects.toMatchObject({
      code: 'unknown-handler',
      hint: expect.stringContaining("'ParcelsService.pack'") as string,
    });
  });

  it('takes the names that the user gives', async () => {
    await run({ write: true, event: 'parcel.ready', aggregateType: 'Box', aggregateId: 'orderNumber' });
    const text = readFileSync(path.join(folder, source), 'utf8');
    expect(text).toMatch(/\{ aggregateType: 'Box' \}[^]+\{ aggregateId: orderNumber \}/);
    expect(readFileSync(path.join(folder, 'src/outbox/routes/parcel-ready.ts'), 'utf8')).toMatch(
      /type: 'parcel.ready',\s+transport: 'nest',\s+destinations: \['parcel.packed'\],\s+client: 'LOGISTICS',/,
    );
  });
});
