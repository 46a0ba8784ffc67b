import { isForOutbox, type Finding, type FindingKind } from '../core/finding.js';
import { listNotRead } from '../core/not-read.js';
import { canLoseEvent } from '../core/protection.js';
import type { ScanResult } from '../core/report.js';

/** The numbers of a scan, counted in handlers: a handler with two publishes is one. */
export interface Figures {
  readonly lost: number;
  readonly phantom: number;
  /** Handlers whose events stay in the process. */
  readonly inProcess: number;
  /** Handlers of which only the names of packages say that they write and publish. */
  readonly guessed: number;
  /** Handlers with evidence that a message does not announce the write. */
  readonly lowered: number;
  /** Handlers with a message that its broker would not keep either. */
  readonly notKept: number;
  /** Handlers that a comment leaves on purpose, in whole or in part. */
  readonly ignored: number;
  /** Rewritten handlers that a crash can still cost their event. */
  readonly gaps: number;
  /** The same, but only in a run whose write commits early. */
  readonly conditional: number;
  /** Handlers that store and still publish themselves. */
  readonly dual: number;
  readonly safe: number;
  /** False: something was not read or not resolved, and may hold more. */
  readonly isComplete: boolean;
  /** False: no ORM that is read was found, so that a publish without a write says nothing. */
  readonly knowsWrites: boolean;
}

export function countFigures(result: ScanResult): Figures {
  const { safe, unresolved, stacks } = result;
  const findings = result.findings.filter(({ ignored }) => ignored === undefined);
  return {
    isComplete: listNotRead(result).length + unresolved.length === 0,
    knowsWrites: stacks.hasOrm,
    lost: countHandlers(findings, (finding) => isOpen(finding, 'lost-event')),
    phantom: countHandlers(findings, (finding) => isOpen(finding, 'phantom-event')),
    inProcess: countHandlers(findings, (finding) => isLegacy(finding) && finding.publish.transport === 'in-process'),
    guessed: countHandlers(
      findings,
      (finding) => isLegacy(finding) && finding.publish.transport !== 'in-process' && !isForOutbox(finding),
    ),
    lowered: countHandlers(findings, ({ warning }) => warning !== undefined && warning.reason !== 'not-kept'),
    notKept: countHandlers(findings, ({ warning }) => warning?.reason === 'not-kept'),
    ignored: countHandlers(result.findings, ({ ignored }) => ignored !== undefined),
    gaps: countHandlers(findings, ({ protection }) => protection === 'gap'),
    conditional: countHandlers(findings, ({ protection }) => protection === 'conditional'),
    dual: countHandlers(findings, ({ stage, protection }) => stage === 'dual-publish' && !canLoseEvent(protection)),
    safe: safe.length,
  };
}

/** Whether an event can still be lost or be a phantom. */
function isOpen(finding: Finding, wanted: FindingKind): boolean {
  return finding.kind === wanted && isLegacy(finding) && isForOutbox(finding) && finding.warning === undefined;
}

function isLegacy({ stage }: Finding): boolean {
  return stage === 'legacy';
}

function countHandlers(findings: readonly Finding[], isCounted: (finding: Finding) => boolean): number {
  return new Set(findings.filter(isCounted).map(({ handler }) => `${handler.file}\0${handler.line}\0${handler.name}`))
    .size;
}

/** `14 handlers can lose an event, 3 can announce one that never happened, 22 publishes are safe.` */
export function figuresSentence({
  lost,
  phantom,
  inProcess,
  guessed,
  lowered,
  notKept,
  ignored,
  gaps,
  conditional,
  dual,
  safe,
  isComplete,
  knowsWrites,
}: Figures): string {
  const parts: string[] = [];
  if (lost > 0) parts.push(`${count(lost, 'handler')} can lose an event`);
  if (phantom > 0)
    parts.push(
      `${parts.length === 0 ? count(phantom, 'handler') : formatCount(phantom)} can announce one that never happened`,
    );
  if (inProcess > 0)
    parts.push(
      `${parts.length === 0 ? count(inProcess, 'handler') : formatCount(inProcess)} can lose or announce an event that stays in the process`,
    );
  if (guessed > 0)
    parts.push(
      `${parts.length === 0 ? count(guessed, 'handler') : formatCount(guessed)} may write and publish, by the names of the packages they call`,
    );
  if (lowered > 0)
    parts.push(
      `${parts.length === 0 ? count(lowered, 'handler') : formatCount(lowered)} ${lowered === 1 ? 'publishes' : 'publish'} a message that does not seem to announce the write`,
    );
  if (notKept > 0)
    parts.push(
      `${parts.length === 0 ? count(notKept, 'handler') : formatCount(notKept)} can lose a message that the broker would not keep either`,
    );
  if (ignored > 0)
    parts.push(
      `${parts.length === 0 ? count(ignored, 'handler') : formatCount(ignored)} ${ignored === 1 ? 'is' : 'are'} left on purpose`,
    );
  if (gaps > 0)
    parts.push(`${parts.length === 0 ? count(gaps, 'handler') : formatCount(gaps)} can still lose an event in a gap`);
  if (conditional > 0)
    parts.push(
      `${parts.length === 0 ? count(conditional, 'handler') : formatCount(conditional)} can lose an event only in a run that commits early`,
    );
  if (dual > 0)
    parts.push(
      `${parts.length === 0 ? count(dual, 'handler') : formatCount(dual)} ${dual === 1 ? 'stores' : 'store'} the event and still ${dual === 1 ? 'publishes' : 'publish'} it`,
    );
  if (parts.length === 0 && !isComplete)
    parts.push('in what could be read, no handler can lose an event or announce one that never happened');
  else if (parts.length === 0) parts.push('no handler can lose an event or announce one that never happened');
  if (safe > 0 && !knowsWrites)
    parts.push(`${count(safe, 'publish', 'publishes')} ${safe === 1 ? 'has' : 'have'} no write that could be seen`);
  else if (safe > 0) parts.push(`${count(safe, 'publish', 'publishes')} ${safe === 1 ? 'is' : 'are'} safe`);
  const sentence = `${parts.join(', ')}.`;
  return sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

/** Relates the figures to the findings that are listed. Null if each handler has one finding. */
export function totalsSentence(result: ScanResult): string | null {
  const { findings } = result;
  const handlers = countHandlers(findings, () => true);
  if (handlers === findings.length) return null;
  const { lost, phantom, inProcess, guessed, lowered, notKept, ignored, gaps, conditional, dual } =
    countFigures(result);
  const overlaps =
    lost + phantom + inProcess + guessed + lowered + notKept + ignored + gaps + conditional + dual > handlers;
  const totals = `In all: ${count(findings.length, 'finding')} in ${count(handlers, 'handler')}.`;
  return overlaps ? `${totals} A handler counts once for each kind that it has.` : totals;
}

/** `1,204 files, 0.9 s.` */
export function statsSentence({ stats }: ScanResult): string {
  return `${count(stats.files, 'file')}, ${(stats.milliseconds / 1000).toFixed(1)} s.`;
}

export function count(number: number, one: string, many = `${one}s`): string {
  return `${formatCount(number)} ${number === 1 ? one : many}`;
}

function formatCount(number: number): string {
  return number.toLocaleString('en-US');
}

/** Splits the findings wherever the file changes, so their order stays. */
export function byFile(findings: readonly Finding[]): readonly (readonly [string, readonly Finding[]])[] {
  const runs: [string, Finding[]][] = [];
  for (const finding of findings) {
    const last = runs.at(-1);
    if (last?.[0] === finding.handler.file) last[1].push(finding);
    else runs.push([finding.handler.file, [finding]]);
  }
  return runs;
}
