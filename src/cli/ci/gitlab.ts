import { databaseFlag, mark, nodeLike, type WorkflowInput } from './github.js';

export const templateFile = '.gitlab/outboxify.gitlab-ci.yml';

/** What `.gitlab-ci.yml` includes: the check on each merge request, with its findings in the code quality report. */
export function templateText(
  { image, stage }: { readonly image: string; readonly stage: string | null },
  { version, secret }: WorkflowInput,
): string {
  // A variable of the project that is protected or masked reaches the job by its name.
  const database = secret === null ? '' : databaseFlag(secret);
  const check = `npx --yes outboxify@${version} check --base "origin/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"${database}`;
  return [
    mark,
    'outboxify:',
    ...(stage === null ? [] : [`  stage: ${stage}`]),
    `  image: ${image}`,
    '  rules:',
    "    - if: $CI_PIPELINE_SOURCE == 'merge_request_event'",
    '  variables:',
    '    GIT_DEPTH: 0',
    '  script:',
    '    - git fetch --quiet origin "$CI_MERGE_REQUEST_TARGET_BRANCH_NAME:refs/remotes/origin/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"',
    `    - ${check} --format gitlab > outboxify.json || (${check} --format pretty; exit 1)`,
    '  artifacts:',
    '    when: always',
    '    reports:',
    '      codequality: outboxify.json',
    '',
  ].join('\n');
}

/** Image and stage that the jobs of a `.gitlab-ci.yml` have. */
export function templateStyle(text: string): { readonly image: string; readonly stage: string | null } {
  const stages = /^stages:\s*\n((?:\s*-\s*[\w-]+\s*\n)+)|^stages:\s*\[([^\]]+)\]/m.exec(text);
  const names = (stages?.[1] ?? stages?.[2] ?? '')
    .split(/[\n,]/)
    .map((name) => name.replace(/[-\s'"]/g, (part) => (part === '-' ? '' : ' ')).trim())
    .filter((name) => name !== '');
  const wanted =
    ['test', 'check', 'lint', 'quality', 'verify'].find((name) => names.includes(name)) ?? names[0] ?? null;
  return {
    image: imageLike(/^\s*image:\s*['"]?((?:[\w.-]+\/)*node:[\w.-]+)['"]?\s*$/m.exec(text)?.[1] ?? 'node:22'),
    stage: wanted,
  };
}

/** Their image, in a version that runs outboxify and in the variant that has git. */
function imageLike(image: string): string {
  const [, name = '', tag = ''] = /^(.*:)(.*)$/.exec(image) ?? [];
  const whole = tag.replace(/-?(?:alpine|slim)[\d.]*$/, '').replace(/-$/, '') || 'lts';
  return name + whole.replace(/^\d+(?:\.\d+)*/, nodeLike);
}
