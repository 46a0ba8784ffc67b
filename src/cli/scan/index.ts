import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { escapeControlCharacters } from '../../core/control-characters.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { isForOutbox } from '../../core/finding.js';
import type { Place } from '../../core/place.js';
import type { ScanResult } from '../../core/report.js';
import type { Format } from '../../report/format.js';
import { toProjectPath } from '../../workspace/disk.js';
import { version } from '../../workspace/package.js';
import { isInFolder } from '../../workspace/paths.js';
import { readingOnce } from '../../workspace/workspace.js';
import { writeReportFile } from '../../workspace/write.js';
import { assertProject, assertServices, openContext, type CommandContext } from '../context.js';
import type { ScanOptions } from '../options.js';
import { render } from './render.js';
import { scanProject } from './run.js';
import { scanAndPlan } from './verdicts.js';

/** `outboxify scan [paths...]` */
export async function runScan(options: ScanOptions): Promise<ExitCode> {
  const started = performance.now();
  const opened = await openContext(options);
  // The report quotes the very texts that were analysed.
  const context = { ...opened, workspace: readingOnce(opened.workspace) };
  const { out } = context;
  assertProject(context);
  assertServices(context);
  const paths = options.paths.map((given) => findPath(context, given));
  const { result, text } = await report(context, { paths, format: options.format ?? 'pretty', started });
  if (options.output === undefined) out.print(text.replace(/\n$/, ''));
  else writeReport(context, { file: options.output, text });
  return exitCodeOf(result);
}

async function report(
  context: CommandContext,
  { paths, format, started }: { readonly paths: readonly string[]; readonly format: Format; readonly started: number },
): Promise<{ readonly result: ScanResult; readonly text: string }> {
  if (format === 'json') {
    const { notLookedAt, renderJson } = await import('../../report/json.js');
    const { result, verdicts } = await scanAndPlan(context, paths);
    const tool = { name: 'outboxify', version: version() };
    const { withHeaderReading } = await import('../../plan/unread-ids.js');
    const subscribers = withHeaderReading(context, result.subscribers);
    const text = renderJson(timed({ ...result, subscribers }, started), {
      tool,
      rewriteOf: ({ id }) => verdicts.get(id) ?? notLookedAt,
    });
    return { result, text };
  }
  const { result, analysis } = await scanProject(context, paths);
  const urlOf = ({ file, line }: Place): string => `${pathToFileURL(path.join(context.cwd, file)).href}#L${line}`;
  return { result, text: await render({ result: timed(result, started), analysis }, { format, context, urlOf }) };
}

/** With the time that the user has waited: listing the files, loading the code and planning are part of it. */
function timed(result: ScanResult, started: number): ScanResult {
  return { ...result, stats: { ...result.stats, milliseconds: Math.round(performance.now() - started) } };
}

/** Handlers that already store their event are no reason to fail: the relay delivers what a crash would lose. Nor are events that stay in the process, nor guesses, nor other warnings, nor what a comment leaves. */
export function exitCodeOf({ findings }: ScanResult): ExitCode {
  return findings.some(
    (finding) =>
      finding.stage === 'legacy' &&
      isForOutbox(finding) &&
      finding.warning === undefined &&
      finding.ignored === undefined,
  )
    ? exitCode.findings
    : exitCode.ok;
}

/** A path of the command line must match a file that is looked at. */
function findPath({ cwd, workspace }: CommandContext, given: string): string {
  const relative = toProjectPath(cwd, given);
  if (workspace.files().some((file) => isInFolder(file, relative))) return relative;
  throw new UsageError(`The path '${given}' matches no file of the project.`, {
    code: 'no-such-path',
    hint: 'Paths are relative to the project; what git ignores, dependencies and build output are not looked at.',
  });
}

/** A path in the project or out of it: the user has named it, and a report is no code. */
function writeReport(
  { cwd, out }: CommandContext,
  { file, text }: { readonly file: string; readonly text: string },
): void {
  writeReportFile(path.resolve(cwd, file), escapeControlCharacters(text));
  out.note(`Wrote ${file}.`);
}
