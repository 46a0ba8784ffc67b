/** Tells whether the plan of one rewrite still holds once another has been made. */
import type { Analysis } from '../../analysis/analysis.js';
import { isWithin, type Span } from '../../core/place.js';
import type { UnverifiedRewrite } from '../engine/verification.js';
import { listHunks, type FileHunk } from './merge-file.js';

/** The code that a rewrite has read, and that which it edits. */
export interface Footprint {
  readonly rewrite: UnverifiedRewrite;
  /** Its handler or subscriber, and every function that this may run. */
  readonly functions: readonly Span[];
  readonly hunks: readonly FileHunk[];
}

export function findFootprint(analysis: Analysis, rewrite: UnverifiedRewrite): Footprint {
  const { subject, changes } = rewrite;
  // These paths also lead through hooks and listeners, which no call names.
  const onPaths = listPaths(rewrite).map((place) => (analysis.functionAt(place.span) ?? place).span);
  const functions = listReached(analysis, [subject.span, ...onPaths]);
  return { rewrite, functions, hunks: changes.flatMap((change) => listHunks(change)) };
}

/** Returns some code, and every function that it may run. */
export function listReached(analysis: Analysis, starts: readonly Span[]): readonly Span[] {
  const functions = new Map<string, Span>();
  const add = ({ span }: { readonly span: Span }): unknown => functions.set(`${span.file}:${span.start}`, span);
  for (const span of starts) add({ span });
  for (const span of functions.values())
    for (const { callee, deliveries = [] } of analysis.callsIn(span)) {
      const targets = callee.kind === 'project' ? callee.functions : [];
      // A helper such as `inTransaction(work)` runs the callbacks of all its callers. This one's are in its own code.
      targets.filter((each) => targets.length === 1 || !isInlineCallback(analysis, each.span)).forEach(add);
      for (const { listeners } of deliveries) listeners.forEach(add);
    }
  return [...functions.values()];
}

/** Returns a handler's writes and publishes, with the calls that lead to them. */
function listPaths({ promised }: UnverifiedRewrite): readonly { readonly span: Span }[] {
  const findings = promised.kind === 'handler' ? promised.findings : [];
  return findings.flatMap(({ publish, writes }) => [publish, ...writes]).flatMap((effect) => [effect, ...effect.path]);
}

function isInlineCallback(analysis: Analysis, span: Span): boolean {
  const around = analysis.functionAt({ ...span, start: span.start - 1 });
  return around !== null && analysis.callsIn(around.span).some((call) => isWithin(span, call.span));
}

export function runsSubjectOf(caller: Footprint, { rewrite: { subject } }: Footprint): boolean {
  return caller.functions.some((span) => isWithin(subject.span, span));
}

/** A scope in a function that it calls can lower a caller's protection, so its plan has to know that scope. */
export function waitsFor(caller: Footprint, callee: Footprint): boolean {
  if (caller.rewrite.hasOnlyGaps || !runsSubjectOf(caller, callee)) return false;
  if (!runsSubjectOf(callee, caller)) return true;
  // In a cycle of the call graph, the paths of the findings give the only order that there is.
  return leadsThrough(caller, callee) && !leadsThrough(callee, caller);
}

function leadsThrough(caller: Footprint, { rewrite: { subject } }: Footprint): boolean {
  return listPaths(caller.rewrite).some(({ span }) => isWithin(span, subject.span));
}

/** True if `later` has to be planned again, because `earlier` edits shared code in another way. */
export function dependsOn(later: Footprint, earlier: Footprint): boolean {
  const files = listPrunedFiles(earlier);
  if (listPrunedFiles(later).some((file) => files.includes(file))) return true;
  return earlier.hunks
    .filter(
      ({ key, span }) => !overlaps(span, earlier.rewrite.subject.span) && later.hunks.every((own) => own.key !== key),
    )
    .some(({ span }) => later.functions.some((each) => overlaps(each, span)));
}

/** The last handler to reach outbox-only also removes the publisher and the client that nothing uses any more. */
function listPrunedFiles({ rewrite: { promised } }: Footprint): readonly string[] {
  if (promised.kind !== 'handler' || promised.stage !== 'outbox-only') return [];
  return promised.findings.flatMap(({ publish }) => [publish, ...publish.path]).map(({ file }) => file);
}

export function overlaps(one: Span, other: Span): boolean {
  return one.file === other.file && one.start < other.end && other.start < one.end;
}
