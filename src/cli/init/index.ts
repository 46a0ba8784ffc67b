import type { Config, ServiceConfig } from '../../core/config.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { ToolError } from '../../core/errors.js';
import type { Unresolved } from '../../core/finding.js';
import { stackSentence, type StacksSeen } from '../../core/stacks.js';
import { loadPhpParser } from '../../frontends/php/parse.js';
import { findMigrationGuesses, withMigrations } from '../../set-up/migrations/detect.js';
import { count } from '../../report/figures.js';
import { printable } from '../../report/text.js';
import { completeConfig, configFileName, defaultConfig, readConfig } from '../../workspace/config.js';
import { openWorkspace } from '../../workspace/disk.js';
import { brokenManifests } from '../../workspace/manifests.js';
import { detectServices, findGuesses, serviceAt, type Guess } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';
import { assertProject, isPhpProject } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { saveChanges } from '../git/save.js';
import { initSummary } from '../git/summaries.js';
import type { InitOptions } from '../options.js';
import { assertNoCopy } from '../runtime-version.js';
import { createUi, type Ui } from '../ui.js';
import { databaseNotes, withDatabases } from './database.js';
import { messengerNotes } from './messenger.js';
import { withHandlerPackages } from '../../rewrite/engine/handler-packages.js';
import { busName } from '../../workspace/bus-names.js';
import { generatedFile } from '../../workspace/generated.js';
import { withWrittenOrms } from '../../set-up/add-table/written-orm.js';
import type { SavingFlag } from '../../core/invocation.js';
import { nextFirstStep } from '../first-steps.js';
import { analyseProject } from '../analyse.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { installedSchema } from '../../workspace/package.js';
import { listSubjects } from '../../core/note.js';

/** `outboxify init`: detects, and writes `outboxify.json`. With `--force`, services are detected anew and the rest is kept. */
export async function runInit(options: InitOptions): Promise<ExitCode> {
  const file = options.config ?? configFileName;
  const out = createUi(options);
  if (options.runtime === 'copy' || options.sharedRuntime !== undefined)
    out.note("'--runtime copy' and '--shared-runtime' have no effect: the runtime is always a package, or the bundle.");
  const { root } = openWorkspace(options.cwd ?? '.', { exclude: [] });
  const before = openWorkspace(root, { exclude: [] }).read(file);
  if (before !== null && !options.force) {
    throw new ToolError(`'${file}' exists already.`, {
      code: 'file-exists',
      hint: `'outboxify init --force' detects the services again and keeps the other fields; or edit the file.`,
      file,
    });
  }
  const kept = before === null ? defaultConfig : readConfig(root, file);
  const workspace = openWorkspace(root, kept, { isCached: options.cache !== false });
  if (!isPhpProject(workspace)) assertProject({ workspace, cwd: root });
  assertManifest(workspace);
  assertNoCopy({ workspace, config: completeConfig(kept, workspace) });
  if (isPhpProject(workspace)) await loadPhpParser();
  const canAsk = out.isTerminal && options.format !== 'json';
  const found = withSetUp(workspace, detectServices(workspace), kept.services);
  const analysis = await analyseProject({ workspace, config: { ...kept, services: found }, out });
  const applications = withWrittenOrms({ workspace, config: { services: [] } }, found, analysis.result);
  const detected = await withDatabases(workspace, withHandlerPackages(workspace, applications, analysis), {
    given: options.database,
    earlier: kept.services,
    asker: canAsk ? (await import('../../wizard/ask.js')).terminalAsker : null,
  });
  const services = detected.map((service) => withMigrations(service, workspace));
  const config: Config = { ...kept, services };
  const changes = await withExemptions({ workspace, config }, [
    {
      file,
      before,
      after: `${JSON.stringify({ $schema: schemaPath(root, before), ...config }, null, 2)}\n`,
    },
  ]);
  await saveChanges(
    { cwd: root, out, workspace },
    { ...options, write: true },
    changes,
    initSummary(
      file,
      changes.map((change) => change.file),
    ),
  );
  const { stacks } = analysis.result;
  // No wrapper resolves a publish that a library calls.
  const unresolved = analysis.result.unresolved.filter(({ unpaired }) => unpaired === undefined);
  const guesses = [...findGuesses(workspace), ...services.flatMap((each) => findMigrationGuesses(workspace, each))];
  if (options.format === 'json') {
    out.print(JSON.stringify({ file, config, unresolved, guesses }, null, 2));
    return exitCode.ok;
  }
  printServices(workspace, services, { out, file, stacks, guesses });
  const others = changes.map((change) => change.file).filter((each) => each !== file);
  if (others.length > 0) out.print(`Also wrote ${printable(listSubjects(others))}.`);
  for (const service of services)
    for (const note of [...databaseNotes(workspace, service, file), ...messengerNotes(workspace, service)])
      out.note(note);
  suggestWrappers(unresolved, { out, file });
  const saving = savingFlag(options);
  const next = await nextFirstStep({ workspace, config }, analysis.result.findings, { hasConfig: true, saving });
  out.print(
    next ??
      `Next: no dual write was found. To add the outbox table anyway, run 'outboxify migration outbox ${saving}'.`,
  );
  return exitCode.ok;
}

function savingFlag({ pr, branch, commit }: InitOptions): SavingFlag {
  if (pr === true) return '--pr';
  if (branch !== undefined) return '--branch';
  return commit === true ? '--commit' : '--write';
}

/** A linked checkout gives no `$schema`, because its path would hold on one machine only. An earlier value is kept. */
function schemaPath(root: string, before: string | null): string | undefined {
  const earlier = toObject(parseLooseJson(before ?? '{}'))['$schema'];
  if (typeof earlier === 'string') return earlier;
  return installedSchema(root);
}

/** A library that has generated code stays a service, although its dependencies do not make it one. */
function withSetUp(
  workspace: Workspace,
  detected: readonly ServiceConfig[],
  earlier: readonly Pick<ServiceConfig, 'root'>[],
): readonly ServiceConfig[] {
  const others = earlier
    .filter(({ root }) => detected.every((each) => each.root !== root))
    .map(({ root }) => serviceAt(workspace, root));
  const isKept = (service: ServiceConfig): boolean =>
    workspace.read(generatedFile(service)) !== null && detected.every(({ outbox }) => outbox !== service.outbox);
  return [...detected, ...others.filter(isKept)];
}

/** Without the root's manifest nothing would be found, and a configuration that says so would be kept. */
function assertManifest(workspace: Workspace): void {
  const broken = brokenManifests(workspace).find(({ file }) => file === 'package.json');
  if (broken === undefined) return;
  const { line = 1 } = broken;
  throw new ToolError(`'package.json' (line ${line}) is not JSON, so the stack of the project cannot be detected.`, {
    code: 'manifest-not-json',
    hint: 'Mend it, and run the command again.',
    file: 'package.json',
    line,
  });
}

function printServices(
  workspace: Workspace,
  services: readonly ServiceConfig[],
  {
    out,
    file,
    stacks,
    guesses,
  }: { readonly out: Ui; readonly file: string; readonly stacks: StacksSeen; readonly guesses: readonly Guess[] },
): void {
  const { style } = out;
  for (const service of services) {
    out.print(`${style.bold(service.name)}  ${style.dim(service.root)}`);
    for (const [label, value] of facts(workspace, service)) {
      const guess = guesses.find(({ service: name, field }) => name === service.name && field === label);
      const note = guess === undefined ? '' : style.yellow(`  (guessed: ${printable(guess.reason)})`);
      out.print(`  ${label.padEnd(12)}${value ?? style.yellow('not found')}${note}`);
    }
  }
  out.print(`\nWrote ${file}.${guesses.length === 0 ? '' : ' Check what is marked as guessed, and correct it there.'}`);
  for (const stack of stacks.unsupported) out.note(stackSentence(stack, stacks.supported));
  if (services.every(({ orm, buses }) => orm === null && buses.length === 0)) {
    out.note(`No ORM and no bus was found among the dependencies; name the services in ${file}.`);
  }
}

/** Calls that only the project's people can name. */
function suggestWrappers(
  unresolved: readonly Unresolved[],
  { out, file }: { readonly out: Ui; readonly file: string },
): void {
  if (unresolved.length === 0) return;
  out.print(
    `${count(unresolved.length, 'call')} may publish or write and can't be resolved. If they are wrappers of your own, name them under 'publishers' or 'writers' in ${file}:`,
  );
  for (const call of unresolved.slice(0, 5))
    out.print(`  ${printable(`${call.file}:${call.line}`)}  ${printable(call.text)}`);
  if (unresolved.length > 5) out.print(`  and ${unresolved.length - 5} more`);
}

function facts(
  workspace: Workspace,
  service: ServiceConfig,
): readonly (readonly [label: string, value: string | null])[] {
  return [
    ['ORM', service.orm],
    ['bus', service.buses.map((bus) => busName(workspace, bus)).join(', ') || null],
    ['database', service.database],
    // MongoDB needs none.
    ...(service.database === 'mongodb' ? [] : [['migrations', service.migrations?.directory ?? null] as const]),
    ['outbox code', service.outbox],
    ['connection', `$${service.databaseUrlEnv} (where outboxify looks for the database's URL)`],
  ];
}
