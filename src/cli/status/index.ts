import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { evidenceFile } from '../../workspace/evidence.js';
import { findUnreadableProofs } from '../../workspace/proofs.js';
import { printable } from '../../report/text.js';
import { openContext } from '../context.js';
import { noteNotRead, readProject } from '../facts.js';
import { liveFigures } from '../figures.js';
import type { StatusOptions } from '../options.js';
import { readProgress } from '../progress.js';
import { findOtherRuntime } from '../../workspace/older-runtime.js';
import { describeOtherRuntime } from '../runtime-version.js';
import { checkConnector } from './connector.js';
import { recordFigures } from './record.js';
import { statusText, toJsonStatus } from './text.js';

/** `outboxify status`: where every handler stands, what stands against its next step, and what the database says. Reads only, but for `--record`. */
export async function runStatus(options: StatusOptions): Promise<ExitCode> {
  const context = await openContext(options);
  const { figures, why } = await liveFigures(context, options, { isNeeded: options.record === true });
  const { analysis, facts: known } = await readProject(context, figures);
  noteNotRead(context, analysis);
  const evidence =
    options.record === true
      ? await recordFigures(context, options, figures, await checkConnector(context, options))
      : known.evidence;
  const facts = { ...known, evidence };
  const progress = { ...(await readProgress(context, { analysis, facts })), hasRecorded: options.record === true };
  const { out } = context;
  for (const file of findUnreadableProofs(context.workspace))
    out.note(
      `'${printable(file)}' is not a proof that this version can read. Delete it and run 'outboxify prove' again.`,
    );
  if (options.format === 'json') {
    out.print(JSON.stringify(toJsonStatus(progress), null, 2));
    return exitCode.ok;
  }
  out.print(statusText(progress, out.style));
  if (why !== null) out.note(`No live figures: ${why}`);
  for (const { config } of progress.facts.services) {
    const other = findOtherRuntime(context.workspace, config);
    if (other !== null) out.note(Object.values(describeOtherRuntime(config, other)).join(' '));
  }
  if (options.record === true) out.note(`Recorded in ${evidenceFile}.`);
  return exitCode.ok;
}
