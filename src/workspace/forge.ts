import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { ToolError } from '../core/errors.js';

const run = promisify(execFile);

export interface PullRequest {
  /** A branch that is pushed. */
  readonly head: string;
  /** Null: the repository's default branch. */
  readonly base: string | null;
  readonly title: string;
  readonly body: string;
}

type Forge = 'github' | 'gitlab' | 'bitbucket';

/** The repository's web page. It is built from host and path alone, because a remote's URL may hold a token. */
function webPage(remoteUrl: string): { readonly forge: Forge; readonly url: string } | null {
  const absolute = remoteUrl.includes('://') ? remoteUrl : remoteUrl.replace(/^((?:[^/]*@)?[^/:@]+):/, 'ssh://$1/');
  if (!URL.canParse(absolute)) return null;
  const { protocol, host, hostname, pathname } = new URL(absolute);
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

/** Opens the pull request with `gh` or `glab` and returns its address; null if no tool for this host is installed. */
export async function openPullRequest(cwd: string, remoteUrl: string, request: PullRequest): Promise<string | null> {
  let failure: ToolError | null = null;
  for (const tool of toolsOf[webPage(remoteUrl)?.forge ?? 'unknown']) {
    try {
      const running = run(tool, argumentsFor(tool, request), { cwd, encoding: 'utf8' });
      running.child.stdin?.end();
      const { stdout } = await running;
      return stdout.match(/https?:\/\/\S+/g)?.at(-1) ?? stdout.trim();
    } catch (error) {
      const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
      if (!isMissing) failure ??= toolError(tool, error, request.head, compareLink(remoteUrl, request));
    }
  }
  if (failure !== null) throw failure;
  return null;
}

function argumentsFor(tool: 'gh' | 'glab', { head, base, title, body }: PullRequest): string[] {
  const target = base === null ? [] : [tool === 'gh' ? '--base' : '--target-branch', base];
  return tool === 'gh'
    ? ['pr', 'create', '--head', head, ...target, '--title', title, '--body', body]
    : ['mr', 'create', '--source-branch', head, ...target, '--title', title, '--description', body, '--yes'];
}

function toolError(tool: string, error: unknown, head: string, link: string | null): ToolError {
  const said = error instanceof Error && 'stderr' in error ? String(error.stderr).trim() : String(error);
  return new ToolError(`'${tool}' could not open the pull request: ${said.split('\n').slice(0, 3).join(' ')}`, {
    code: `${tool}-failed`,
    hint: `The commit is made and '${head}' is pushed. The commit message is the description. Open the pull request ${link === null ? 'by hand.' : `at ${link}`}`,
    cause: error,
  });
}
