import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { invocation } from '../../core/invocation.js';
import type { Write } from '../../crash/events.js';
import { record } from '../../crash/record.js';
import { ObservedService, refuseHost } from '../../crash/service.js';
import { judgePairs, toSeconds } from '../../crash/verdicts.js';
import { count } from '../../report/figures.js';
import { findDatabaseSettings } from '../../workspace/database-settings.js';
import { resolveServices } from '../../workspace/services.js';
import { openContext, type CommandContext } from '../context.js';
import { readProject } from '../facts.js';
import type { CrashOptions } from '../options.js';
import { saveProofs } from '../prove/save.js';
import { toProofs } from './proofs.js';
import { renderJson, renderText } from './render.js';
import { createReporter, isFault, nameStep, type Report } from './report.js';

/** How long a message may take by default. An outbox often leaves a row to its request for half a minute. */
const defaultWaitMs = { stored: 60_000, other: 15_000 };

/** `outboxify crash`: kills the user's service behind each announced commit, and reports whether the message arrives. */
export async function runCrash(options: CrashOptions): Promise<ExitCode> {
  assertUsable(options);
  const context = await openContext(options);
  const hosts = (options.allowHost ?? []).map((host) => host.toLowerCase());
  assertLocalDatabases(context, hosts);
  const project = await readProject(context);
  const report = await tryService(
    context,
    { ...options, allowHost: hosts },
    createReporter(context, project, options.command),
  );
  const { out, workspace, configFile } = context;
  out.print(options.format === 'json' ? renderJson(report) : renderText(report, out.style));
  if (workspace.read(configFile) !== null)
    await saveProofs(context, project.facts.handlers, toProofs(report), options.command);
  const unreached = report.results.find(({ isUnreached }) => isUnreached);
  if (unreached !== undefined)
    out.error(`error The script did not reach '${unreached.name}' again.\n  ${adviseRepeat(options)}`);
  if (report.results.some(isFault)) return exitCode.findings;
  if (unreached !== undefined) return exitCode.error;
  return report.results.every(({ verdict }) => verdict === 'cannot-tell') ? exitCode.findings : exitCode.ok;
}

function adviseRepeat({ reset }: CrashOptions): string {
  return reset === undefined
    ? 'It runs once for each kill. Let it make new data in each run, or restore the data with --reset <command>.'
    : 'Let --reset restore all that the script changes, queues and caches too, and let the script do the same in each run.';
}

function assertUsable({ start = [], command }: CrashOptions): void {
  if ([command[0], start[0], ...start].some((each) => (each ?? '').trim() === ''))
    throw new UsageError(
      "'crash' needs --start with the command of the service, and after '--' a script that uses it.",
      {
        code: 'no-command',
        hint: `For example: ${invocation} crash --start 'node dist/main.js' -- node requests.js`,
      },
    );
  if (process.platform === 'win32')
    throw new ToolError("'crash' needs process groups, which Windows does not have.", {
      code: 'unsupported-stack',
      hint: 'Run it in WSL, or in a container.',
    });
}

/** The observers guard the connections of Node and Doctrine. This covers a native client, and `psql` in a reset. */
function assertLocalDatabases({ workspace, config }: CommandContext, hosts: readonly string[]): void {
  for (const service of resolveServices(workspace, config)) {
    const { url = '', file = '' } = findDatabaseSettings(workspace, service, process.env) ?? {};
    const host = (URL.parse(url)?.hostname ?? '').toLowerCase().replace(/^\[|\]$/g, '');
    const isLocal = /^(?:|%2f.*|(?:.*\.)?localhost|127\.[\d.]+|0\.0\.0\.0|::1)$/.test(host);
    if (!isLocal && !hosts.includes(host)) throw refuseHost(host, `, and which ${file} names as the database`);
  }
}

async function tryService(
  { cwd, config, out }: CommandContext,
  { start = [], reset, command, allowHost = [], wait, thorough }: CrashOptions,
  { isTried, toReport }: ReturnType<typeof createReporter>,
): Promise<Report> {
  const isOutbox = ({ table }: Write): boolean => table === config.tables.outbox || /outbox/i.test(table);
  const waitOf = (isStored: boolean): number =>
    wait === undefined ? defaultWaitMs[isStored ? 'stored' : 'other'] : wait * 1_000;
  const service = new ObservedService({ cwd, start, reset, script: command, hosts: allowHost });
  try {
    out.note('Starting the service, and running the script twice. Use test servers only.');
    const recording = await record(service, { isOutbox, waitMs: waitOf(true) });
    const pairs = recording.pairs.filter((pair) => isTried(pair, service.scripts));
    const seen = `${count(recording.commits, 'commit')} and ${count(recording.publishes, 'message')}`;
    out.note(`Saw ${seen}.${pairs.length > 0 ? ' A kill is named as: request or job → tables → message.' : ''}`);
    let kills = 0;
    const judgements = await judgePairs(pairs, {
      service,
      recording,
      isThorough: thorough === true,
      waitFor: ({ isStored }) => waitOf(isStored),
      onKill({ pair, point: { step } }, isAlone) {
        const name = nameStep(pair, step.type === 'commit' ? step : pair.anchor.step);
        out.note(`Kill ${(kills += 1)}${isAlone ? ', alone' : ''}, behind the ${step.type}: ${name}`);
      },
      onWait: (messages, waitMs) => out.note(`Waiting up to ${toSeconds(waitMs)} for ${count(messages, 'message')}.`),
    });
    out.note('');
    return toReport({ recording, judgements, waitMs: waitOf(true), service });
  } finally {
    await service.close();
  }
}
