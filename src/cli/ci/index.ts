import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { baselineFile } from '../../workspace/baseline.js';
import { listFolder, readBytes } from '../../workspace/folder.js';
import { openContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { ciSummary } from '../git/summaries.js';
import type { CiOptions } from '../options.js';
import { workflowStyle, workflowText } from './github.js';
import { templateStyle, templateText } from './gitlab.js';
import { readInstallation } from './install.js';
import { findJob, findJobFile, findPlace, mark, type Provider } from './place.js';

/** `outboxify ci`: the file that runs the check for every pull or merge request. It changes no file but its own. */
export async function runCi(options: CiOptions): Promise<ExitCode> {
  const { cwd, workspace, out } = await openContext(options);
  const place = findPlace(cwd);
  const { top, folder } = place;
  const provider = options.provider ?? detect(top);
  const { checkout, command, withScripts, warnings: ofInstall } = readInstallation(cwd);
  const warnings = [...ofInstall, ...(folder === '' ? [] : findMisplacedJob(cwd))];
  const prove = options.prove === undefined ? null : { command: checkedCommand(options.prove), install: withScripts };
  // Of the project's dependencies, `check` needs only the drivers of MongoDB and SQLite.
  const install = checkout === null || options.secret !== undefined ? command : null;
  const input = { folder, checkout, install, prove, secret: checkedSecret(options.secret) };
  const { file, text: before } = findJobFile(place, provider);
  const after =
    provider === 'github'
      ? workflowText(workflowStyle(readWorkflows(top)), input)
      : templateText(templateStyle(readText(top, '.gitlab-ci.yml') ?? ''), input);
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
        { cwd: top, out, workspace },
        options,
        before === after ? [] : [{ file, before, after }],
        ciSummary(file, provider, [...warnings.map(({ message }) => message), ...access], { proves: prove !== null }),
      );
  if (options.format === 'json')
    out.print(JSON.stringify({ ...outcome, reasons: [...outcome.reasons, ...warnings] }, null, 2));
  else print(outcome, out.print);
  for (const { message } of warnings) out.error(`Warning: ${message}`);
  for (const note of isForeign ? [] : access) out.note(note);
  if (folder !== '') out.note(`The job is at the top of the repository, and runs in '${folder}'.`);
  if (outcome.outcome === 'dry-run') out.note("Run it again with '--write' to create this file.");
  if (outcome.outcome === 'written' && provider === 'gitlab')
    out.note(`Next: add to .gitlab-ci.yml:\n  include:\n    - local: ${file}`);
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

/** Earlier releases wrote the job into the project's own folder. */
function findMisplacedJob(cwd: string): readonly Reason[] {
  const job = findJob({ top: cwd, folder: '' });
  if (job?.text?.startsWith(mark) !== true) return [];
  const message = `'${job.file}' in the project's folder cannot check it. Delete that file, and any 'include' of it.`;
  return [{ code: 'file-exists', message }];
}

/** Returns the CI providers that a repository has files for. */
export function findProviders(top: string): readonly Provider[] {
  const isGitlab = readText(top, '.gitlab-ci.yml') !== null;
  const isGithub = listFolder(top, '.github').length > 0 || listFolder(top, '.github/workflows').length > 0;
  return (['github', 'gitlab'] as const).filter((provider) => (provider === 'github' ? isGithub : isGitlab));
}

function detect(top: string): Provider {
  const [provider, other] = findProviders(top);
  if (provider !== undefined && other === undefined) return provider;
  throw new UsageError(
    other !== undefined
      ? 'The project has both GitHub workflows and a .gitlab-ci.yml.'
      : 'The project has neither .github nor .gitlab-ci.yml.',
    { code: 'provider-needed', hint: "Say which with '--provider github' or '--provider gitlab'." },
  );
}

/** Returns the workflows that the team has written. */
function readWorkflows(top: string): readonly string[] {
  return listFolder(top, '.github/workflows')
    .filter((file) => /\.ya?ml$/.test(file))
    .flatMap((file) => readText(top, file) ?? [])
    .filter((text) => !text.startsWith(mark));
}

function readText(top: string, file: string): string | null {
  return readBytes(top, file)?.toString() ?? null;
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
