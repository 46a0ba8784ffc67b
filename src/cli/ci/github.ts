import { buildLines, type Checkout } from './checkout.js';
import { dependencyGuard, toolCommand } from './install.js';
import { renderHead, toJobName } from './place.js';

/** How the workflows of a repository are written. */
export interface WorkflowStyle {
  /** `runs-on` of theirs. */
  readonly runner: string;
  /** Actions as they name them, with version or commit, by the name of the action. */
  readonly actions: ReadonlyMap<string, string>;
  readonly nodeVersion: string;
  readonly quote: string;
}

export interface WorkflowInput {
  /** The project's folder in its repository. Empty at the top. */
  readonly folder: string;
  /** Null: outboxify is among the project's dependencies. */
  readonly checkout: Checkout | null;
  /** Shell command that installs the project's dependencies. Null: the check needs none. */
  readonly install: string | null;
  /** Secret with the connection string; null: no database is checked. */
  readonly secret: string | null;
  /** The test command for `prove`, and the command that installs what it needs. Null: there is no such job. */
  readonly prove: { readonly command: string; readonly install: string | null } | null;
}

/** Where a project names no version of an action: the commit of a release, as a tag can be moved. */
const pinned: Readonly<Record<string, string>> = {
  'actions/checkout': 'actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2',
  'actions/setup-node': 'actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0',
  'github/codeql-action/upload-sarif':
    'github/codeql-action/upload-sarif@5d4e8d1aca955e8d8589aabd499c5cae939e33c7 # v4.31.9',
};

/** Reads off the style of the workflows that are there. */
export function workflowStyle(texts: readonly string[]): WorkflowStyle {
  const all = texts.join('\n');
  const actions = new Map(
    [...all.matchAll(/^\s*-?\s*uses:\s*['"]?([\w.-]+\/[\w./-]+)(@[\w./+-]+)['"]?([ \t]*#[^\n]*)?/gm)].map(
      ([, name = '', version = '', note = '']) => [name, `${name}${version}${note.replace(/[ \t]+$/, '')}`],
    ),
  );
  const count = (pattern: RegExp): number => [...all.matchAll(pattern)].length;
  const [, node = ''] = /^\s*node-version:\s*['"]?(\d+(?:\.\d+)*)(?:\.x)?['"]?\s*$/m.exec(all) ?? [];
  return {
    runner: /^\s*runs-on:\s*['"]?([\w.-]+)['"]?\s*$/m.exec(all)?.[1] ?? 'ubuntu-latest',
    actions,
    nodeVersion: nodeLike(node),
    quote: count(/: "/g) > count(/: '/g) ? '"' : "'",
  };
}

/** Their version of Node if outboxify supports it, else the oldest that it supports. */
export function nodeLike(version: string): string {
  return Number.parseInt(version, 10) >= 26 ? version : '26';
}

/** The flag where the variable is set: a pull request from a fork gets no secrets, nor an unprotected branch a protected variable. */
export function databaseFlag(variable: string): string {
  return ` \${${variable}:+--db "$${variable}"}`;
}

/** Returns the workflow: the check on each pull request, its findings in the code view, and a comment with the fixes. */
export function workflowText(
  { runner, actions, nodeVersion, quote }: WorkflowStyle,
  { folder, checkout, install, secret, prove }: WorkflowInput,
): string {
  const use = (action: string): string => actions.get(action) ?? pinned[action] ?? action;
  // Version 5 fails if package.json names a package manager that is not installed yet; version 4 lacks the input.
  const cachesByDefault = /(?:@|\/|# *)v5\b/.test(use('actions/setup-node'));
  const toolFolder = '$RUNNER_TEMP/outboxify';
  const tool = toolCommand(checkout, toolFolder);
  const name = toJobName(folder);
  const setUp = (command: string | null): readonly string[] => [
    `    runs-on: ${runner}`,
    '    defaults:',
    '      run:',
    '        shell: bash',
    ...(folder === '' ? [] : [`        working-directory: ${toLiteral(folder)}`]),
    '    steps:',
    `      - uses: ${use('actions/checkout')}`,
    '        with:',
    '          fetch-depth: 0',
    '          persist-credentials: false',
    `      - uses: ${use('actions/setup-node')}`,
    '        with:',
    `          node-version: ${quote}${nodeVersion}${quote}`,
    ...(cachesByDefault ? ['          package-manager-cache: false'] : []),
    ...(checkout === null ? [] : ['      - name: Install outboxify', ...runBlock(buildLines(checkout, toolFolder))]),
    ...(command === null
      ? []
      : ['      - name: Install dependencies', ...runBlock([...(checkout === null ? dependencyGuard : []), command])]),
  ];
  return [
    ...renderHead(folder),
    `name: ${name}`,
    '',
    'on:',
    '  pull_request:',
    '',
    'permissions:',
    '  actions: read # for the SARIF upload in a private repository',
    '  contents: read',
    '  pull-requests: write',
    '  security-events: write',
    '',
    'jobs:',
    '  check:',
    ...setUp(install),
    ...checkStep(tool, secret),
    '      - name: Show the findings in the code',
    "        if: ${{ !cancelled() && steps.check.outputs.result != '' }}",
    '        continue-on-error: true # a private repository may not have code scanning',
    `        uses: ${use('github/codeql-action/upload-sarif')}`,
    '        with:',
    '          sarif_file: ${{ runner.temp }}/outboxify.sarif',
    `          category: ${name}`,
    ...commentStep(`<!-- ${name} -->`),
    ...(prove === null ? [] : proveJob(tool, setUp(prove.install), prove.command)),
    '',
  ].join('\n');
}

/** A job of its own, because it runs the project's code: it gets neither the secret nor a token that can write. */
function proveJob(tool: string, setUp: readonly string[], command: string): readonly string[] {
  return [
    '  prove:',
    '    permissions:',
    '      contents: read',
    ...setUp,
    '      - name: Prove',
    '        env:',
    `          TEST_COMMAND: ${toLiteral(command)}`,
    ...runBlock([`${tool} prove -- "$TEST_COMMAND"`]),
  ];
}

/** GitHub would evaluate an expression even in a quoted string. */
function toLiteral(text: string): string {
  return JSON.stringify(text.replaceAll('${{', () => "${{ '$' }}{{"));
}

function runBlock(lines: readonly string[]): readonly string[] {
  return ['        run: |', ...lines.map((line) => `          ${line}`)];
}

/** The only step that gets the database secret. Its output `result` stays empty if the check could not run. */
function checkStep(tool: string, secret: string | null): readonly string[] {
  return [
    '      - name: Check',
    '        id: check',
    '        env:',
    '          BASE: ${{ github.base_ref }}',
    ...(secret === null ? [] : [`          DATABASE_URL: \${{ secrets.${secret} }}`]),
    ...runBlock([
      `check() { ${tool} check --base "origin/$BASE"${secret === null ? '' : databaseFlag('DATABASE_URL')} "$@"; }`,
      'code=0',
      'check --format sarif > "$RUNNER_TEMP/outboxify.sarif" || code=$?',
      'if [ "$code" -eq 0 ]; then',
      '  echo "result=passed" >> "$GITHUB_OUTPUT"',
      'elif [ "$code" -eq 1 ]; then',
      '  echo "result=failed" >> "$GITHUB_OUTPUT"',
      '  check --format pretty | tee "$RUNNER_TEMP/outboxify.txt" || true',
      'fi',
      'exit "$code"',
    ]),
  ];
}

/** The only script that gets the token. It runs no code of the project, and edits only the comment that begins with its mark. */
function commentStep(commentMark: string): readonly string[] {
  return [
    '      - name: Comment with the fixes',
    "        if: ${{ !cancelled() && steps.check.outputs.result != '' && github.event.pull_request.head.repo.full_name == github.repository }}",
    '        continue-on-error: true # the token may not be allowed to comment',
    '        env:',
    '          GH_TOKEN: ${{ github.token }}',
    '          ISSUES: repos/${{ github.repository }}/issues',
    '          NUMBER: ${{ github.event.pull_request.number }}',
    '          RESULT: ${{ steps.check.outputs.result }}',
    ...runBlock([
      'body() {',
      `  echo '${commentMark}'`,
      '  if [ "$RESULT" = passed ]; then echo "The outboxify check passes now."; return; fi',
      // GitHub limits a comment to 65,536 characters.
      `  printf '~~~~\\n%s\\n~~~~\\n' "$(head -c 60000 "$RUNNER_TEMP/outboxify.txt")"`,
      '}',
      `own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith("${commentMark}"))) | .id'`,
      'id=$(gh api "$ISSUES/$NUMBER/comments" --paginate --jq "$own" | tail -n 1)',
      'if [ -n "$id" ]; then',
      '  body | gh api "$ISSUES/comments/$id" --method PATCH --field body=@- --silent',
      'elif [ "$RESULT" = failed ]; then',
      '  body | gh api "$ISSUES/$NUMBER/comments" --method POST --field body=@- --silent',
      'fi',
    ]),
  ];
}
