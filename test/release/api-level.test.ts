import { describe, expect, it } from 'vitest';
import { supports } from '../../src/outbox-code/api-level.js';
import { detectApiLevel } from '../../src/outbox-code/older-layouts/api-level.js';
import { completeConfig, readConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { API_LEVEL, readApiLevel } from '../../src/workspace/generated.js';
import { run, runOk } from '../command-line.js';
import {
  copyProject,
  fourthRelease,
  fourthSymfonyRelease,
  packageRelease,
  secondRelease,
  symfonyRelease,
  thirdSymfonyRelease,
} from './fixture.js';
import { editFile, readText } from '../files.js';

function levelsOf(project: string): { recorded: number | undefined; detected: number } {
  const workspace = openWorkspace(project, { exclude: [] });
  const [service] = completeConfig(readConfig(project), workspace).services;
  return { recorded: readApiLevel(workspace, service), detected: detectApiLevel(workspace, service) };
}

describe('the API level', () => {
  it.each([
    ['scope.ts', secondRelease, 'src/outbox'],
    ['Scope/Scopes.php', symfonyRelease, 'src/Outbox'],
  ])('rises with an update, unless the team keeps its old %s', async (name, release, outbox) => {
    const project = copyProject({ release });
    const file = `${outbox}/${name}`;
    const edited = readText(project, file).replaceAll(';\n', '; ours();\n');
    editFile(project, file, () => edited);
    expect((await run(project, ['update', '--write'])).exitCode).toBe(1);
    editFile(project, file, () => edited);
    await runOk(project, ['update', '--write']);
    expect(levelsOf(project)).toEqual({ recorded: undefined, detected: 2 });

    const unedited = copyProject({ release });
    await runOk(unedited, ['update', '--write']);
    const { recorded, detected } = levelsOf(unedited);
    expect(recorded ?? detected).toBe(API_LEVEL);
  });

  it.each([
    ['Node', fourthRelease],
    ['Symfony', fourthSymfonyRelease],
  ])('of 0.4.0 on %s is 4, also by its files, until an update', async (_, release) => {
    const project = copyProject({ release });
    expect(levelsOf(project)).toEqual({ recorded: 4, detected: 4 });
    await runOk(project, ['update', '--write']);
    expect(levelsOf(project).recorded).toBe(API_LEVEL);
  });

  it('of the package of 0.4.0 rises only with a newer package', async () => {
    const project = copyProject({ release: packageRelease });
    const isQuiet = (): boolean => {
      const workspace = openWorkspace(project, { exclude: [] });
      return supports(workspace, completeConfig(readConfig(project), workspace).services[0], 'defaultScope');
    };
    expect((await run(project, ['update', '--write'])).stdout).toContain('install that tarball');
    expect(isQuiet()).toBe(false);
    editFile(project, 'package.json', (text) => text.replace('0.4.0.tgz', '0.5.0.tgz'));
    expect(isQuiet()).toBe(true);
  });

  it('does not rise when a command adds a file to an older runtime', async () => {
    const project = copyProject({ release: thirdSymfonyRelease });
    expect(await runOk(project, ['migration', 'inbox', '--write'])).toMatchObject({ outcome: 'written' });
    expect(levelsOf(project)).toEqual({ recorded: undefined, detected: 3 });
    await runOk(project, ['update', '--write']);
    expect(levelsOf(project).recorded).toBe(API_LEVEL);
  });
});
