import { isTestFile } from '../../editing/project.js';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import type { MigrationPlan } from '../../set-up/add-table/plan.js';
import { count } from '../../report/figures.js';
import type { TableRole } from '../../sql/tables.js';
import { findRuntimeAround, isRuntimeFile } from '../../workspace/layout.js';
import type { CommandContext } from '../context.js';
import type { MigrationOptions } from '../options.js';
import { hooksNotice, registrationNotice } from '../../outbox-code/node/runtime-notes.js';
import { adviseNext } from '../embedding.js';

interface Result {
  readonly options: MigrationOptions;
  readonly service: ServiceConfig;
  readonly outcome: ChangeOutcome;
  /** What changes in the team's own code. */
  readonly edits: readonly string[];
  /** What to do when the files are written. */
  readonly next: string;
}

export function report({ out }: CommandContext, { options, service, outcome, edits, next }: Result): void {
  if (options.format === 'json') return out.print(JSON.stringify(outcome, null, 2));
  const printReasons = (print: (text: string) => void): void =>
    outcome.reasons.forEach(({ code, message }: Reason) => print(`  ${code}  ${message}`));
  if (outcome.outcome === 'refused') {
    out.print('Nothing is written.');
    return printReasons(out.print);
  }
  if (outcome.outcome === 'nothing-to-do') {
    out.print(`The ${options.table} of '${service.name}' has its migration already; nothing to do.`);
    return printReasons(out.note);
  }
  if (outcome.outcome === 'written') {
    for (const line of [...edits, ...fileLines(service, outcome.files)]) out.print(line);
    printReasons(out.note);
    return adviseNext(next).forEach((line) => out.note(line));
  }
  for (const line of edits) out.note(line);
  // In a pipe or a file, the patch has to be whole for `git apply`.
  out.print(out.isTerminal ? readablePatch(service, outcome) : outcome.patch.replace(/\n$/, ''));
  printReasons(out.note);
  out.note('Run it again with --write to create these files.');
}

/** Lists the edited files, then the new ones, and the runtime as one line. */
function fileLines(service: ServiceConfig, files: ChangeOutcome['files']): readonly string[] {
  const own = files.filter(({ path }) => !isRuntimeFile(service, path));
  const ordered = [
    ...own.filter(({ change }) => change !== 'created'),
    ...own.filter(({ change }) => change === 'created'),
  ];
  return [...ordered.map(({ path, change }) => `${change}  ${path}`), ...runtimeLine(service, files)];
}

function runtimeLine(service: ServiceConfig, files: ChangeOutcome['files']): readonly string[] {
  const generated = files.filter(({ path }) => isRuntimeFile(service, path));
  if (generated.length === 0) return [];
  const change = generated.every((each) => each.change === 'created') ? 'created' : 'modified';
  const folder = findRuntimeAround(generated[0]?.path ?? '') ?? '';
  return [`${change}  ${folder}/ (${count(generated.length, 'file')} of the generated runtime)`];
}

/** Returns the patch with the team's edited files first, and without the runtime and its record. */
function readablePatch(service: ServiceConfig, { patch, files }: ChangeOutcome): string {
  const isShown = (part: string): boolean => {
    const file = /^diff --git a\/(.*) b\//.exec(part)?.[1] ?? '';
    return !isRuntimeFile(service, file);
  };
  const isNew = (part: string): number => Number(/^.*\nnew file mode/.test(part));
  const parts = patch.split(/^(?=diff --git )/m).filter(isShown);
  return [
    parts
      .sort((a, b) => isNew(a) - isNew(b))
      .join('')
      .trimEnd(),
    ...runtimeLine(service, files),
  ].join('\n');
}

/** Says what the set-up changes in code that the team wrote. */
export function describeEdits(
  { joinedIn = [], followUps, poolExport }: MigrationPlan,
  { outbox }: ServiceConfig,
  quote: (text: string) => string,
): readonly string[] {
  if (joinedIn.length === 0) return [];
  const recovery = followUps.some(({ code }) => code === 'recovery-alert')
    ? [
        `Importing ${quote(outbox)} also starts recovery, which polls the outbox table. OUTBOX_RECOVERY=off turns it off.`,
      ]
    : [];
  const purpose =
    poolExport?.names.includes('registerDatabase') === true
      ? `registerDatabase, ${registrationNotice}`
      : `joinPool, so that the queries of a rewritten handler can share the outbox's transaction. ${hooksNotice}`;
  const tests = joinedIn.filter(isTestFile);
  const ofTests = `Tests make their own connection in ${tests.map(quote).join(', ')}. Run the migration on the database of these and any other tests too.`;
  return [
    `This edits your code: ${joinedIn.map(quote).join(', ')} ${joinedIn.length === 1 ? 'passes' : 'pass'} the database connection to ${purpose}`,
    ...(tests.length === 0 ? [] : [ofTests]),
    ...recovery,
  ];
}

/** `check` is not among the steps: without a baseline, it fails on every dual write. */
export function nextSteps(
  table: TableRole,
  { howToMigrate, followUps }: MigrationPlan,
  { name }: ServiceConfig,
  { isOnlyService, outcome }: { readonly isOnlyService: boolean; readonly outcome: ChangeOutcome },
): string {
  const first = `Next: ${describeInstall(outcome)}${howToMigrate}.`;
  const all = `--all${isOnlyService ? '' : ` --service ${shellWord(name)}`}`;
  if (followUps.some(({ code }) => code === 'table-only')) return first;
  if (table === 'inbox') return `${first} Then run 'outboxify inbox ${all}' to see which subscribers can get an inbox.`;
  return `${first} Then run 'outboxify rewrite ${all}' to see which handlers can be rewritten.`;
}

function describeInstall({ files, reasons }: ChangeOutcome): string {
  if (files.some(({ path }) => path.endsWith('composer.json'))) return "run 'composer install', and then ";
  return reasons.some(({ code }) => code === 'dependency-added') ? 'install your dependencies, and then ' : '';
}
