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
  readonly version: string;
  /** Secret with the connection string; null: no database is checked. */
  readonly secret: string | null;
}

export const workflowFile = '.github/workflows/outboxify.yml';

/** First line of what `ci` writes: by it, a file is its own. */
export const mark = '# Written by `outboxify ci`; run it again to renew it.';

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
    [...all.matchAll(/^\s*-?\s*uses:\s*['"]?([\w.-]+\/[\w./-]+)(@[\w.]+)['"]?([ \t]*#[^\n]*)?/gm)].map(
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

/** Their version of Node if it runs outboxify, else the nearest that does. */
export function nodeLike(version: string): string {
  const [major = 0, minor = Infinity] = version.split('.').map(Number);
  if (major === 20 && minor < 19) return '20';
  return major >= 20 ? version : '22';
}

/** The flag where the variable is set: a pull request from a fork gets no secrets, nor an unprotected branch a protected variable. */
export function databaseFlag(variable: string): string {
  return ` \${${variable}:+--db "$${variable}"}`;
}

/** The workflow: the check on each pull request, its findings in the code view, and a comment that says how to mend them. */
export function workflowText(
  { runner, actions, nodeVersion, quote }: WorkflowStyle,
  { version, secret }: WorkflowInput,
): string {
  const use = (name: string): string => actions.get(name) ?? pinned[name] ?? name;
  const text = (value: string): string => `${quote}${value}${quote}`;
  const run = (format: string): string =>
    `npx --yes outboxify@${version} check --base "origin/$BASE" --format ${format}${secret === null ? '' : databaseFlag('DATABASE_URL')}`;
  const database = secret === null ? [] : [`      DATABASE_URL: \${{ secrets.${secret} }}`];
  return [
    mark,
    'name: outboxify',
    '',
    'on:',
    '  pull_request:',
    '',
    'permissions:',
    '  contents: read',
    '  pull-requests: write',
    '  security-events: write',
    '',
    'jobs:',
    '  check:',
    `    runs-on: ${runner}`,
    '    env:',
    '      BASE: ${{ github.base_ref }}',
    ...database,
    '    steps:',
    `      - uses: ${use('actions/checkout')}`,
    '        with:',
    '          fetch-depth: 0',
    '          persist-credentials: false',
    `      - uses: ${use('actions/setup-node')}`,
    '        with:',
    `          node-version: ${text(nodeVersion)}`,
    '      - name: Check',
    `        run: ${run('sarif')} > outboxify.sarif`,
    '      - name: Show the findings in the code',
    '        if: ${{ !cancelled() }}',
    `        uses: ${use('github/codeql-action/upload-sarif')}`,
    '        with:',
    '          sarif_file: outboxify.sarif',
    '          category: outboxify',
    '      - name: Say how to mend them',
    // A pull request from a fork has a token that may not comment.
    '        if: ${{ failure() && github.event.pull_request.head.repo.full_name == github.repository }}',
    '        env:',
    '          GH_TOKEN: ${{ github.token }}',
    '          NUMBER: ${{ github.event.pull_request.number }}',
    '        run: |',
    `          { echo '\`\`\`'; ${run('pretty')} || true; echo '\`\`\`'; } > comment.md`,
    '          gh pr comment "$NUMBER" --edit-last --create-if-none --body-file comment.md',
    '',
  ].join('\n');
}
