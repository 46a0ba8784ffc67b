/**
 * Takes from several planned rewrites what can be merged ahead of them: the generated files, the offers to recovery, and
 * the wrappers in code that the handlers call. None of that stores a message until a scope runs it.
 */
import type { Span } from '../../core/place.js';
import { REWRITE_CALL, WRAPPER_NAMES } from '../../core/scope-names.js';
import type { ts } from '../../core/typescript.js';
import { isFunctionNode, walk } from '../../editing/ast.js';
import { isSource, projectOf } from '../../editing/project.js';
import { isInFolder } from '../../workspace/paths.js';
import { outboxFolders } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import type { RewriteInput } from '../engine/context.js';
import type { UnverifiedRewrite } from '../engine/verification.js';
import { rangeOf } from '../typescript/reading/code/steps.js';
import { placesInScopes } from '../typescript/undo/other-scopes.js';
import { placeOf } from '../typescript/undo/places.js';
import { formatImports } from './batch.js';
import { listReached, overlaps } from './independence.js';
import { keepHunks, listHunks, mergeFile, type FileHunk } from './merge-file.js';
import { dropRepeatedOffers } from './repeated-offers.js';

export interface SharedEdits {
  readonly changes: readonly Change[];
  /** False if the edits of some rewrite conflict with these. It may share more once it is planned on top of them. */
  readonly isComplete: boolean;
  /** Whether the rewrites would have offered one client several times. */
  readonly savesOffers: boolean;
}

const CAPTURE = /\bcapture(?:Call)?\(/g;
const OFFER = /\brecoverWith\(/g;
const WRAPPER = new RegExp(String.raw`\b(?:${WRAPPER_NAMES}|commitSoFar|sendAs)\(`, 'g');
const SCOPE = new RegExp(String.raw`${REWRITE_CALL.source}|\bstoreAhead\(`, 'g');

/** `inFlight` are rewrites on other branches: they add no edit, but their scopes will run these. */
export async function findSharedEdits(
  input: RewriteInput,
  rewrites: readonly UnverifiedRewrite[],
  inFlight: readonly UnverifiedRewrite[],
): Promise<SharedEdits> {
  const takeShared = createFilter(input, [...rewrites, ...inFlight]);
  const taken: Change[] = [];
  const merged = new Map<string, Change>();
  let isComplete = true;
  for (const rewrite of rewrites) {
    const own = takeShared(rewrite).filter(
      ({ file, after }) => !taken.some((each) => each.file === file && each.after === after),
    );
    const byFile = Map.groupBy(taken, ({ file }) => file);
    const results = own.flatMap((change) => mergeFile(change, byFile.get(change.file) ?? []) ?? []);
    if (results.length < own.length) {
      isComplete = false;
      continue;
    }
    taken.push(...own);
    for (const change of results) merged.set(change.file, change);
  }
  const all = [...merged.values()];
  const fewer = dropRepeatedOffers(input, all);
  const changes = await Promise.all(
    fewer.map(async (change) => (change.before === null ? change : formatImports(input.workspace, change))),
  );
  return { changes, isComplete, savesOffers: fewer !== all };
}

/** Returns a function that reduces a rewrite to its shared changes. */
function createFilter(
  input: RewriteInput,
  planned: readonly UnverifiedRewrite[],
): (rewrite: UnverifiedRewrite) => readonly Change[] {
  const { workspace, config } = input;
  const folders = outboxFolders(workspace, config);
  const inPresentScopes = placesInScopes(workspace, config, () => false);
  const scopes = planned.filter(({ subject }) => isSource(subject.file)).map((each) => readScope(input, each));
  // `capture` acts in every scope, also in one that has no route for the message.
  const isStoredByAll = ({ span }: FileHunk): boolean =>
    scopes.every(
      ({ reached, captures }) =>
        !reached.some((each) => overlaps(each, span)) || captures.some((each) => touches(each, span)),
    );
  const isShared = (fn: ts.Node | FileHunk, hunks: readonly FileHunk[]): boolean => {
    if (hunks.some((hunk) => adds(hunk, SCOPE))) return false;
    if (hunks.every((hunk) => adds(hunk, OFFER) && !adds(hunk, WRAPPER))) return true;
    if ('key' in fn || inPresentScopes.has(placeOf(fn))) return false;
    const becomesAsync = hunks.some((hunk) => hunk.span.start <= fn.getStart() && adds(hunk, /\basync\b/g));
    if (becomesAsync || !hunks.some((hunk) => adds(hunk, WRAPPER))) return false;
    return hunks.filter((hunk) => adds(hunk, CAPTURE)).every(isStoredByAll);
  };
  return ({ subject, changes }) =>
    changes.flatMap((change) => {
      const { file, before } = change;
      if (before === null) return change;
      if (!isSource(file)) return [];
      if (folders.some((folder) => isInFolder(file, folder))) return change;
      const functions = listOutermostFunctions(projectOf(workspace).source(file));
      const byFunction = Map.groupBy(
        listHunks(change),
        (hunk) => functions.find((fn) => overlaps(rangeOf(fn), hunk.span)) ?? hunk,
      );
      const shared = [...byFunction]
        .filter(([fn, hunks]) => !hunks.some(({ span }) => overlaps(span, subject.span)) && isShared(fn, hunks))
        .flatMap(([, hunks]) => hunks);
      return shared.length === 0 ? [] : keepHunks(change, shared);
    });
}

/** Returns the code that a rewrite's scopes may run, and the lines in which it captures a publish. */
function readScope(
  { analysis }: RewriteInput,
  { subject, changes }: UnverifiedRewrite,
): { readonly reached: readonly Span[]; readonly captures: readonly Span[] } {
  const hunks = changes.flatMap((change) => listHunks(change));
  const inside = hunks.filter(({ span }) => overlaps(span, subject.span));
  const first = inside.find((hunk) => adds(hunk, SCOPE));
  const isWhole = first === undefined || adds(first, /^\s*@/gm);
  const region = isWhole ? subject.span : { ...first.span, end: (inside.at(-1) ?? first).span.end };
  const captures = hunks.filter((hunk) => adds(hunk, CAPTURE)).map(({ span }) => span);
  // A diff of indented lines may pair a publish with any line of its region.
  const own = inside.some((hunk) => adds(hunk, CAPTURE)) && !isWhole ? [region] : [];
  return { reached: listReached(analysis, [region]), captures: [...captures, ...own] };
}

function listOutermostFunctions(source: ts.SourceFile | null): readonly ts.Node[] {
  const functions: ts.Node[] = [];
  if (source !== null)
    walk(source, (node) => {
      if (isFunctionNode(node)) functions.push(node);
      return !isFunctionNode(node);
    });
  return functions;
}

function adds({ from, to }: FileHunk, pattern: RegExp): boolean {
  return (to.join('\n').match(pattern)?.length ?? 0) > (from.join('\n').match(pattern)?.length ?? 0);
}

function touches(one: Span, other: Span): boolean {
  return overlaps(one, other) || (one.file === other.file && one.start === other.start);
}
