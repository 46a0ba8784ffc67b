/** Merges what several rewrites, all planned from the same text, do to one file. */
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import { callsIn } from '../../editing/ast.js';
import { parse } from '../../editing/edits.js';
import { isSource } from '../../editing/project.js';
import { mergeExports } from '../../outbox-code/node/entry.js';
import { isEntry } from '../../workspace/entry.js';
import type { Change } from '../../workspace/sink.js';
import { applyHunks, findHunks, toBody, type Body, type Hunk } from '../engine/hunks.js';
import { isPhp } from '../engine/languages.js';
import { parseFile } from '../php/reading/source/project.js';
import { bodyOf as readPhpBody } from '../php/undo/file-undo.js';
import { importLines, undoImports } from '../typescript/undo/imports.js';
import { ownersOfLines } from '../typescript/undo/places.js';
import { mergePhpImports, mergeScriptImports } from './merge-imports.js';

export interface FileHunk extends Hunk {
  /** Equal for two rewrites that make the same edit, as in a publisher that they share. */
  readonly key: string;
  /** The lines that it replaces, or the place where it inserts. */
  readonly span: Span;
}

/** Returns the hunks of an edited file, apart from its imports. */
export const listHunks = oncePerObject(({ file, before, after }: Change): readonly FileHunk[] => {
  if (before === null || after === null || isEntry(file, before)) return [];
  const body = readBody(file, before);
  const lineStarts = [0, ...[...before.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const toOffset = (line: number): number => lineStarts[body.indexes[line] ?? -1] ?? before.length;
  return findHunks(body, readBody(file, after)).map((hunk) => ({
    ...hunk,
    key: JSON.stringify([file, hunk]),
    span: { file, start: toOffset(hunk.start), end: toOffset(hunk.start + hunk.from.length) },
  }));
});

/** Returns the change of a script with only some of its hunks, and the imports that those need. */
export function keepHunks(change: Change, hunks: readonly FileHunk[]): Change {
  const { file, before, after } = change;
  if (before === null || after === null || hunks.length === listHunks(change).length) return change;
  const code = mergeScriptImports(file, applyHunks(readBody(file, before), hunks), after);
  return { file, before, after: undoImports({ file, before, after }, code, false) };
}

/** Returns one change that does what all of these do, or null if they conflict. */
export function mergeFile(change: Change, earlier: readonly Change[]): Change | null {
  const { file, before } = change;
  if (earlier.every(({ after }) => after === change.after)) return change;
  const all = [...earlier, change];
  if (before === null || !all.every(isMergeable)) return null;
  const hunks = listDistinctHunks(all);
  if (hunks.some((hunk) => hunks.some((other) => other !== hunk && conflicts(hunk, other)))) return null;
  const after = applyAll(file, before, all);
  const repeatsOffer = isSource(file) && countRepeatedOffers(file, after) > countRepeatedOffers(file, before);
  return repeatsOffer ? null : { file, before, after };
}

/** Whether a change is no more than its hunks and added imports. One that removes an import is not. */
const isMergeable = oncePerObject(
  (change: Change) => applyAll(change.file, change.before ?? '', [change]) === change.after,
);

function applyAll(file: string, before: string, changes: readonly Change[]): string {
  const versions = changes.map(({ after }) => after ?? '');
  if (isEntry(file, before)) return versions.reduce(mergeExports, before);
  const code = applyHunks(readBody(file, before), listDistinctHunks(changes));
  if (!isPhp(file) && !isSource(file)) return code;
  const mergeImports = isPhp(file) ? mergePhpImports : mergeScriptImports;
  return versions.reduce((text, version) => mergeImports(file, text, version), code);
}

function listDistinctHunks(changes: readonly Change[]): readonly Hunk[] {
  const all = new Map(changes.flatMap((change) => listHunks(change)).map((hunk) => [hunk.key, hunk]));
  const alike = Map.groupBy([...all.values()], ({ start, from, to }) =>
    JSON.stringify([start, from, to.filter((line) => !isOffer(line))]),
  );
  return [...alike.values()].map((hunks: readonly Hunk[]) => hunks.reduce(joinOffers));
}

function isOffer(line: string): boolean {
  return /^\s*recoverWith\(.*\(send\) => send\([^()]*\)\);?\s*$/.test(line);
}

/** Joins two hunks that differ only in the clients that they lend to recovery, as in one constructor. */
function joinOffers(one: Hunk, other: Hunk): Hunk {
  if (!one.to.some(isOffer)) return other;
  const added = other.to.filter((line) => !one.to.includes(line));
  return { ...one, to: one.to.toSpliced(one.to.findLastIndex(isOffer) + 1, 0, ...added) };
}

function readBody(file: string, text: string): Body {
  if (isPhp(file)) return readPhpBody(parseFile(file, text));
  if (!isSource(file)) return toBody(text, new Set(), []);
  const source = parse(file, text);
  return toBody(text, new Set(importLines(source)), ownersOfLines(source));
}

function conflicts(one: Hunk, other: Hunk): boolean {
  if (one.start !== other.start)
    return one.start < other.start + other.from.length && other.start < one.start + one.from.length;
  // Clients can be lent to recovery in any order.
  return ![one, other].every(({ from, to }) => from.length === 0 && /^\s*recoverWith\(/.test(to.join('')));
}

/** A rewrite that is planned later finds the `recoverWith` of its client, and adds no second one. */
function countRepeatedOffers(file: string, text: string): number {
  const offers = callsIn(parse(file, text))
    .filter(({ expression }) => expression.getText() === 'recoverWith')
    .map((call) => call.getText());
  return offers.length - new Set(offers).size;
}
