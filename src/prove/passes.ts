import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { runCommand, type CommandResult } from '../workspace/run-command.js';
import { createSubfolder, withFreshFile } from '../workspace/scratch.js';
import { compareCalls } from './compare.js';
import { preparePreload, type PreloadPlan } from './preload.js';
import { readTrace } from './read-trace.js';
import { crashFile, hasRow, type TraceRecord } from './record.js';

export type PassKind = 'off' | 'on' | 'off-again' | 'crash';

export interface Pass extends CommandResult {
  readonly kind: PassKind;
  /** Has its trace and its output. */
  readonly folder: string;
  readonly records: readonly TraceRecord[];
}

export interface Trial {
  readonly command: readonly string[];
  readonly reset: string | undefined;
  readonly cwd: string;
  /** An empty folder for traces and output. */
  readonly folder: string;
  readonly functions: Omit<PreloadPlan, 'runsWrappers'>;
  /** Returns the records that count. */
  readonly select: (records: readonly TraceRecord[]) => readonly TraceRecord[];
  readonly onProgress: (kind: PassKind, elapsedMs: number) => void;
  readonly onPass: (pass: Pass) => void;
}

/** Runs the command as often as it takes, and stops at the first pass that makes the others pointless. */
export async function runPasses(trial: Trial): Promise<readonly Pass[]> {
  const passes: Pass[] = [];
  let runsWrappers = true;
  let number = 0;
  const run = async (kind: PassKind, spared: readonly string[] = []): Promise<Pass> => {
    number += 1;
    const pass = await runPass(trial, {
      kind,
      spared,
      number,
      runsWrappers,
      usualMs: passes[0]?.elapsedMs ?? Infinity,
    });
    passes.push(pass);
    trial.onPass(pass);
    return pass;
  };
  let off = await run('off');
  // A wrapper that runs after its stub takes time and may log, which a test can notice.
  if (off.exitCode !== 0 && off.records.some(hasRunWrapper)) {
    runsWrappers = false;
    passes.pop();
    off = await run('off');
  }
  if (off.exitCode !== 0 || off.records.length === 0) return passes;
  const on = await run('on');
  if (on.exitCode !== 0 || differ(off.records, on.records)) await run('off-again');
  if (passes.some(({ exitCode }) => exitCode !== 0)) return passes;
  // A test that waits for a dropped message ends early. The next round spares its scope, and so gets further.
  const storing = on.records.filter(({ messages }) => messages.some(hasRow));
  const checked = new Set<string>();
  while (storing.some(({ site }) => !checked.has(site))) {
    const { records, exitCode } = await run('crash', [...checked]);
    const reached = records.filter(({ messages }) => messages.some(({ row }) => row !== undefined));
    const isFurther = reached.some(({ site }) => !checked.has(site) && storing.some((each) => each.site === site));
    if (exitCode === 0 || !isFurther) break;
    for (const { site } of reached) checked.add(site);
  }
  return passes;
}

function hasRunWrapper({ stubs }: TraceRecord): boolean {
  return stubs?.some(({ obstacle }) => obstacle !== 'effect' && obstacle !== 'writes') === true;
}

function differ(first: readonly TraceRecord[], second: readonly TraceRecord[]): boolean {
  const [ones, others] = [Map.groupBy(first, ({ site }) => site), Map.groupBy(second, ({ site }) => site)];
  const sites = new Set([...ones.keys(), ...others.keys()]);
  return [...sites].some((site) => compareCalls(ones.get(site) ?? [], others.get(site) ?? []).length > 0);
}

interface PassPlan {
  readonly kind: PassKind;
  readonly spared: readonly string[];
  /** From 1. */
  readonly number: number;
  readonly runsWrappers: boolean;
  readonly usualMs: number;
}

async function runPass(trial: Trial, { kind, spared, number, runsWrappers, usualMs }: PassPlan): Promise<Pass> {
  const folder = createSubfolder(trial.folder, `${number}-${kind}`);
  trial.onProgress(kind, 0);
  if (number > 1) await reset(trial);
  const preload = preparePreload(folder, { ...trial.functions, runsWrappers });
  const run = (): Promise<CommandResult> =>
    runCommand({
      command: trial.command,
      cwd: trial.cwd,
      env: { ...preload, OUTBOX_SCOPES: kind.startsWith('off') ? 'off' : 'on', OUTBOX_TRACE: folder },
      logFile: path.join(folder, 'output.log'),
      // A scope can hang, and a test may wait for ever for a message that was dropped.
      limitMs: kind === 'crash' ? 3 * usualMs + 20_000 : 5 * usualMs + 60_000,
      stopsChildren: true,
      onTick: (elapsedMs) => trial.onProgress(kind, elapsedMs),
    });
  const result = await (kind === 'crash'
    ? withFreshFile(path.join(folder, crashFile), JSON.stringify(spared), run)
    : run());
  return { ...result, kind, folder, records: trial.select(readTrace(folder)) };
}

async function reset({ reset: command, cwd, folder }: Trial): Promise<void> {
  if (command === undefined) return;
  const logFile = path.join(folder, 'reset.log');
  const settings = { cwd, env: {}, logFile, limitMs: Infinity, stopsChildren: false, onTick: (): void => undefined };
  const { exitCode, ending } = await runCommand({ ...settings, command: [command] });
  if (exitCode !== 0)
    throw new ToolError(`The command of --reset failed (${ending}).`, {
      code: 'reset-failed',
      hint: `Its output is in '${logFile}'.`,
    });
}
