/**
 * Plans the undo of a TypeScript rewrite from its undo record. Rewrites can be undone in any order, but they share
 * edits: two handlers may rely on one `capture(…)` in a common publisher. So an undo takes back only what no other
 * rewrite needs, and saves the rest in a new record, from which a later undo removes it.
 * - A part is one hunk of the rewrite, with its place: the function around it.
 * - Wraps are calls such as `enlist(repo)` and `capture(bus, client)` in the code that a scope runs.
 * - A remainder is the record of what an undo had to leave. Its stage is `keptStage`.
 */
import type { Config } from '../../../core/config.js';
import { ToolError } from '../../../core/errors.js';
import { REWRITE_CALL } from '../../../core/scope-names.js';
import { ts } from '../../../core/typescript.js';
import { lineOf } from '../../../editing/ast.js';
import { readBytes } from '../../../workspace/folder.js';
import { libraryOutboxes } from '../../../workspace/library-outboxes.js';
import type { Change } from '../../../workspace/sink.js';
import { filesIn, overlay, type Workspace } from '../../../workspace/workspace.js';
import { isSource, projectOf } from '../../../editing/project.js';
import { importsFile, undoEntry } from './entry.js';
import { bodyOf, isWhole, locate, revert, toFileUndo, type FileUndo, type PlacedHunk } from './file-undo.js';
import { applyHunks, type Hunk } from '../../engine/hunks.js';
import { placesInScopes, placesOfNotedSends, offersClientOfScope } from './other-scopes.js';
import { placeOf } from './places.js';
import { findStore, leftover } from './undo-leftovers.js';
import {
  hash,
  isLeftAs,
  keepsScope,
  keptStage,
  recordText,
  toUndoFile,
  undoRecords,
  changedSince,
  textAfter,
  type UndoFile,
  type UndoRecord,
  type UndoPlan,
} from '../../engine/undo-records.js';
import { keepingWraps } from './wraps.js';
import { isPhp } from '../../engine/languages.js';
import { isEntry } from '../../../workspace/entry.js';
import { joinPath } from '../../../workspace/paths.js';

/** Returns the hunk by which a part goes; null if it stays. */
type PartChoice = (part: PlacedHunk, undo: FileUndo) => Hunk | null;

/** The new texts by file (null: deleted), and what is still to be taken back. */
interface UndoOutcome {
  readonly texts: ReadonlyMap<string, string | null>;
  readonly rest: readonly UndoFile[];
}

const SCOPE = new RegExp(REWRITE_CALL, 'g');
const HIDING = /\b(?:private|protected) /g;
const CAPTURE = /\bcapture(?:Call)?\(/g;
/** The call that tells recovery, which resends stored events, how to reach a broker's client. */
const OFFER = /\brecoverWith\(/g;
/** The calls that mark a function as the rewritten handler or subscriber itself, and not a helper of it. */
const SUBJECT_MARKER = new RegExp(
  String.raw`${REWRITE_CALL.source}|\b(?:store|storeAll|isFirstDelivery|skipDuplicates)\(`,
  'g',
);

/**
 * Returns the changes that take a rewrite back. What other rewrites use of it stays, in a record of its own, and goes
 * with the undo of the last of them. Several undos in a row can share one `neededByOthers`, from `findNeededPlaces`.
 */
export function planUndo(
  workspace: Workspace,
  config: Config,
  record: UndoRecord,
  neededByOthers?: ReadonlySet<string>,
): UndoPlan {
  const texts = new Map<string, string | null>();
  const current = (): Workspace => overlay(workspace, new Map(texts));
  /** Adds an outcome's texts to the plan, and returns what it has left to take back. */
  const apply = (outcome: UndoOutcome): readonly UndoFile[] => {
    for (const [file, text] of outcome.texts) texts.set(file, text);
    return outcome.rest;
  };
  const others = undoRecords(workspace).filter(({ path, file }) => path !== record.path && !isPhp(file));
  const remainders = others.filter(({ stage }) => stage === keptStage);
  const undos = editedFiles(record);
  // The places of the undone handler or subscriber itself.
  const subjectPlaces = new Set(
    undos.flatMap(({ parts }) => parts.filter(({ hunk }) => removes(hunk, SUBJECT_MARKER)).map(({ place }) => place)),
  );
  // True if only a later stage is taken back. The scope then stays, and every hunk of the record must go.
  const keepsItsScope = keepsScope(record);
  const neededPlaces = keepsItsScope
    ? new Set<string>()
    : (neededByOthers ?? findNeededPlaces(workspace, config, [record]));
  // A capture that stays for another scope still needs its client offered to recovery.
  const keepsCapture = undos.some(({ parts }) =>
    parts.some(({ place, hunk }) => neededPlaces.has(place) && removes(hunk, CAPTURE)),
  );
  const isOfferNeeded = (file: string, hunk: Hunk): boolean =>
    !keepsItsScope && offersClientOfScope(workspace, file, hunk, (scope) => removesScope(scope, undos));
  // A later rewrite may have added its offer to the same constructor. This one then goes once that has.
  const enclosesOtherOffer = ({ place, hunk }: PlacedHunk, undo: FileUndo): boolean =>
    locate(undo, workspace.read(undo.file) ?? '', [hunk]) === null &&
    editedFiles({ files: others.flatMap(({ files }) => files.filter(({ file }) => file === undo.file)) })
      .flatMap(({ parts }) => parts)
      .some((other) => other.place === place && removes(other.hunk, OFFER));
  const choose: PartChoice = (part, undo) => {
    const { file } = undo;
    const isOffer = removes(part.hunk, OFFER) && !subjectPlaces.has(part.place);
    if (isOffer && (keepsCapture || isOfferNeeded(file, part.hunk) || enclosesOtherOffer(part, undo))) return null;
    if (exposesNeededField(part, neededPlaces)) return null;
    if (!neededPlaces.has(part.place)) return part.hunk;
    if (!subjectPlaces.has(part.place)) return null;
    const ofPlace = undo.parts.filter(({ place }) => place === part.place).map(({ hunk }) => hunk);
    return keepingWraps(part.hunk, ofPlace) ?? refuseWraps(file);
  };
  // For each remainder, its files that are still to be taken back.
  const pendingFiles = new Map(remainders.map((each) => [each, each.files]));
  // A remainder that stayed for this rewrite's sake may have changed this one's lines. Then it has to go first.
  if (!keepsItsScope && undos.some((undo) => hasLostHunk(workspace, undo, choose)))
    for (const each of remainders) pendingFiles.set(each, apply(takeRemainder(current(), each, neededPlaces)));
  const start = texts.size === 0 ? workspace : current();
  const rest = apply(takeBack(start, record, choose, (part) => keepsItsScope || subjectPlaces.has(part.place)));
  texts.set(record.path, null);
  if (keepsItsScope)
    for (const other of others.filter(({ stage }) => stage === 'outbox-only'))
      apply(restoreDeclarations(workspace, current(), record, other));
  const name = `${keptStage}-${hash(JSON.stringify(rest)).slice(0, 8)}.json`;
  const kept = { ...record, stage: keptStage, path: record.path.replace(/[^.]+\.json$/, name) };
  pendingFiles.set(kept, rest);
  // Take back what the remainders no longer need, until nothing changes: one can be the last user of another.
  for (let isChanging = !keepsItsScope && remainders.length > 0; isChanging;) {
    const before = JSON.stringify([...texts]);
    for (const [each, files] of pendingFiles)
      pendingFiles.set(each, apply(takeRemainder(current(), { ...each, files }, neededPlaces)));
    isChanging = JSON.stringify([...texts]) !== before;
  }
  for (const [each, files] of pendingFiles) texts.set(each.path, files.length === 0 ? null : recordText(each, files));
  return { record, changes: toChanges(workspace, texts), kept: (pendingFiles.get(kept) ?? []).map(({ file }) => file) };
}

/** Returns the functions, as `placeOf` names them, whose edits other rewrites rely on. */
export function findNeededPlaces(
  workspace: Workspace,
  config: Config,
  undone: readonly UndoRecord[],
): ReadonlySet<string> {
  const others = undoRecords(workspace).filter(
    ({ path, file }) => !isPhp(file) && undone.every((each) => each.path !== path),
  );
  const undos = undone.flatMap(editedFiles);
  return new Set([
    ...placesInScopes(workspace, config, (scope) => removesScope(scope, undos)),
    ...placesOfNotedSends(workspace, config, undone, others),
    ...placesOfWrappers(undone, others),
  ]);
}

/**
 * Returns the places that keep their `fromMessage(…)`. The first inbox of a subscriber behind a wrapper function adds
 * that call to the wrapper, and later inboxes rely on it.
 */
function placesOfWrappers(undone: readonly UndoRecord[], others: readonly UndoRecord[]): readonly string[] {
  if (!others.some(({ stage }) => stage === 'inbox')) return [];
  return [...undone, ...others.filter(({ stage }) => stage === keptStage)]
    .flatMap(editedFiles)
    .flatMap(({ parts }) => parts.filter(({ hunk }) => removes(hunk, /\bfromMessage\(/g)).map(({ place }) => place));
}

/** Whether a hunk that is to go can no longer be found in its file. */
function hasLostHunk(workspace: Workspace, undo: FileUndo, choose: PartChoice): boolean {
  const hunks = undo.parts.flatMap((part) => choose(part, undo) ?? []);
  return locate(undo, workspace.read(undo.file) ?? '', hunks) === null;
}

function toChanges(workspace: Workspace, texts: UndoOutcome['texts']): readonly Change[] {
  return [...texts]
    .map(([file, after]) => ({ file, before: workspace.read(file), after }))
    .filter(({ before, after }) => before !== after);
}

/** Whether taking a hunk back leaves fewer matches of a call. */
function removes({ from, to }: Hunk, call: RegExp): boolean {
  return (from.join().match(call)?.length ?? 0) > (to.join().match(call)?.length ?? 0);
}

/** True for a field that was made public, in a class that another rewrite uses. Its handler may open a transaction on it. */
function exposesNeededField({ place, hunk }: PlacedHunk, neededPlaces: ReadonlySet<string>): boolean {
  const owner = `${place.replace(/\.constructor$/, '')}.`;
  const isExposing = removes({ ...hunk, from: hunk.to, to: hunk.from }, HIDING);
  return isExposing && [...neededPlaces].some((each) => each.startsWith(owner));
}

/** The callbacks of one function have one place, so a scope's call also has to be on a line that the undo takes back. */
function removesScope(scope: ts.Node, undos: readonly FileUndo[]): boolean {
  const { fileName, text } = scope.getSourceFile();
  const place = placeOf(scope);
  return undos.some((undo) => {
    const hunks = undo.parts
      .filter((part) => part.place === place && removes(part.hunk, SCOPE))
      .map(({ hunk }) => hunk);
    if (hunks.length === 0) return false;
    const located = ts.isCallExpression(scope) ? locate(undo, text, hunks) : null;
    if (located === null) return true;
    const line = bodyOf(fileName, text).indexes.indexOf(lineOf(scope) - 1);
    return located.some(({ start, from }) => start <= line && line < start + from.length);
  });
}

function refuseWraps(file: string): never {
  throw new ToolError(
    `Another scope runs this code in '${file}', and needs wraps that cannot be separated from the rewrite.`,
    {
      code: 'changed-since',
      hint: 'Undo the handler or subscriber that calls it first, or remove the scope by hand and leave the wraps. No file was changed.',
      file,
    },
  );
}

/** Returns the hunks for each file that a rewrite edited. New files and the generated entry file are handled apart. */
function editedFiles({ files }: Pick<UndoRecord, 'files'>): readonly FileUndo[] {
  return files.flatMap(({ file, before, patch }) => {
    if (before === null || isEntry(file, before)) return [];
    const after = textAfter(before, patch);
    if (after === null) throw changedSince(file, 'its undo record does not fit it');
    return toFileUndo({ file, before, after });
  });
}

/**
 * Takes back the chosen parts of a record. A part that is not required to go stays if other code still uses it, as with
 * a parameter or an injected property. Such parts are kept or removed together for each member (a function's name).
 */
function takeBack(
  workspace: Workspace,
  record: UndoRecord,
  choose: PartChoice,
  isRequired: (part: PlacedHunk) => boolean,
): UndoOutcome {
  const undos = editedFiles(record);
  const chosen = new Map(undos.flatMap((undo) => undo.parts.map((part) => [part, choose(part, undo)] as const)));
  const members = new Set(
    [...chosen].flatMap(([part, hunk]) => (hunk === null || isRequired(part) ? [] : part.member)),
  );
  const attempt = (staying: ReadonlySet<string>): UndoOutcome =>
    revertFiles(workspace, record, undos, (part) => {
      if (staying.has(part.member) && !isRequired(part)) return null;
      return chosen.get(part) ?? null;
    });
  const isClean = ({ texts }: UndoOutcome): boolean =>
    leftover(overlay(workspace, texts), toChanges(workspace, texts)) === null;
  const whole = attempt(new Set());
  if (members.size === 0 || isClean(whole)) return withoutNewFiles(workspace, record, whole);
  // A helper can lose its parameter once the helpers that call it have lost theirs.
  for (let size = -1; size !== members.size;) {
    size = members.size;
    for (const member of [...members])
      if (isClean(attempt(new Set([...members].filter((other) => other !== member))))) members.delete(member);
  }
  return withoutNewFiles(workspace, record, attempt(members));
}

function revertFiles(
  workspace: Workspace,
  { files }: UndoRecord,
  undos: readonly FileUndo[],
  hunkOf: (part: PlacedHunk) => Hunk | null,
): UndoOutcome {
  const texts = new Map<string, string | null>();
  const rest: UndoFile[] = [];
  const needs = {
    isStored: (type: string) => findStore(overlay(workspace, new Map(texts)), new Set([type])) !== null,
    hasLibrary: libraryOutboxes(workspace).length > 0,
  };
  // Routes come last, when it is known which events are still stored.
  const rank = ({ file }: FileUndo): number => Number(/(?:^|\/)routes\.ts$/.test(file));
  for (const undo of undos.toSorted((a, b) => rank(a) - rank(b))) {
    const { file, before } = undo;
    const present = workspace.read(file);
    if (present === null) throw changedSince(file, 'it is gone');
    const now = isAsLeft(workspace, files, file) ? undo.after : present;
    const hunks = undo.parts.flatMap((part) => hunkOf(part) ?? []);
    const text = revert(undo, now, hunks, needs);
    texts.set(file, text);
    if (!isWhole(undo, text, hunks)) rest.push(toUndoFile({ file, before, after: applyHunks(undo.body, hunks) }));
  }
  return { texts, rest };
}

/** Whether a file is still as the rewrite left it. */
function isAsLeft(workspace: Workspace, files: readonly UndoFile[], file: string): boolean {
  const now = workspace.read(file) ?? '';
  const bytes = readBytes(workspace.root, file)?.toString();
  // Release 0.1.0 hashed the text with its lone CRs.
  const texts = [now, bytes?.replace(/\r(?!\n)/g, '\n') === now ? bytes : now];
  return files.some((each) => each.file === file && texts.some((text) => isLeftAs(each, text)));
}

/** Takes back the exports that a rewrite added to entries, except those that something still uses. */
function withoutNewExports(workspace: Workspace, { files }: UndoRecord, outcome: UndoOutcome): UndoOutcome {
  const [texts, rest] = [new Map(outcome.texts), [...outcome.rest]];
  for (const entry of files.filter(({ file, before }) => isEntry(file, before) && workspace.read(file) !== null)) {
    const { text, isWhole: isDone } = undoEntry(overlay(workspace, new Map(texts)), entry);
    texts.set(entry.file, text);
    if (!isDone) rest.push(entry);
  }
  return { texts, rest };
}

/** Deletes the files that a rewrite made, except those that something still imports. */
function withoutNewFiles(workspace: Workspace, record: UndoRecord, reverted: UndoOutcome): UndoOutcome {
  const { files, stage } = record;
  const outcome = withoutNewExports(workspace, record, reverted);
  const made = files.filter(({ file, before }) => before === null && workspace.read(file) !== null);
  const project = projectOf(overlay(workspace, outcome.texts));
  const importers = (target: string): readonly string[] =>
    project
      .filesMentioning(target.replace(/^.*\/|\.\w+$/g, ''))
      .filter((file) => importsFile(project.workspace, file, project.workspace.read(file) ?? '', target));
  // A folder's attributes go with its last script.
  const usersOf = (file: string): readonly string[] => {
    if (file.endsWith('/.gitattributes')) return filesIn(project.workspace, joinPath(file, '..')).filter(isSource);
    return importers(file);
  };
  const isEdited = (file: string): boolean => !isAsLeft(workspace, files, file);
  const gone = new Set(made.map(({ file }) => file).filter((file) => stage !== keptStage || !isEdited(file)));
  for (let size = -1; size !== gone.size;) {
    size = gone.size;
    for (const file of gone) if (usersOf(file).some((other) => !gone.has(other))) gone.delete(file);
  }
  const edited = [...gone].find(isEdited);
  if (edited !== undefined) throw changedSince(edited, 'it was made by the rewrite and edited since');
  return {
    texts: new Map([...outcome.texts, ...[...gone].map((file) => [file, null] as const)]),
    rest: [...outcome.rest, ...made.filter(({ file }) => !gone.has(file))],
  };
}

/** Takes back what is no longer needed of an earlier undo's remainder. If its lines were edited, it all stays. */
function takeRemainder(workspace: Workspace, record: UndoRecord, neededPlaces: ReadonlySet<string>): UndoOutcome {
  const keepsCapture = editedFiles(record).some(({ parts }) => parts.some(({ place }) => neededPlaces.has(place)));
  const choose: PartChoice = (part, undo) => {
    const { place, hunk } = part;
    if (neededPlaces.has(place) || exposesNeededField(part, neededPlaces)) return null;
    if (removes(hunk, OFFER) && (keepsCapture || offersClientOfScope(workspace, undo.file, hunk, () => false)))
      return null;
    if (locate(undo, workspace.read(undo.file) ?? '', [hunk]) === null) return null;
    return hunk;
  };
  try {
    // No part of a remainder is required to go.
    return takeBack(workspace, record, choose, () => false);
  } catch (error) {
    if (error instanceof ToolError && error.code === 'changed-since') return { texts: new Map(), rest: record.files };
    throw error;
  }
}

/**
 * The last handler of a class to reach outbox-only removes the client. A handler that publishes again needs it back.
 */
function restoreDeclarations(
  original: Workspace,
  workspace: Workspace,
  { file }: UndoRecord,
  other: UndoRecord,
): UndoOutcome {
  const none = { texts: new Map(), rest: [] };
  const [undo] = editedFiles({ files: other.files.filter((each) => each.file === file) });
  const now = workspace.read(file);
  if (undo === undefined || now === null) return none;
  const hunks = undo.parts.filter(({ isInFunctionBody }) => !isInFunctionBody).map(({ hunk }) => hunk);
  if (locate(undo, now, hunks) === null) return none;
  const restored = revert(undo, now, hunks, { isStored: () => true, hasLibrary: false });
  const isNeeded = leftover(original, [{ file, before: restored, after: now }]) !== null;
  if (!isNeeded) return none;
  const rebased = toUndoFile({ file, before: undo.before, after: applyHunks(undo.body, hunks) });
  const files = other.files.map((each) => (each.file === file ? rebased : each));
  return {
    texts: new Map([
      [file, restored],
      [other.path, recordText(other, files)],
    ]),
    rest: [],
  };
}
