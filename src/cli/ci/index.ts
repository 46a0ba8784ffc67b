import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { baselineFile } from '../../workspace/baseline.js';
import { listFolder } from '../../workspace/folder.js';
import type { Workspace } from '../../workspace/workspace.js';
import { openContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { ciSummary } from '../git/summaries.js';
import type { CiOptions } from '../options.js';
import { mark, workflowFile, workflowStyle, workflowText } from './github.js';
import { templateFile, templateStyle, templateText } from './gitlab.js';
import { readInstallation } from './install.js';

/** `outboxify ci`: the file that runs the check for every pull or merge request. It changes no file but its own. */
export async function runCi(options: CiOptions): Promise<ExitCode> {
  const { cwd, workspace, out } = await openContext(options);
  const provider = options.provider ?? detect(workspace, cwd);
  const { checkout, command, withScripts, warnings } = readInstallation(cwd);
  const prove = options.prove === undefined ? null : { command: checkedCommand(options.prove), install: withScripts };
  // Of the project's dependencies, `check` needs only the drivers of MongoDB and SQLite.
  const install = checkout === null || options.secret !== undefined ? command : null;
  const input = { checkout, install, prove, secret: checkedSecret(options.secret) };
  const [file, after] =
    provider === 'github'
      ? [workflowFile, workflowText(workflowStyle(workflowsIn(workspace, cwd)), input)]
      : [templateFile, templateText(templateStyle(workspace.read('.gitlab-ci.yml') ?? ''), input)];
  const before = workspace.read(file);
  const isForeign = before !== null && !before.startsWith(mark);
  const access =
    checkout === null
      ? []
      : [
          `The job builds outboxify ${checkout.commit.slice(0, 8)} from ${checkout.url}. If that repository is private, give git on the runner access to it.`,
        ];
  const outcome: ChangeOutcome = isForeign
    ? {
        outcome: 'refused',
        reasons: [
          {
            code: 'file-exists',
            message: `'${file}' exists, and its first line does not say that 'outboxify ci' has written it. Move it away, or add the steps by hand: they are printed without '--write' in an empty folder.`,
          },
        ],
        files: [],
        patch: '',
      }
    : await saveChanges(
        { cwd, out, workspace },
        options,
        before === after ? [] : [{ file, before, after }],
        ciSummary(file, provider, [...warnings.map(({ message }) => message), ...access], { proves: prove !== null }),
      );
  if (options.format === 'json')
    out.print(JSON.stringify({ ...outcome, reasons: [...outcome.reasons, ...warnings] }, null, 2));
  else print(outcome, out.print);
  for (const { message } of warnings) out.error(`Warning: ${message}`);
  for (const note of isForeign ? [] : access) out.note(note);
  if (outcome.outcome === 'dry-run') out.note("Run it again with '--write' to create this file.");
  if (outcome.outcome === 'written' && provider === 'gitlab')
    out.note(`Next: add to .gitlab-ci.yml:\n  include:\n    - local: ${templateFile}`);
  if (outcome.outcome === 'written' && workspace.read(baselineFile) === null)
    out.note("Next: run 'outboxify check --update-baseline' and merge the baseline before or with the job.");
  if (outcome.outcome === 'written' && prove !== null)
    out.note(
      "The job for 'prove' starts no database or broker, so your command has to. It fails until a handler is proved.",
    );
  return isForeign ? exitCode.findings : exitCode.ok;
}

function print(outcome: ChangeOutcome, line: (text: string) => void): void {
  if (outcome.outcome === 'dry-run') line(outcome.patch.replace(/\n$/, ''));
  else if (outcome.outcome === 'nothing-to-do') line('The file is there and current; nothing to do.');
  for (const { path, change } of outcome.outcome === 'written' ? outcome.files : []) line(`${change}  ${path}`);
  if (outcome.outcome === 'refused')
    for (const { code, message } of outcome.reasons) line(`Nothing is written.\n  ${code}  ${message}`);
}

/** Returns the CI providers that the project has files for. */
export function findProviders(workspace: Workspace, cwd: string): readonly ('github' | 'gitlab')[] {
  const isGitlab = workspace.read('.gitlab-ci.yml') !== null;
  const isGithub = listFolder(cwd, '.github').length > 0 || listFolder(cwd, '.github/workflows').length > 0;
  return (['github', 'gitlab'] as const).filter((provider) => (provider === 'github' ? isGithub : isGitlab));
}

function detect(workspace: Workspace, cwd: string): 'github' | 'gitlab' {
  const [provider, other] = findProviders(workspace, cwd);
  if (provider !== undefined && other === undefined) return provider;
  throw new UsageError(
    other !== undefined
      ? 'The project has both GitHub workflows and a .gitlab-ci.yml.'
      : 'The project has neither .github nor .gitlab-ci.yml.',
    { code: 'provider-needed', hint: "Say which with '--provider github' or '--provider gitlab'." },
  );
}

function workflowsIn(workspace: Workspace, cwd: string): string[] {
  return listFolder(cwd, '.github/workflows')
    .filter((file) => /\.ya?ml$/.test(file) && file !== workflowFile)
    .flatMap((file) => workspace.read(file) ?? []);
}

/** The name of a secret, never its value. */
function checkedSecret(name: string | undefined): string | null {
  if (name === undefined) return null;
  if (/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) return name;
  throw new UsageError(
    "What '--secret' names is the name of a secret or variable, such as DATABASE_URL, never its value.",
    {
      code: 'bad-secret-name',
      hint: 'Keep the connection string in the settings of the repository, and give its name here.',
    },
  );
}

function checkedCommand(command: string): string {
  if (/^[^-\s]/.test(command.trim()) && !/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(command)) return command.trim();
  throw new UsageError("'--prove' needs a test command of one line.", {
    code: 'missing-argument',
    hint: "Write --prove 'npm test', and put several lines into a script.",
  });
}
