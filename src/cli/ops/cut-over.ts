import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { CutOverResult } from '../../schema/operations/cut-over.js';
import type { OutboxOperations } from '../../schema/operations/operations.js';
import { printable } from '../../report/text.js';
import { displayName } from '../../schema/identifiers.js';
import { addEvidence, evidenceFile, readEvidence, type EvidenceRecord } from '../../workspace/evidence.js';
import { resolveServices } from '../../workspace/services.js';
import { assertCanSave, saveChanges } from '../git/save.js';
import { cutOverSummary } from '../git/summaries.js';
import { analyseProject } from '../analyse.js';
import { projectFacts } from '../facts.js';
import { passesCutOverGate } from './cut-over-gate.js';
import { batchOptions, outcomeOf, type OpsRun } from './index.js';
import { readTypesForRelay } from './types-for-relay.js';

/**
 * `ops cut-over`: rows from before the instant count as delivered by the legacy publish. The relay would deliver them a
 * second time, and subscribers without an inbox record of them would process them twice.
 */
export async function runCutOver(run: OpsRun): Promise<ExitCode> {
  const { context, options, database, ownTypes } = run;
  const { out } = context;
  assertService(run);
  const facts = projectFacts(context, await analyseProject(context));
  if (!passesCutOverGate(run, facts)) return exitCode.findings;
  const outbox = await database.outbox(ownTypes);
  const recorded = await recordedInstant(run, outbox);
  const plan = await outbox.planCutOver({
    before: options.before ?? recorded,
    // Without its own types, the cut-over marks the rows of other services too, and must not give up their events.
    typesForRelay: await readTypesForRelay(run, facts, { ofAllServices: ownTypes === undefined }),
  });
  if (recorded !== null && Date.parse(plan.instant) > Date.parse(recorded)) throw alreadyDone(recorded);
  if (plan.waiting !== null)
    out.note(
      `The instant is when the first '${printable(plan.waiting)}' was stored: nothing but the relay delivers it.`,
    );
  if (ownTypes !== undefined) await noteOtherTypes(run, ownTypes);
  if (options.write !== true) {
    print(run, { ...plan, marked: 0, left: plan.pending });
    return exitCode.ok;
  }
  // Marked rows cannot be taken back, so git is checked first.
  await assertCanSave(context.cwd, options, [evidenceFile]);
  const result = await outbox.cutOver(plan, batchOptions(run, `of ${plan.pending} rows marked`));
  out.progress(null);
  // Another service that shares the table may have marked the rows already.
  const isRecorded = recordsOf(run).some(
    ({ service, details }) => service === run.service && details['instant'] === plan.instant,
  );
  if (result.marked > 0 || !isRecorded) await record(run, result);
  print(run, result);
  return result.left > 0 ? exitCode.findings : exitCode.ok;
}

async function noteOtherTypes({ context, database, service }: OpsRun, ownTypes: readonly string[]): Promise<void> {
  const waiting = (await database.readFigures()).outbox?.types ?? [];
  const others = waiting.filter(({ type, pending }) => pending > 0 && !ownTypes.includes(type));
  if (others.length > 0)
    context.out.note(
      `Rows of ${others.map(({ type }) => `'${printable(type)}'`).join(', ')} stay pending: '${service}' has no route for them.`,
    );
}

/** The gate of the relay looks for the cut-over of its service. */
function assertService({ context, service }: OpsRun): void {
  if (service !== '') return;
  const names = resolveServices(context.workspace, context.config)
    .map(({ name }) => `'${name}'`)
    .join(', ');
  throw new UsageError('The project has several services, and a cut-over is recorded for one.', {
    code: 'service-needed',
    hint: `Name it with '--service <name>': ${names}.`,
  });
}

/** Instant of the last cut-over of this database, as the evidence or the marked rows tell it. A run without one repeats it. */
async function recordedInstant(run: OpsRun, outbox: OutboxOperations): Promise<string | null> {
  const candidates = [
    ...recordsOf(run).map(({ details }) => String(details['instant'])),
    (await outbox.markedInstant()) ?? '',
  ];
  const instants = candidates.filter((instant) => !Number.isNaN(Date.parse(instant)));
  return instants.sort((a, b) => Date.parse(a) - Date.parse(b)).at(-1) ?? null;
}

/** Returns the recorded cut-overs of this table. Each environment has its own. */
function recordsOf({ context, database, tables, ownTypes, service }: OpsRun): readonly EvidenceRecord[] {
  const subject = displayName(tables, 'outbox');
  return readEvidence(context.workspace).filter(
    ({ kind, details, ...item }) =>
      kind === 'cut-over' &&
      (ownTypes === undefined || item.service === service) &&
      item.subject === subject &&
      details['database'] === database.address,
  );
}

function alreadyDone(recorded: string): ToolError {
  return new ToolError(
    `The cut-over was at '${recorded}': rows stored since then are delivered by the relay, and a later cut-over would give them up.`,
    {
      code: 'cut-over-done',
      hint: "Without '--before', the recorded cut-over is repeated. If it never counted, take its record out of '.outboxify/evidence.json' and make the rows pending that it marked.",
    },
  );
}

async function record(
  { context, options, tables, service, database }: OpsRun,
  { instant, marked }: CutOverResult,
): Promise<void> {
  const details = {
    instant,
    rows: marked,
    database: database.address,
    ...(options.force === undefined ? {} : { forced: options.force }),
  };
  await saveChanges(
    context,
    options,
    [addEvidence(context.workspace, { kind: 'cut-over', service, subject: displayName(tables, 'outbox'), details })],
    cutOverSummary(service, instant, marked),
  );
}

function print(run: OpsRun, result: CutOverResult): void {
  const {
    context: { out },
    options,
  } = run;
  const isWriting = options.write === true;
  if (options.format === 'json') {
    const { instant, marked, left } = result;
    out.print(
      JSON.stringify(
        { action: 'cut-over', outcome: outcomeOf(run), instant, rows: isWriting ? marked : left, left },
        null,
        2,
      ),
    );
    return;
  }
  if (!isWriting) {
    out.print(
      `${result.pending} pending rows from before ${result.instant} would be marked as delivered by the legacy publish.`,
    );
    out.note(
      "Run it again with '--write' to mark them. '--before <instant>' sets an earlier time; the best is when the last subscriber's inbox went live.",
    );
    return;
  }
  out.print(`${result.marked} rows from before ${result.instant} are marked as delivered by the legacy publish.`);
  if (result.left > 0)
    out.print(`${result.left} more are left, locked by another session or stored in the meantime: run it again.`);
  out.print(`OUTBOX_CUT_OVER_AT=${result.instant}`);
  out.note('The relay needs that setting; it leaves older rows alone.');
}
