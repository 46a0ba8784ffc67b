// Runs the scripts of a GitHub or GitLab job in a shell, as far as the generated jobs use the two formats.
import { spawnSync } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parse } from 'yaml';
import { run, userEnvironment } from '../../pack/install.js';
import { temporaryProject } from '../../project.js';

export interface Step {
  readonly id?: string;
  readonly name?: string;
  readonly if?: string;
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  readonly 'working-directory'?: string;
  readonly 'continue-on-error'?: boolean;
}

export interface JobResult {
  /** Exit code of the first step that failed the job. */
  readonly code: number;
  readonly log: string;
  /** Path of the report that the job hands to the provider. */
  readonly uploaded: string | undefined;
  readonly outputs: Readonly<Record<string, string>>;
}

interface Runner {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

type Context = Readonly<Record<string, string>>;

/** Returns actionlint from PATH or conda-forge, or its bare name if neither has it. */
export async function findActionlint(): Promise<string> {
  if (spawnSync('actionlint', ['--version']).status === 0) return 'actionlint';
  const { fromCondaForge } = (await import(pathToFileURL('scripts/services/conda-forge.mjs').href)) as {
    fromCondaForge: (name: string, ...packages: string[]) => Promise<string | null>;
  };
  const folder = await fromCondaForge('actionlint', 'actionlint=1', 'shellcheck');
  return folder === null ? 'actionlint' : path.join(folder, 'bin/actionlint');
}

function valueOf(name: string, context: Context): string {
  const value = /^'(.*)'$/.exec(name)?.[1] ?? context[name] ?? (name.startsWith('steps.') ? '' : undefined);
  if (value === undefined) throw new Error(`The test runner does not know the expression '${name}'.`);
  return value;
}

function expand(text: string, context: Context): string {
  return text.replace(/\$\{\{ (.*?) \}\}/g, (_, name: string) => valueOf(name, context));
}

function shouldRun(condition: string | undefined, context: Context, hasFailed: boolean): boolean {
  const terms = condition?.replace(/^\$\{\{ | \}\}$/g, '').split(' && ') ?? [];
  if (hasFailed && !terms.includes('!cancelled()')) return false;
  return terms
    .filter((term) => term !== '!cancelled()')
    .every((term) => {
      const [left = '', operator, right = "''"] = term.split(' ');
      return (valueOf(left, context) === valueOf(right, context)) === (operator === '==');
    });
}

/**
 * Runs GitHub steps. The SARIF upload fails, as in a private repository without code scanning. setup-node puts the folder
 * in `SET_UP_NODE` on the path. Other actions do nothing.
 */
export async function runSteps(
  steps: readonly Step[],
  { cwd, env, context }: Runner & { readonly context: Context },
): Promise<JobResult> {
  const temp = temporaryProject({});
  const outputs: Record<string, string> = {};
  let [code, log] = [0, ''];
  let uploaded: string | undefined;
  const addedPaths = path.join(temporaryProject({ paths: '' }), 'paths');
  // As on a runner, the line that was added last comes first.
  const currentPath = (): string =>
    [
      ...readFileSync(addedPaths, 'utf8').split('\n').filter(Boolean).reverse(),
      env['PATH'] ?? userEnvironment['PATH'],
    ].join(path.delimiter);
  for (const step of steps) {
    const known = { ...context, ...outputs, 'runner.temp': temp };
    if (!shouldRun(step.if, known, code !== 0)) continue;
    let stepCode = 0;
    if (step.run !== undefined) {
      const output = path.join(temporaryProject({ output: '' }), 'output');
      const own = Object.entries(step.env ?? {}).map(([name, value]) => [name, expand(value, known)] as const);
      const result = await run('bash', ['--noprofile', '--norc', '-eo', 'pipefail', '-c', step.run], {
        cwd: path.resolve(cwd, expand(step['working-directory'] ?? '.', known)),
        env: {
          ...userEnvironment,
          ...env,
          CI: 'true',
          RUNNER_TEMP: temp,
          GITHUB_OUTPUT: output,
          GITHUB_PATH: addedPaths,
          PATH: currentPath(),
          ...Object.fromEntries(own),
        },
      });
      stepCode = result.code;
      log += result.stdout + result.stderr;
      for (const [, name, value = ''] of readFileSync(output, 'utf8').matchAll(/^(\w+)=(.*)$/gm))
        outputs[`steps.${step.id}.outputs.${name}`] = value;
    } else if (step.uses?.includes('setup-node') === true && env['SET_UP_NODE'] !== undefined) {
      appendFileSync(addedPaths, `${env['SET_UP_NODE']}\n`);
    } else if (step.uses?.includes('upload-sarif') === true) {
      uploaded = path.resolve(cwd, expand(step.with?.['sarif_file'] ?? '', known));
      stepCode = 1;
    }
    if (code === 0 && step['continue-on-error'] !== true) code = stepCode;
  }
  return { code, log, uploaded, outputs };
}

/** Runs a GitLab job: all its lines in one shell, which stops at the first that fails. */
export async function runGitlabJob(
  text: string,
  { cwd, env, install }: Runner & { readonly install: boolean },
): Promise<JobResult> {
  const { outboxify: job } = parse(text) as {
    outboxify: { before_script?: string[]; script: string[]; artifacts: { reports: { codequality: string } } };
  };
  const script = [...(install ? (job.before_script ?? []) : []), ...job.script].join('\n');
  const { code, stdout, stderr } = await run('sh', ['-ec', script], {
    cwd,
    env: { ...userEnvironment, CI: 'true', ...env },
  });
  return { code, log: stdout + stderr, uploaded: path.join(cwd, job.artifacts.reports.codequality), outputs: {} };
}
