import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { findDispatches, listsAt } from '../../bench/scan/dispatches.mjs';
import { analyse } from '../../src/analysis/analyse.js';

import type { ScanResult } from '../../src/core/report.js';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { memoryWorkspace, type Workspace } from '../../src/workspace/workspace.js';
import { adapters } from '../../src/adapters/registry.js';
import { isLong } from '../repetitions.js';
import { differences, placeOf } from './expectations.js';
import { unfollowable } from './witness.js';

await loadPhpParser();

const root = path.resolve(import.meta.dirname, '../../fixtures/scan');
const foldersIn = (folder: string): string[] =>
  readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name)
    .sort();

type Files = Readonly<Record<string, string>>;

function filesOf(directory: string): Files {
  const workspace = openWorkspace(directory, defaultConfig);
  const declarations = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.d.ts'),
  );
  return Object.fromEntries([...workspace.files(), ...declarations].map((file) => [file, workspace.read(file) ?? '']));
}

function scan(files: Files, change: Partial<Workspace> = {}): ScanResult {
  return analyse({ ...memoryWorkspace(files), ...change }, defaultConfig).result;
}

function mapSources(files: Files, change: (text: string) => string): Files {
  return Object.fromEntries(
    Object.entries(files).map(([file, text]) => [file, /\.(?:[cm]?[jt]sx?|php)$/.test(file) ? change(text) : text]),
  );
}

const identities = ({ findings }: ScanResult, addedLines: number): string[] =>
  findings
    .map((finding) => {
      const place = placeOf(finding).replace(/\d+$/, (line) => String(Number(line) + addedLines));
      return `${finding.id} ${finding.kind} ${place} ${finding.handler.name}`;
    })
    .sort();
const none = (problems: readonly string[]): void => expect(problems, problems.join('\n')).toEqual([]);
const ids = (result: ScanResult): string[] => result.findings.map((finding) => finding.id).sort();

for (const adapter of foldersIn(root)) {
  describe(adapter, () => {
    for (const [position, name] of foldersIn(path.join(root, adapter)).entries()) {
      describe(name, () => {
        const files = filesOf(path.join(root, adapter, name));
        const result = scan(files);

        it('finds what the comments say, and nothing else', () => {
          none(differences(files, result));
          expect(new Set(ids(result)).size).toBe(result.findings.length);
        });

        if ('composer.json' in files)
          it('has each dispatch in exactly one list', () => {
            const calls = Object.entries(files)
              .filter(([file]) => file.startsWith('src/'))
              .flatMap(([file, text]) => findDispatches(file, text));
            expect(calls.filter((call) => listsAt(result, call).length !== 1)).toEqual([]);
          });

        it('has a witness that can be followed line by line', () => {
          none(result.findings.flatMap((finding) => unfollowable(finding, files)));
        });

        // Every third fixture of each adapter is scanned a second time; in the long tests, all are.
        if (position % 3 === 0 || isLong())
          it('says the same under CRLF, in another order of files, and further down the page', () => {
            const changed = scan(
              mapSources(files, (text) => `\n\n${text}`.replace(/\n/g, '\r\n')),
              // Symfony loads its configuration in the order of the file names, so that order stays.
              'composer.json' in files ? {} : { files: () => Object.keys(files).sort().reverse() },
            );
            expect(identities(changed, 0)).toEqual(identities(result, 2));
          });
      });
    }
  });
}

it('covers every adapter that has effects or transactions', () => {
  const wanted = adapters
    .filter((adapter) => 'effects' in adapter || 'transactions' in adapter)
    .map((adapter) => adapter.name);
  expect(foldersIn(root).filter((name) => wanted.includes(name))).toEqual([...wanted].sort());
});

it('shows for every adapter that has effects what it must leave alone', () => {
  const withEffects = adapters.filter((adapter) => 'effects' in adapter).map((adapter) => adapter.name);
  expect(
    withEffects.filter((name) => !foldersIn(path.join(root, name)).some((folder) => folder.startsWith('skip-'))),
  ).toEqual([]);
});
