import type { ServiceConfig } from '../../core/config.js';
import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { CutOverResult } from '../../ops/cut-over.js';
import type { OutboxOperations } from '../../ops/operations.js';
import { serviceFacts } from '../../plan/facts.js';
import { readOwnTypes } from '../../plan/own-types.js';
import { printable } from '../../report/text.js';
import { displayName } from '../../sql/identifiers.js';
import { addEvidence, evidenceFile, readEvidence, type EvidenceRecord } from '../../workspace/evidence.js';
import { resolveServices } from '../../workspace/services.js';
import { assertCanSave, saveChanges } from '../git/save.js';
import { cutOverSummary } from '../git/summaries.js';
import { analyseProject } from '../analyse.js';
import { projectFacts } from '../facts.js';
import { passesCutOverGate } from './cut-over-gate.js';
import { countLeft, printPlan, printResult } from './cut-over-report.js';
import { batchOptions, type OpsRun } from './index.js';
import { readTypesForRelay } from './types-for-relay.js';

/**
 * `ops cut-over`: closes the rows from before the instant that the legacy publish has sent. The relay would deliver them a
 * second time, and subscribers without an inbox record of them would process them twice. It delivers the others.
 */
export async function runCutOver(run: OpsRun): Promise<ExitCode> {
  const { context, options, database } = run;
  const { out } = context;
  const ownTypes = readTypesOfService(run);
  const facts = projectFacts(context, await analyseProject(context));
  if (!passesCutOverGate(run, facts)) return exitCode.findings;
  const outbox = await database.outbox(ownTypes);
  const recorded = await recordedInstant(run, outbox);
  const plan = await outbox.planCutOver({
    before: options.before ?? recorded,
    typesForRelay: await readTypesForRelay(run, facts),
  });
  if (recorded !== null && Date.parse(plan.instant) > Date.parse(recorded)) throw alreadyDone(recorded);
  if (plan.waiting !== null)
    out.note(
      `The instant is when the first '${printable(plan.waiting)}' was stored: nothing but the relay delivers it.`,
    );
  await noteOtherTypes(run, ownTypes);
  if (options.write !== true) {
    printPlan(run, plan, ownTypes);
    return exitCode.ok;
  }
  // A record would fix the instant for the routes that the service gets later.
  if (ownTypes.length === 0) {
    printResult(run, { instant: plan.instant, types: ownTypes }, { marked: 0, handedOver: 0, rest: plan.backlog });
    return exitCode.ok;
  }
  // Marked rows cannot be taken back, so git is checked first.
  await assertCanSave(context.cwd, options, [evidenceFile]);
  const { instant } = plan;
  const order = {
    instant,
    unnoted: options.unnoted ?? null,
    clears: process.env['OUTBOX_CLEAR_SENT'] !== 'off',
    keepsNotes: serviceFacts(facts, run.service)?.recovery != null,
  };
  const result = await outbox.cutOver(order, batchOptions(run, 'rows changed'));
  out.progress(null);
  // Another service that shares the table may have marked the rows already.
  const last = recordsOf(run).findLast(
    ({ service, details }) => service === run.service && details['instant'] === instant,
  );
  const isRecorded = last !== undefined && (last.details['unnoted'] ?? 0) === result.rest.unnoted;
  if (result.marked + result.handedOver > 0 || !isRecorded) await record(run, instant, result);
  printResult(run, { instant, types: ownTypes }, result);
  return countLeft(run, result.rest) > 0 ? exitCode.findings : exitCode.ok;
}

async function noteOtherTypes({ context, database, service }: OpsRun, ownTypes: readonly string[]): Promise<void> {
  const waiting = (await database.readFigures()).outbox?.types ?? [];
  const others = waiting.filter(({ type, pending }) => pending > 0 && !ownTypes.includes(type));
  if (others.length > 0)
    context.out.note(
      `Rows of ${others.map(({ type }) => `'${printable(type)}'`).join(', ')} stay pending: '${service}' has no route for them.`,
    );
}

/** Returns the only types whose rows the cut-over may change: another service may share the table. */
function readTypesOfService(run: OpsRun): readonly string[] {
  const service = findService(run);
  const types = readOwnTypes(run.context.workspace, service);
  if (types !== null) return types;
  throw new ToolError(`The message types of '${service.name}' cannot be read from its routes, so no row was changed.`, {
    code: 'types-unreadable',
    hint: `Write the type of each route in '${service.outbox}' as a string literal, or in PHP as 'Name::class'.`,
  });
}

function findService({ context, service }: OpsRun): ServiceConfig {
  const services = resolveServices(context.workspace, context.config);
  const found = services.find(({ name }) => name === service);
  if (found !== undefined) return found;
  const names = services.map(({ name }) => `'${name}'`).join(', ');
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
function recordsOf({ context, database, tables, service }: OpsRun): readonly EvidenceRecord[] {
  const subject = displayName(tables, 'outbox');
  return readEvidence(context.workspace).filter(
    ({ kind, details, ...item }) =>
      kind === 'cut-over' &&
      item.service === service &&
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
  instant: string,
  result: CutOverResult,
): Promise<void> {
  const { marked, handedOver, rest } = result;
  const details = {
    instant,
    rows: marked,
    ...(handedOver === 0 ? {} : { handedOver }),
    ...(rest.unnoted === 0 ? {} : { unnoted: rest.unnoted }),
    database: database.address,
    ...(options.force === undefined ? {} : { forced: options.force }),
  };
  await saveChanges(
    context,
    options,
    [addEvidence(context.workspace, { kind: 'cut-over', service, subject: displayName(tables, 'outbox'), details })],
    cutOverSummary(service, instant, result),
  );
}
