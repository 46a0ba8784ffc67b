import { sortBacklog, type Backlog, type CutOverPlan, type CutOverResult } from '../../ops/cut-over.js';
import { unnotedTexts } from '../../plan/cut-over.js';
import { printable } from '../../report/text.js';
import { outcomeOf, type OpsRun } from './index.js';

/** A cut-over covers the rows of these types from before this instant. */
interface Extent {
  readonly instant: string;
  readonly types: readonly string[];
}

/** Returns how many rows a run with these options still has to change. */
export function countLeft({ options }: OpsRun, { sent, missed, unnoted }: Backlog): number {
  return sent + missed + (options.unnoted === undefined ? 0 : unnoted);
}

/** Prints what a dry run would do. */
export function printPlan(run: OpsRun, { instant, backlog }: CutOverPlan, types: readonly string[]): void {
  const { out } = run.context;
  const { close, deliver } = sortBacklog(run.options.unnoted ?? null);
  const sum = (kinds: readonly (keyof Backlog)[]): number => kinds.reduce((total, kind) => total + backlog[kind], 0);
  const result = { marked: sum(close), handedOver: sum(deliver), rest: backlog };
  if (run.options.format === 'json') return printJson(run, { instant, types }, result);
  if (types.length === 0) return printNoRoute(run);
  out.print(`${result.marked} pending rows from before ${instant} would be marked as sent by the direct publish.`);
  if (result.handedOver > 0)
    out.print(`${result.handedOver} rows without a confirmed send would be left to the relay.`);
  printUnnoted(run, backlog);
  printTypes(run, types);
  out.note(
    "Run it again with '--write' to change the rows. '--before <instant>' sets an earlier time; the best is when the last subscriber's inbox went live.",
  );
}

export function printResult(run: OpsRun, { instant, types }: Extent, result: CutOverResult): void {
  const { out } = run.context;
  if (run.options.format === 'json') return printJson(run, { instant, types }, result);
  if (types.length === 0) return printNoRoute(run);
  const { marked, handedOver, rest } = result;
  const left = countLeft(run, rest);
  out.print(`${marked} rows from before ${instant} are marked as sent by the direct publish.`);
  if (handedOver > 0)
    out.print(`${handedOver} rows without a confirmed send stay pending: the relay will deliver them.`);
  if (left > 0) out.print(`${left} more are left, locked by another session or stored in the meantime: run it again.`);
  printUnnoted(run, rest);
  printTypes(run, types);
  out.print(`OUTBOX_CUT_OVER_AT=${instant}`);
  out.note('The relay needs that setting; it leaves older rows alone.');
}

function printNoRoute({ context: { out }, service }: OpsRun): void {
  out.print(`'${service}' has no route, so the cut-over changes nothing. Run it after a rewrite to dual-publish.`);
}

function printTypes({ context: { out }, service }: OpsRun, types: readonly string[]): void {
  out.print(`This covers only the types of '${service}': ${types.map((type) => `'${printable(type)}'`).join(', ')}.`);
}

function printUnnoted({ context: { out }, options }: OpsRun, { unnoted }: Backlog): void {
  if (unnoted === 0 || options.unnoted !== undefined) return;
  out.print(
    [
      `The cut-over cannot tell whether ${unnoted} ${unnoted === 1 ? 'row was' : 'rows were'} sent: the code that stored them does not record its sends, like that of outboxify 0.2.0 and earlier.`,
      'They stay pending, and the relay leaves them alone, until you run this again with one of:',
      `  --unnoted close     ${unnotedTexts.close}`,
      `  --unnoted deliver   ${unnotedTexts.deliver}`,
    ].join('\n'),
  );
}

function printJson(run: OpsRun, { instant, types }: Extent, { marked, handedOver, rest }: CutOverResult): void {
  const unnoted = run.options.unnoted === undefined ? rest.unnoted : 0;
  const result = { instant, rows: marked, left: countLeft(run, rest), handedOver, unnoted, types };
  run.context.out.print(JSON.stringify({ action: 'cut-over', outcome: outcomeOf(run), ...result }, null, 2));
}
