import { isDeepStrictEqual } from 'node:util';
import type { Catalog } from '../../adapters/catalog.js';
import type { ResolvedCall } from '../../core/finding.js';
import type { Place } from '../../core/place.js';
import type { FileFacts } from '../../ir/facts.js';
import type { Frontend } from '../../ir/frontend.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';
import type { ProgramAnalysis } from '../findings/analyse-program.js';
import { byPlace } from '../findings/findings.js';
import type { Unit } from '../interpreter/dependencies.js';
import type { Part } from '../interpreter/partial.js';
import { decoratorCode } from '../symbols/decorator-keys.js';
import type { Program } from '../symbols/program.js';
import type { Placed } from '../symbols/tokens.js';
import { findAffectedEntries } from './affected-entries.js';
import { inertCallsIn, isInEdit, mayCallOwnName } from './edited-calls.js';
import { compareVersions, mentions, type EditedFile, type Edits } from './edited-file.js';
import { mergeCalls, type IsInert } from './merge-calls.js';
import { ITERATING, observe } from './observations.js';
import { indexedCodeOf, resolvesOtherNames } from './outline.js';
import { withMovedPositions } from './positions.js';

/** The project as it is now, and how to analyse another version of it. */
export interface Analyser {
  readonly workspace: Workspace;
  readonly program: Program;
  readonly catalog: Catalog;
  readonly frontend: Pick<Frontend, 'read'>;
  readonly link: (facts: ReadonlyMap<string, FileFacts>) => Program;
  readonly run: (workspace: Workspace, program: Program, part?: Part) => ProgramAnalysis;
}

/**
 * Returns the analysis after an edit, given the one before it and the earlier texts of the edited files. Null: the
 * whole analysis must be repeated.
 *
 * Entries share the interpreter's heap, so the result of one cannot be swapped for a new one. Instead, the entries that
 * have read the edited code run on both versions. If they do the same, the cached result holds at its new positions.
 */
export function updateAnalysis(
  cached: ProgramAnalysis,
  oldTexts: ReadonlyMap<string, string>,
  analyser: Analyser,
): ProgramAnalysis | null {
  const { workspace, catalog, link, run } = analyser;
  // A run leaves memos on its program, and the whole analysis may still follow.
  const program = link(analyser.program.files);
  const { dependencies } = cached;
  const edits = cached.notAnalysed.length > 0 ? null : compareFiles(oldTexts, analyser);
  if (edits === null) return null;
  const changedFiles = new Set(edits.keys());
  const isChanged = ({ file, start }: Unit): boolean =>
    edits.get(file)?.changed.some((fact) => fact.start === start) === true;
  if (dependencies.inspected.some((unit) => isChanged(dependencies.units[unit] as Unit))) return null;

  const oldProgram = link(
    new Map([...program.files].map(([file, facts]) => [file, edits.get(file)?.before.facts ?? facts])),
  );
  // The value of a decorator is computed once, for all entries.
  const isEdited = ({ file, expression }: Placed): boolean =>
    edits.get(file)?.changed.some(({ start, end }) => start <= expression.start && expression.start < end) === true;
  if (decoratorCode(oldProgram).some(isEdited)) return null;
  const isEffectName = (name: string): boolean => catalog.isEffectName(name) && !ITERATING.has(name);
  const isSought = (name: string): boolean => dependencies.sought.includes(name) || isEffectName(name);
  for (const file of changedFiles)
    if (
      indexedCodeOf({ program: oldProgram, catalog }, file, isSought) !==
      indexedCodeOf({ program, catalog }, file, isSought)
    )
      return null;
  if (resolvesOtherNames(oldProgram, program, catalog)) return null;
  const wasInert = inertCallsIn(oldProgram, edits);
  const whole = toNewPositions(cached, edits, wasInert);
  if (whole === null || whole.calls.some((call) => mayCallOwnName(call, edits, workspace))) return null;
  const entries = findAffectedEntries(dependencies, changedFiles, isChanged, 'compare')?.entries;
  if (entries === undefined) return null;

  const sides = {
    catalog,
    changedFiles,
    ownNames: new Set([...edits.values()].flatMap(({ ownNames }) => [...ownNames])),
  };
  const move = (file: string, offset: number): number | null => {
    const edit = edits.get(file);
    return edit === undefined ? offset : edit.positions.start(offset);
  };
  const old = observe({ ...sides, program: oldProgram, move });
  const now = observe({ ...sides, program, move: (_, offset) => offset });
  const before = toNewPositions(
    run(overlay(workspace, oldTexts), oldProgram, { entries, observer: old.observer }),
    edits,
    wasInert,
  );
  if (before === null) return null;
  // A report quotes code, and only what the part quotes too is compared.
  const compared = new Set(quotesOf(before, edits));
  if (!quotesOf(whole, edits).every((quote) => compared.has(quote))) return null;
  const after = run(workspace, program, { entries, observer: now.observer });
  if (after.notAnalysed.length > 0 || !isDeepStrictEqual(old.seen, now.seen)) return null;
  if (!isDeepStrictEqual(reportOf(before), reportOf(after))) return null;
  // The whole analysis knows more values than a part, so the edit may turn such a call into a write or a publish.
  const mayHaveEffect = ({ callee }: ResolvedCall): boolean =>
    callee.kind === 'unknown' && callee.isOfLanguage !== true && isEffectName(callee.text);
  if (after.calls.some((call) => isInEdit(call, edits) && mayHaveEffect(call))) return null;
  const calls = mergeCalls(
    { whole: whole.calls, before: before.calls, after: after.calls },
    (call) => isInEdit(call, edits),
    inertCallsIn(program, edits),
  );
  return calls === null ? null : { ...whole, calls, findings: whole.findings.toSorted(byPlace) };
}

function compareFiles(oldTexts: ReadonlyMap<string, string>, { workspace, program, frontend }: Analyser): Edits | null {
  const edits = new Map<string, EditedFile>();
  for (const [file, text] of oldTexts) {
    const reading = frontend.read(file, text);
    if (!('facts' in reading)) return null;
    const isNamedElsewhere = (name: string): boolean =>
      [...program.files.keys()].some(
        (other) =>
          other !== file && [workspace.read(other), oldTexts.get(other)].some((each) => mentions(each ?? '', name)),
      );
    const after = { text: workspace.read(file) ?? '', facts: program.facts(file) };
    const edit = compareVersions({ text, facts: reading.facts }, after, isNamedElsewhere);
    if (edit === null) return null;
    edits.set(file, edit);
  }
  return edits;
}

/** Leaves out the inert calls that the edit has removed. Null: it has removed something else that the analysis names. */
function toNewPositions(analysis: ProgramAnalysis, edits: Edits, isInert: IsInert): ProgramAnalysis | null {
  const maps = new Map([...edits].map(([file, { positions }]) => [file, positions]));
  const calls = analysis.calls.filter(
    (call) => !maps.has(call.span.file) || withMovedPositions(call, maps) !== null || !isInert(call),
  );
  return withMovedPositions({ ...analysis, calls }, maps);
}

/** Returns the texts of a report, at its new positions, that lie in a changed function. */
function quotesOf({ findings, unresolved }: ProgramAnalysis, edits: Edits): readonly string[] {
  const isChanged = ({ file, line }: Place): boolean => {
    const edit = edits.get(file);
    const lineAt = (offset: number): number => edit?.after.text.slice(0, offset).split('\n').length ?? 0;
    return edit?.changedNow.some(({ start, end }) => lineAt(start) <= line && line <= lineAt(end)) === true;
  };
  return [...findings.flatMap(({ witness }) => witness), ...unresolved]
    .filter(isChanged)
    .map((each) => JSON.stringify(each));
}

function reportOf({ findings, safe, subscribers, stored, unresolved, notAnalysed }: ProgramAnalysis): unknown {
  return [findings, safe, subscribers, stored, unresolved, notAnalysed];
}
