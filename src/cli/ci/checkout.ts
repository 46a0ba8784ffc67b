import path from 'node:path';
import { shellWord } from '../../core/invocation.js';
import type { Reason } from '../../core/outcome.js';
import { packageRoot } from '../../workspace/package.js';
import { queryGit } from '../../workspace/git.js';

/** Where a CI job can fetch the outboxify that is running now. */
export interface Checkout {
  readonly url: string;
  readonly commit: string;
  /** Why a runner could not fetch it. */
  readonly warnings: readonly Reason[];
}

/** Returns the origin and the commit of the running outboxify, or null if it is not a git clone. It contacts no server. */
export function readCheckout(): Checkout | null {
  const cwd = packageRoot();
  // Without `--git-dir`, git would answer for a repository around the package.
  const git = (...args: readonly string[]): string => queryGit(cwd, ['--git-dir=.git', ...args]);
  const url = toAnonymousUrl(git('config', '--get', 'remote.origin.url'), cwd);
  const commit = git('rev-parse', '--verify', 'HEAD');
  if (url === null || commit === '') return null;
  const warn = (code: string, message: string): Checkout => ({
    url,
    commit,
    warnings: [{ code, message: `${message}, and run 'outboxify ci --write' again.` }],
  });
  if (path.isAbsolute(url) || url.startsWith('file:'))
    return warn(
      'local-dependency',
      `The job fetches outboxify from '${url}', which a CI runner will not find. Push the checkout of outboxify to a server, make that its remote 'origin'`,
    );
  // A shallow clone of a release has its tag and no branch.
  if (git('for-each-ref', '--contains', commit, 'refs/remotes/origin', 'refs/tags') === '')
    return warn(
      'not-pushed',
      `The job fetches commit ${commit.slice(0, 8)} of outboxify, which is not on ${url} yet. Push it or check out a release`,
    );
  return { url, commit, warnings: [] };
}

/** Removes the credentials from a remote. SSH becomes HTTPS, because a runner has no key. */
function toAnonymousUrl(remote: string, root: string): string | null {
  if (remote === '' || remote.includes('::')) return null;
  if (path.isAbsolute(remote) || !remote.includes(':')) return path.resolve(root, remote);
  const text = remote.includes('://') ? remote : `ssh://${remote.replace(/:\/?/, '/')}`;
  if (!URL.canParse(text)) return null;
  const { protocol, host, hostname, pathname } = new URL(text);
  return protocol.includes('ssh') ? `https://${hostname}${pathname}` : `${protocol}//${host}${pathname}`;
}

/** Returns the shell lines that build the commit in a folder, which may contain variables. No install script runs. */
export function buildLines({ url, commit }: Checkout, folder: string): readonly string[] {
  return [
    `git init --quiet "${folder}"`,
    `git -C "${folder}" fetch --quiet --depth 1 ${shellWord(url)} ${commit}`,
    `git -C "${folder}" checkout --quiet FETCH_HEAD`,
    `(cd "${folder}" && npm ci --include=dev --ignore-scripts)`,
    `node "${folder}/scripts/build.mjs"`,
  ];
}
