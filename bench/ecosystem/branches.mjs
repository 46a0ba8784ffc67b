// Keeps the copy of a service in git, measures the branches of its handlers, and merges them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { FatalFault } from './copy.mjs';

/**
 * @typedef {object} Commit
 * @property {boolean} isIndependent Whether only the shared edits and handlers of its own file are below it.
 * @property {number} words Of its message.
 * @property {number} lines Added and removed in the service's own files.
 * @property {boolean} isNestMethod
 * @property {boolean} isExplicit Whether it adds an `outboxEvent`, or in PHP a `store`.
 */

function git({ root, env }, ...args) {
  return execFileSync('git', args, { cwd: root, env, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity });
}

/** @param {import('./copy.mjs').Copy} copy */
export function createRepository(copy) {
  git(copy, 'init', '--initial-branch=main', '--template=');
  const settings = { 'user.name': 'Owner', 'user.email': 'owner@example.org', 'core.compression': '0', 'gc.auto': '0' };
  for (const setting of Object.entries(settings)) git(copy, 'config', ...setting);
  // The undo is judged byte for byte, so git must convert nothing.
  mkdirSync(path.join(copy.root, '.git/info'));
  writeFileSync(path.join(copy.root, '.git/info/attributes'), '* -text -ident -filter\n');
  git(copy, 'add', '--all', '--force');
  git(copy, 'commit', '--quiet', '--message=set-up');
}

/** Merges the branches of these rows, the last first. Returns the rows as `made`, each with its `commit`. */
export function mergeBranches(copy, rows) {
  const made = rows.filter(({ branch }) => branch !== undefined);
  const subjects = new Map(made.map(({ branch }) => [branch, readSubject(copy, branch)]));
  const listBelow = ({ branch }) =>
    git(copy, 'branch', '--format=%(refname:short)', '--merged', branch)
      .split('\n')
      .filter((lower) => subjects.has(lower));
  const measured = rows.map((row) => {
    const { branch } = row;
    if (branch === undefined) return row;
    const { file, name } = subjects.get(branch);
    const commit = {
      isIndependent: listBelow(row).every((lower) => subjects.get(lower).file === file),
      words: git(copy, 'log', '-1', '--format=%B', branch).match(/\S*\w\S*/g).length,
      lines: countOwnLines(copy, branch),
      isNestMethod: /^[A-Z]\w*\./.test(name) && git(copy, 'show', `${branch}:${file}`).includes('@nestjs/'),
      isExplicit: /^\+.*(?:\boutboxEvent(?:<.*>)?\(|\balsoSends: true)/m.test(
        git(copy, 'diff', '--diff-filter=M', `${branch}~`, branch),
      ),
    };
    return { ...row, status: 'made', commit };
  });
  for (const { branch } of made.toReversed()) {
    try {
      git(copy, 'merge', '--quiet', '--no-edit', branch);
    } catch (error) {
      throw new FatalFault('merge', `'${branch}' does not merge: ${`${error.stdout}${error.stderr}`.slice(0, 300)}`);
    }
  }
  return measured;
}

/** Returns the undo record of a branch's last commit. */
function readSubject(copy, branch) {
  const [record] = git(copy, 'diff', '--name-only', '-z', `${branch}~`, branch, '--', '.outboxify/undo').split('\0');
  return record === '' ? { file: branch, name: '' } : JSON.parse(git(copy, 'show', `${branch}:${record}`));
}

function countOwnLines(copy, branch) {
  const { services } = JSON.parse(git(copy, 'show', `${branch}:outboxify.json`));
  const generated = ['.outboxify', ...services.flatMap(({ outbox }) => outbox ?? [])].map((folder) => `:!${folder}`);
  const summary = git(copy, 'diff', '--shortstat', '--diff-filter=M', `${branch}~`, branch, '--', '.', ...generated);
  return (summary.match(/\d+(?= insertion| deletion)/g) ?? []).reduce((sum, each) => sum + Number(each), 0);
}
