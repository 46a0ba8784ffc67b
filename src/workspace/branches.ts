import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { currentBranch, fileAt, git, hasRevision, head, pushRemote, remoteUrls, succeeds } from './git.js';
import type { Change } from './sink.js';

export const branchPrefix = 'outboxify/';

/** An unmerged branch that outboxify made. */
export interface OpenBranch {
  readonly name: string;
  /** The local ref, or the remote's if there is no local one. */
  readonly ref: string;
  /** Of its last commit. */
  readonly subject: string;
}

/** A valid branch name from any words. */
export function branchNameFor(words: string): string {
  const slug = words
    .replace(/(\p{Ll})(\p{Lu})/gu, '$1-$2')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]+/gu, '-');
  return `${branchPrefix}${slug.replace(/^-|-$/g, '')}`;
}

/** Whether the branch exists here or, as of the last fetch, on the remote. */
export async function hasBranch(cwd: string, name: string): Promise<boolean> {
  return (await hasRevision(cwd, `refs/heads/${name}`)) || isPushed(cwd, name);
}

/** Whether the remote has the branch, as of the last fetch or push. */
export async function isPushed(cwd: string, name: string): Promise<boolean> {
  const remote = await pushRemote(cwd);
  if (remote === null) return false;
  if (await hasRevision(cwd, `refs/remotes/${remote}/${name}`)) return true;
  // A single-branch clone keeps no ref for another branch that it pushes, only this setting.
  const setting = (key: string): Promise<string> =>
    git(cwd, ['config', '--get', `branch.${name}.${key}`]).catch(() => '');
  const follows = (await setting('remote')) === remote && (await setting('merge')) === `refs/heads/${name}`;
  return follows && (await git(cwd, ['for-each-ref', '--format=%(upstream)', `refs/heads/${name}`])) === '';
}

/** Asks the remote for the commit of a branch; null if it has none. If it does not answer, the last fetch counts. */
export async function remoteTip(cwd: string, name: string): Promise<string | null> {
  const remote = await pushRemote(cwd);
  if (remote === null) return null;
  const ref = `refs/heads/${name}`;
  try {
    const urls = await remoteUrls(cwd, remote);
    const listed = await git(cwd, ['ls-remote', '--heads', '--', urls.push === urls.fetch ? remote : urls.push, ref]);
    const line = listed.split(/\r?\n/).find((each) => each.endsWith(`\t${ref}`));
    return line?.split('\t')[0] ?? null;
  } catch {
    return git(cwd, ['rev-parse', '--verify', '--quiet', `refs/remotes/${remote}/${name}`]).catch(() => null);
  }
}

/** The usual names of branches that a team shares or deploys. */
const sharedName =
  /^(?:main|master|trunk|dev|devel|develop|development|next|stable|integration|test|testing|qa|uat|stage|staging|preprod|prod|production|live|releases?(?:[/-].*)?|v?\d+(?:\.(?:\d+|x))+)$/i;

/** Whether others' work is merged into this branch, so that it cannot be the head of a pull request. */
export async function isMainBranch(cwd: string, name: string): Promise<boolean> {
  if (sharedName.test(name)) return true;
  const remote = `refs/remotes/${(await pushRemote(cwd)) ?? 'origin'}`;
  return (await git(cwd, ['symbolic-ref', '--quiet', `${remote}/HEAD`]).catch(() => '')) === `${remote}/${name}`;
}

/** Whether a branch is clearly the user's own: the remote lacks it, or has only commits of the user's on it. */
export async function isOwnBranch(cwd: string, name: string): Promise<boolean> {
  if (await isMainBranch(cwd, name)) return false;
  const tip = await remoteTip(cwd, name);
  if (tip === null) return true;
  const refs = await git(cwd, ['for-each-ref', '--format=%(refname)', 'refs/remotes/']);
  const mainRefs = refs.split('\n').filter((ref) => {
    const branch = ref.split('/').slice(3).join('/');
    return branch === 'HEAD' || sharedName.test(branch);
  });
  if (mainRefs.length === 0 || !(await hasRevision(cwd, tip))) return false;
  const authors = await git(cwd, ['log', '--no-show-signature', '--format=<%ae>', tip, '--not', ...mainRefs, '--']);
  const user = (await git(cwd, ['var', 'GIT_AUTHOR_IDENT']).catch(() => '')).toLowerCase();
  return authors !== '' && authors.split('\n').every((author) => user.includes(author.toLowerCase()));
}

/** Returns a function that checks out again what is checked out now. */
export async function rememberCheckout(cwd: string): Promise<() => Promise<void>> {
  const branch = await currentBranch(cwd);
  const target = branch === null ? ['--detach', (await head(cwd)) ?? 'HEAD'] : [branch];
  return async () => void (await git(cwd, ['switch', '--quiet', ...target]));
}

/** The branches of outboxify that HEAD does not contain, newest first. One that the user named is known by its last commit. */
export async function openBranches(cwd: string): Promise<readonly OpenBranch[]> {
  if ((await head(cwd)) === null) return [];
  const remote = await pushRemote(cwd);
  const folders = ['refs/heads/', ...(remote === null ? [] : [`refs/remotes/${remote}/`])];
  const flags = ['--no-merged=HEAD', '--sort=-committerdate', '--format=%(refname) %(subject)'];
  const found = new Map<string, OpenBranch>();
  for (const folder of folders)
    for (const line of (await git(cwd, ['for-each-ref', ...flags, folder])).split('\n')) {
      const [, ref = '', subject = ''] = /^(\S+) (.*)$/.exec(line) ?? [];
      const name = ref.slice(folder.length);
      const isOurs = name.startsWith(branchPrefix) || /^(?:(?:out|in)box|fix\((?:out|in)box\)): /.test(subject);
      if (isOurs && name !== 'HEAD' && !found.has(name) && !(await isMainBranch(cwd, name)))
        found.set(name, { name, ref, subject });
    }
  return [...found.values()];
}

export function contains(cwd: string, ref: string, ancestor: string): Promise<boolean> {
  return succeeds(cwd, ['merge-base', '--is-ancestor', ancestor, ref]);
}

/** The files in which these changes, committed on HEAD, would conflict with a branch. */
export async function conflictsWith(cwd: string, ref: string, changes: readonly Change[]): Promise<readonly string[]> {
  const base = await git(cwd, ['merge-base', 'HEAD', ref]).catch(() => null);
  if (base === null) return [];
  const touched = (await git(cwd, ['diff', '--name-only', '--no-renames', '--relative', '-z', base, ref])).split('\0');
  const files: string[] = [];
  for (const { file, before, after } of changes.filter((change) => touched.includes(change.file))) {
    const [original, theirs] = await Promise.all([fileAt(cwd, base, file), fileAt(cwd, ref, file)]);
    if ((await merge(cwd, [after, original, theirs])) !== null) continue;
    // A branch that already conflicts with HEAD is stale, and one that adds nothing to it was squashed or rebased in.
    const today = await merge(cwd, [before, original, theirs]);
    if (today !== null && today !== toLf(before).replace(/\n$/, '')) files.push(file);
  }
  return files;
}

function toLf(text: string | null): string {
  return (text ?? '').replaceAll('\r\n', '\n');
}

/** Merges ours, base and theirs; null on a conflict. Unlike `merge-tree --write-tree`, `merge-file` needs no commit and no recent git. */
async function merge(cwd: string, texts: readonly (string | null)[]): Promise<string | null> {
  const folder = mkdtempSync(path.join(os.tmpdir(), 'outboxify-merge-'));
  try {
    const files = texts.map((text, index) => {
      const file = path.join(folder, String(index));
      writeFileSync(file, toLf(text));
      return file;
    });
    return await git(cwd, ['merge-file', '--stdout', ...files]).catch(() => null);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
