import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { escapeControlCharacters } from '../../core/control-characters.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { isForOutbox } from '../../core/finding.js';
import type { ScanResult } from '../../core/report.js';
import { toProjectPath } from '../../workspace/disk.js';
import { isInFolder } from '../../workspace/paths.js';
import { readingOnce } from '../../workspace/workspace.js';
import { writeReportFile } from '../../workspace/write.js';
import { assertProject, assertServices, openContext, type CommandContext } from '../context.js';
import type { ScanOptions } from '../options.js';
import { render } from './render.js';
import { scanProject, type Scan } from './run.js';

/** `outboxify scan [paths...]` */
export async function runScan(options: ScanOptions): Promise<ExitCode> {
  const started = performance.now();
  const opened = await openContext(options);
  // The report quotes the very texts that were analysed.
  const context = { ...opened, workspace: readingOnce(opened.workspace) };
  const { out, cwd } = context;
  assertProject(context);
  assertServices(context);
  const paths = options.paths.map((given) => findPath(context, given));
  const scan = timed(await scanProject(context, paths), started);
  const text = await render(scan, {
    format: options.format ?? 'pretty',
    context,
    urlOf: ({ file, line }) => `${pathToFileURL(path.join(cwd, file)).href}#L${line}`,
  });
  if (options.output === undefined) out.print(text.replace(/\n$/, ''));
  else writeReport(context, { file: options.output, text });
  return exitCodeOf(scan.result);
}

/** With the time that the user has waited: listing the files and loading the code is part of it. */
function timed(scan: Scan, started: number): Scan {
  const { result } = scan;
  return {
    ...scan,
    result: { ...result, stats: { ...result.stats, milliseconds: Math.round(performance.now() - started) } },
  };
}

/** Handlers that already store their event are no reason to fail: the relay delivers what a crash would lose. Nor are events that stay in the process, nor guesses. */
export function exitCodeOf({ findings }: ScanResult): ExitCode {
  return findings.some((finding) => finding.stage === 'legacy' && isForOutbox(finding))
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
