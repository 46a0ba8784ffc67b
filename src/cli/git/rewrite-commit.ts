import { branchPrefix, isMainBranch } from '../../workspace/branches.js';
import { git, hasRevision } from '../../workspace/git.js';
import { CONVENTIONAL_PREFIX, PLAIN_PREFIX } from './commitlint.js';
import { parseCommitMessage, type Description } from './description.js';

/** The commit of a rewrite that is not merged yet. */
export interface RewriteCommit {
  readonly hash: string;
  readonly description: Description;
  /** The branch that has to be merged first, if it still exists. */
  readonly stackedOn: string | null;
  /** The branch that it was made on top of; null if that is not clear. */
  readonly startedFrom: string | null;
}

/** Looks in the history of HEAD. `branch` is the branch of the pull request, if that exists already. */
export async function findRewriteCommit(
  cwd: string,
  { name, stage }: { readonly name: string; readonly stage: string },
  branch: string | null,
): Promise<RewriteCommit | null> {
  const unmerged = [
    'HEAD',
    '--not',
    `--exclude=*/${branchPrefix}*`,
    ...(branch === null ? [] : [`--exclude=*/${branch}`]),
    '--remotes',
  ];
  const flags = [
    '-1',
    '--no-show-signature',
    '--format=%H%n%B',
    '--fixed-strings',
    ...[PLAIN_PREFIX, CONVENTIONAL_PREFIX].map((prefix) => `--grep=${prefix}${stage} ${name} (`),
  ];
  const [hash = '', ...lines] = (await git(cwd, ['log', ...flags, ...unmerged, '--'])).split(/\r?\n/);
  if (hash === '') return null;
  const message = lines.join('\n');
  const below = /^- (?:Stacked|Built)\s+on\s+(\S+),/m.exec(message)?.[1];
  return {
    hash,
    description: parseCommitMessage(message),
    stackedOn: below !== undefined && (await hasRevision(cwd, `refs/heads/${below}`)) ? below : null,
    startedFrom: await findStart(cwd, hash),
  };
}

async function findStart(cwd: string, hash: string): Promise<string | null> {
  const flags = ['--format=%(refname:lstrip=2)', `--contains=${hash}^`, `--no-contains=${hash}`];
  const listed = await git(cwd, ['for-each-ref', ...flags, 'refs/heads/']).catch(() => '');
  const names = listed.split('\n').filter((name) => name !== '' && !name.startsWith(branchPrefix));
  const shared: string[] = [];
  for (const name of names) if (await isMainBranch(cwd, name)) shared.push(name);
  const [only, other] = shared.length > 0 ? shared : names;
  return other === undefined ? (only ?? null) : null;
}
