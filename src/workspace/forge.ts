import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { ToolError } from '../core/errors.js';
import type { GitHubTarget } from './github-target.js';
import { parseLooseJson, toObject } from './json.js';

const run = promisify(execFile);

export interface PullRequest {
  /** A branch that is pushed. */
  readonly head: string;
  /** Null: the repository's default branch. */
  readonly base: string | null;
  readonly title: string;
  readonly body: string;
  /** Null: gh chooses the repository. */
  readonly target: GitHubTarget | null;
}

export interface OpenPullRequest {
  readonly url: string;
  /** False if the branch had it already. */
  readonly isNew: boolean;
}

type Forge = 'github' | 'gitlab' | 'bitbucket';

/** Parses a remote's URL, also in the short form of SSH; null for a local path. */
export function parseRemoteUrl(remoteUrl: string): URL | null {
  const absolute = remoteUrl.includes('://') ? remoteUrl : remoteUrl.replace(/^((?:[^/]*@)?[^/:@]+):/, 'ssh://$1/');
  return URL.canParse(absolute) ? new URL(absolute) : null;
}

/** The repository's web page. It is built from host and path alone, because a remote's URL may hold a token. */
function webPage(remoteUrl: string): { readonly forge: Forge; readonly url: string } | null {
  const parsed = parseRemoteUrl(remoteUrl);
  if (parsed === null) return null;
  const { protocol, host, hostname, pathname } = parsed;
  const forge = (['github', 'gitlab', 'bitbucket'] as const).find((name) => hostname.includes(name));
  if (forge === undefined || pathname.includes('@')) return null;
  // An SSH port is not the web server's, and neither is a host alias or the SSH-over-HTTPS host.
  const webHost = /(?:github|gitlab)\.com(?=$|-)|bitbucket\.org(?=$|-)/.exec(hostname)?.[0] ?? hostname;
  const origin = protocol.startsWith('http') ? `${protocol}//${host}` : `https://${webHost}`;
  return { forge, url: `${origin}/${pathname.replace(/^\/+|(?:\.git)?\/*$/g, '')}` };
}

/** The page on which a person opens the pull request; null if the host is not recognised. */
export function compareLink(remoteUrl: string, { head, base }: Pick<PullRequest, 'head' | 'base'>): string | null {
  const page = webPage(remoteUrl);
  if (page === null) return null;
  const query = (source: string, target: string): string =>
    new URLSearchParams({ [source]: head, ...(base === null ? {} : { [target]: base }) }).toString();
  if (page.forge === 'bitbucket') return `${page.url}/pull-requests/new?${query('source', 'dest')}`;
  if (page.forge === 'gitlab')
    return `${page.url}/-/merge_requests/new?${query('merge_request[source_branch]', 'merge_request[target_branch]')}`;
  const range = (base === null ? [head] : [base, head]).map((name) => encodeURIComponent(name).replaceAll('%2F', '/'));
  return `${page.url}/compare/${range.join('...')}?expand=1`;
}

const toolsOf = { github: ['gh'], gitlab: ['glab'], bitbucket: [], unknown: ['gh', 'glab'] } as const;

/** Asks `gh` for the open pull request of the branch, against whichever base; null if there is none or it cannot tell. */
export async function findPullRequest(
  cwd: string,
  remoteUrl: string,
  request: PullRequest,
): Promise<OpenPullRequest | null> {
  if (toolsFor(remoteUrl)[0] !== 'gh') return null;
  const args = ['pr', 'view', qualifiedHead(request), ...repoFlag(request), '--json', 'url,state,headRefName'];
  const { url, state, headRefName } = toObject(parseLooseJson(await runTool(cwd, 'gh', args).catch(() => '')));
  return typeof url === 'string' && state === 'OPEN' && headRefName === request.head ? { url, isNew: false } : null;
}

/** Opens the pull request with `gh` or `glab`; null if no tool for this host is installed. */
export async function openPullRequest(
  cwd: string,
  remoteUrl: string,
  request: PullRequest,
): Promise<OpenPullRequest | null> {
  let failure: ToolError | null = null;
  for (const tool of toolsFor(remoteUrl)) {
    try {
      const stdout = await runTool(cwd, tool, argumentsFor(tool, request));
      return { url: lastLink(stdout) ?? stdout.trim(), isNew: true };
    } catch (error) {
      const existing = existingIn(stderrOf(error), remoteUrl);
      if (existing !== null) return { url: existing, isNew: false };
      const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
      if (!isMissing) failure ??= toolError(tool, error, request, compareLink(remoteUrl, request));
    }
  }
  if (failure !== null) throw failure;
  return null;
}

/** Comments on a pull request. Its description stays as it is, since people may have edited it. */
export async function addComment(cwd: string, { url }: OpenPullRequest, body: string): Promise<void> {
  const [, repository, number] = /^(.*)\/-\/merge_requests\/(\d+)$/.exec(url) ?? [];
  const [tool, args] =
    repository === undefined || number === undefined
      ? ['gh', ['pr', 'comment', url, '--body', body]]
      : ['glab', ['mr', 'note', number, '--repo', repository, '--message', body]];
  try {
    await runTool(cwd, tool, args);
  } catch (cause) {
    throw new ToolError(`'${tool}' could not comment on ${url}: ${stderrOf(cause).split('\n').slice(0, 3).join(' ')}`, {
      code: `${tool}-failed`,
      hint: 'The commit is pushed, and its message has the same text. Run the command again to add the comment.',
      cause,
    });
  }
}

function toolsFor(remoteUrl: string): readonly ('gh' | 'glab')[] {
  return toolsOf[webPage(remoteUrl)?.forge ?? 'unknown'];
}

async function runTool(cwd: string, tool: string, args: readonly string[]): Promise<string> {
  const running = run(tool, [...args], { cwd, encoding: 'utf8' });
  running.child.stdin?.end();
  return (await running).stdout;
}

function lastLink(text: string): string | null {
  return text.match(/https?:\/\/\S+/g)?.at(-1) ?? null;
}

/** Returns the pull request that an error says the branch has already. gh gives its address, and GitLab its number. */
function existingIn(said: string, remoteUrl: string): string | null {
  const number = /merge request already exists[^!]*!(\d+)/i.exec(said)?.[1];
  const page = webPage(remoteUrl);
  if (number !== undefined && page !== null) return `${page.url}/-/merge_requests/${number}`;
  return /pull request.*already exists:\s*(https?:\/\/\S+)/i.exec(said)?.[1] ?? null;
}

function qualifiedHead({ head, target }: PullRequest): string {
  return target?.forkOwner == null ? head : `${target.forkOwner}:${head}`;
}

function repoFlag({ target }: PullRequest): string[] {
  return target === null ? [] : ['--repo', target.repository];
}

function argumentsFor(tool: 'gh' | 'glab', request: PullRequest): string[] {
  const { head, base, title, body } = request;
  const into = base === null ? [] : [tool === 'gh' ? '--base' : '--target-branch', base];
  return tool === 'gh'
    ? [
        'pr',
        'create',
        '--head',
        qualifiedHead(request),
        ...into,
        ...repoFlag(request),
        '--title',
        title,
        '--body',
        body,
      ]
    : ['mr', 'create', '--source-branch', head, ...into, '--title', title, '--description', body, '--yes'];
}

function stderrOf(error: unknown): string {
  return error instanceof Error && 'stderr' in error ? String(error.stderr).trim() : String(error);
}

function toolError(tool: string, error: unknown, { head, base }: PullRequest, link: string | null): ToolError {
  const said = stderrOf(error);
  const cause = /\bauth|\b401\b|credentials|\btoken\b/i.test(said)
    ? `'${tool}' may not be logged in to this host: run '${tool} auth login'. `
    : '';
  const against = base === null ? '' : ` against '${base}'`;
  return new ToolError(`'${tool}' could not open the pull request: ${said.split('\n').slice(0, 3).join(' ')}`, {
    code: `${tool}-failed`,
    hint: `${cause}The commit is made and '${head}' is pushed. The commit message is the description. Open the pull request${against} ${link === null ? 'by hand.' : `at ${link}`}`,
    cause: error,
  });
}
