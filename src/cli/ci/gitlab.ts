import path from 'node:path';
import { parseDocument, stringify } from 'yaml';
import { shellWord } from '../../core/invocation.js';
import { isObject, toObject } from '../../workspace/json.js';
import { databaseFlag, nodeLike, type WorkflowInput } from './github.js';
import { dependencyGuard, toolCommand } from './install.js';
import { buildLines, type Checkout } from './checkout.js';
import { renderHead, toJobName } from './place.js';

const toolFolder = '$outboxify_dir';

const reportFile = 'outboxify-code-quality.json';

/** What the job takes over from the project's `.gitlab-ci.yml`. */
export interface TemplateStyle {
  readonly image: string;
  /** Null: GitLab's default stage. */
  readonly stage: string | null;
  readonly hasMergeRequestPipelines: boolean;
}

/** Returns the file that `.gitlab-ci.yml` includes: the check, with its findings in the code quality report. */
export function templateText(
  { image, stage, hasMergeRequestPipelines }: TemplateStyle,
  { folder, checkout, install, secret, prove }: WorkflowInput,
): string {
  const database = secret === null ? '' : databaseFlag(secret);
  const placement = [
    ...(stage === null ? [] : [`  stage: ${toScalar(stage)}`]),
    `  image: ${image}`,
    // A merge request pipeline with this job alone would decide the merge in place of the project's tests.
    // Without `rules`, the job joins the pipelines that the project has anyway.
    ...(hasMergeRequestPipelines
      ? [
          '  rules:',
          "    - if: $CI_PIPELINE_SOURCE == 'merge_request_event'",
          // GitLab shows a merge request's findings by comparing its report with that of the default branch.
          '    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH',
        ]
      : ['  except:', '    - tags']),
  ];
  const name = toJobName(folder);
  const start = ['  before_script:', ...(folder === '' ? [] : [`    - ${toScalar(`cd ${shellWord(`./${folder}`)}`)}`])];
  return [
    ...renderHead(folder),
    `${name}:`,
    ...placement,
    '  variables:',
    '    GIT_DEPTH: 0',
    ...start,
    ...installScripts(checkout, install, secret),
    '  script:',
    '    - git fetch --quiet origin "refs/heads/${CI_MERGE_REQUEST_TARGET_BRANCH_NAME:-$CI_DEFAULT_BRANCH}"',
    // GitLab checks out the branch unmerged: against a newer baseline, the target's progress would look like a step back.
    '    - base=$(git merge-base FETCH_HEAD HEAD)',
    '    - |',
    `      check() { ${toolCommand(checkout, toolFolder)} check --base "$base"${database} "$@"; }`,
    '      code=0',
    `      check --format gitlab > ${reportFile} || code=$?`,
    '      if [ "$code" -eq 1 ]; then check --format pretty || true; fi',
    '      (exit "$code")',
    '  artifacts:',
    '    when: always',
    '    reports:',
    `      codequality: ${toScalar(path.posix.join(folder, reportFile))}`,
    ...(prove === null ? [] : ['', `${name}-prove:`, ...placement, ...start, ...proveScripts(checkout, prove, secret)]),
    '',
  ].join('\n');
}

function toScalar(text: string): string {
  return stringify(text, { version: '1.1', lineWidth: 0 }).trimEnd();
}

function installScripts(checkout: Checkout | null, install: string | null, secret: string | null): readonly string[] {
  // A variable of the project reaches every line of the job by its name.
  const hidden = (line: string): string => (secret === null ? line : `(unset ${secret}; ${line})`);
  const lines =
    checkout === null
      ? dependencyGuard
      : ['outboxify_dir=$(mktemp -d)', ...buildLines(checkout, toolFolder).map(hidden)];
  return [
    '    - |',
    ...lines.map((line) => `      ${line}`),
    ...(install === null ? [] : [`    - ${hidden(install)}`]),
  ];
}

function proveScripts(
  checkout: Checkout | null,
  { command, install }: NonNullable<WorkflowInput['prove']>,
  secret: string | null,
): readonly string[] {
  return [
    // The tests must not write to the database that `check` inspects.
    ...(secret === null ? [] : [`    - unset ${secret}`]),
    ...installScripts(checkout, install, null),
    '  script:',
    '    - |',
    `      ${toolCommand(checkout, toolFolder)} prove -- ${shellWord(command)}`,
  ];
}

/** Reads the image, the stage and the kind of pipelines from a `.gitlab-ci.yml`. */
export function templateStyle(text: string): TemplateStyle {
  const pipeline = parsePipeline(text);
  const stages = toList(pipeline['stages']).filter(
    (name): name is string => typeof name === 'string' && name !== '.pre' && name !== '.post',
  );
  return {
    image: imageLike(/^\s*image:\s*['"]?((?:[\w.-]+\/)*node:[\w.-]+)['"]?\s*$/m.exec(text)?.[1] ?? 'node:26'),
    stage: ['test', 'check', 'lint', 'quality', 'verify'].find((name) => stages.includes(name)) ?? stages[0] ?? null,
    hasMergeRequestPipelines: Object.values(pipeline).filter(isObject).some(runsForEveryMergeRequest),
  };
}

/** Parses as much as possible: GitLab accepts tags and repeated keys that YAML does not. */
function parsePipeline(text: string): Readonly<Record<string, unknown>> {
  try {
    return toObject(parseDocument(text, { uniqueKeys: false }).toJS({ maxAliasCount: -1 }));
  } catch {
    // An alias without an anchor: GitLab rejects that file too, and says where.
    return {};
  }
}

function toList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value.flat(10) : [];
}

/** Whether a job, or `workflow`, asks for merge request pipelines without a further condition. */
function runsForEveryMergeRequest({ rules, only }: Readonly<Record<string, unknown>>): boolean {
  const isMergeRequest = /^(?:\$CI_PIPELINE_SOURCE *== *['"]merge_request_event['"]|\$CI_MERGE_REQUEST_I?ID)$/;
  const rule = toList(rules)
    .filter(isObject)
    .find((one) =>
      String(one['if'])
        .split('||')
        .some((condition) => isMergeRequest.test(condition.trim())),
    );
  if (rule !== undefined) return rule['when'] !== 'never' && !('changes' in rule) && !('exists' in rule);
  return toList(isObject(only) && Object.keys(only).length === 1 ? only['refs'] : only).includes('merge_requests');
}

/** Their image, in a version that runs outboxify and in the variant that has git. */
function imageLike(image: string): string {
  const [, name = '', tag = ''] = /^(.*:)(.*)$/.exec(image) ?? [];
  const whole = tag.replace(/-?(?:alpine|slim)[\d.]*$/, '').replace(/-$/, '') || 'lts';
  return name + whole.replace(/^\d+(?:\.\d+)*/, nodeLike);
}
