import { pathToFileURL } from 'node:url';
import { test } from 'vitest';
import { commitAll, copyOfWorkTree, expectScanAndRewrite, git, npm } from '../pack/install.js';
import { temporaryProject } from '../project.js';

test('installed from a git URL, outboxify scans a project and rewrites a handler', async () => {
  const repository = copyOfWorkTree();
  git(repository, 'init', '--quiet');
  commitAll(repository);
  const folder = temporaryProject({ 'package.json': '{"name": "somewhere-else", "private": true}\n' });
  await npm(['install', '--save-dev', '--allow-git=root', `git+${pathToFileURL(repository).href}`], folder);
  await expectScanAndRewrite(folder);
}, 900_000);
