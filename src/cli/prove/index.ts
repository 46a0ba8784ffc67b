import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { invocation, shellWord } from '../../core/invocation.js';
import { runtimeOutdated } from '../../check/code-rules.js';
import { projectOf } from '../../editing/project.js';
import { withoutOwnStatements } from '../../prove/compare.js';
import { findErrorLines } from '../../prove/error-lines.js';
import { runPasses, type Pass, type PassKind, type Trial } from '../../prove/passes.js';
import { readStubbedScopes } from '../../prove/preload.js';
import { proofRules } from '../../prove/rules.js';
import { findWrappers } from '../../prove/wrappers.js';
import { count } from '../../report/figures.js';
import { readModifiedTime } from '../../workspace/folder.js';
import { isInRuntime } from '../../workspace/layout.js';
import { createScratchFolder, readLines, removeScratch } from '../../workspace/scratch.js';
import { createLocator } from '../../workspace/source-maps.js';
import { renderProblems } from '../check/render.js';
import { findRuntimeProblems } from '../check/runtime.js';
import { openContext, type CommandContext } from '../context.js';
import { readProject } from '../facts.js';
import type { ProveOptions } from '../options.js';
import { concludeHandler, findCommandProblems, findFailure, isError, type Evidence } from './conclude.js';
import { renderProof } from './render.js';
import { saveProofs } from './save.js';
import { chooseSubjects, createMatcher, findSubjects } from './subjects.js';

const passNames: Readonly<Record<PassKind, string>> = {
  off: 'Scopes off',
  on: 'Scopes on',
  'off-again': 'Scopes off again, to see whether the command differs from itself',
  crash: 'Sends dropped after each commit (tests may fail here)',
};

/** Without a terminal, a long pass gets a line this often. */
const notePauseMs = 20_000;

/** `outboxify prove`: runs the user's command with and without scopes, and compares what each handler did. */
export async function runProve(options: ProveOptions): Promise<ExitCode> {
  const { command, reset, format = 'pretty' } = options;
  if ((command[0] ?? '').trim() === '')
    throw new UsageError("'prove' needs the command that runs your tests, after '--'.", {
      code: 'no-command',
      hint: `For example: ${invocation} prove -- npm test`,
    });
  const context = await openContext(options);
  const { cwd, workspace, config, out } = context;
  const project = await readProject(context);
  const all = findSubjects(workspace, project);
  const chosen = chooseSubjects(all, options.handlers);
  const isNamed = options.handlers.length > 0;
  const locate = createLocator(cwd);
  const subjectOf = createMatcher(workspace, all, locate);
  const folder = createScratchFolder('prove');
  const isOwnCode = (file: string): boolean => !isInRuntime(file);
  const passes = await runAnnounced(context, {
    command,
    reset,
    cwd,
    folder,
    functions: {
      handlers: all.map(({ name }) => name.replace(/^.*\./, '')),
      wrappers: findWrappers(project.analysis, all, { project: projectOf(workspace), root: cwd, isOwnCode }),
    },
    select: (records) =>
      records
        .filter((record) => !isNamed || chosen.includes(subjectOf(record)))
        .map((record) => withoutOwnStatements(record, [config.tables.outbox, config.tables.inbox])),
  });
  const missingRoutes = project.facts.services.flatMap((service) => service.missingRoutes);
  const evidence: Evidence = {
    passes,
    subjectOf,
    isNamed,
    stubbedScopes: passes.slice(0, 1).flatMap((pass) => readStubbedScopes(pass.folder)),
    cite(site) {
      const { file, line } = locate(site);
      // In a bundle, the runtime cannot tell its own frames from the application's.
      return site === '' || /scope-trace\.\w+$/.test(file) ? '' : ` (${file}:${line})`;
    },
    isStale(record) {
      const builtAt = readModifiedTime(cwd, locate(record.site).loaded);
      return record.site !== '' && builtAt > 0 && builtAt < readModifiedTime(cwd, subjectOf(record).file);
    },
    unrouted: missingRoutes.flatMap(({ type }) => type ?? []),
  };
  const reached = passes.flatMap(({ records }) => records.map(subjectOf));
  const results = [...new Set([...chosen, ...reached])].map((subject) => concludeHandler(subject, evidence));
  // A runtime of an earlier release writes no trace.
  const outdated =
    reached.length > 0 ? [] : findRuntimeProblems(context).filter(({ rule }) => rule === runtimeOutdated.id);
  const general = [...outdated, ...findCommandProblems(passes, results)];
  const problems = [...general, ...results.flatMap((result) => result.problems)];
  const proofs = results.map(({ proof }) => proof);
  const extra = { handlers: proofs, passes: passes.map((pass) => ({ kind: pass.kind, exitCode: pass.exitCode })) };
  const checked = [...proofRules.map(({ id }) => id), ...new Set(outdated.map(({ rule }) => rule))];
  out.print(
    format === 'pretty'
      ? renderProof(results, general, out.style)
      : renderProblems({ problems, checked, extra }, { format, style: out.style, cwd }).trimEnd(),
  );
  await saveProofs(context, project.facts.handlers, proofs, command);
  if (problems.some(isError)) {
    out.note(`The output and the trace of each pass are in '${folder}'.`);
    return exitCode.findings;
  }
  removeScratch(folder);
  return exitCode.ok;
}

async function runAnnounced(
  { out }: CommandContext,
  trial: Omit<Trial, 'onProgress' | 'onPass'>,
): Promise<readonly Pass[]> {
  const line = trial.command.length === 1 ? trial.command.join('') : trial.command.map(shellWord).join(' ');
  out.note(
    `Running three times or more: ${line}${trial.reset === undefined ? '' : `\nBetween the runs: ${trial.reset}`}`,
  );
  out.note(
    'It uses whatever database and broker it is configured for, and the last run drops messages. Use test servers only.\n',
  );
  let notedAt = performance.now();
  const passes = await runPasses({
    ...trial,
    onProgress(kind, elapsedMs) {
      const text = `${passNames[kind]}: running for ${Math.round(elapsedMs / 1_000)} s`;
      out.progress(text);
      if (out.isTerminal || Math.min(elapsedMs, performance.now() - notedAt) < notePauseMs) return;
      notedAt = performance.now();
      out.note(text);
    },
    onPass: ({ kind, records, ending }) => out.note(`${passNames[kind]}: ${count(records.length, 'call')}, ${ending}`),
  });
  const failed = findFailure(passes)?.pass;
  const output = failed === undefined ? '' : findErrorLines(readLines(failed.folder, '.log')).join('\n  ');
  if (output !== '') out.note(`\nFrom the output of the failing run:\n  ${output}`);
  out.note('');
  return passes;
}
