/**
 * Takes a rewrite back in one file, which may have been edited since.
 *
 * The file's texts before and after the rewrite are diffed into hunks. Each hunk turns lines of the rewritten text
 * (`from`) back into the original ones (`to`), and is looked up in the present text before it is applied.
 *
 * Imports and routes (the entries of the generated `routes.ts`) are left out of that diff, and the remaining lines are
 * called the `Body`. They are reverted by name instead, because other code may still need them.
 */
import { applyEdits } from '../../../core/edit.js';
import { SCOPE_CALL } from '../../../core/scope-names.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode } from '../../../editing/ast.js';
import { mergeDeletions } from '../../../editing/deletions.js';
import { linesAround, parse } from '../../../editing/edits.js';
import { applyHunks, findHunks, toBody, type Body, type Hunk } from '../../engine/hunks.js';
import { locateHunks } from '../../engine/reformatted-hunks.js';
import { changedSince } from '../../engine/undo-records.js';
import { findScopeDecorator } from '../reading/code/scope-syntax.js';
import { routeEntries } from '../writing/edits/route-table.js';
import { addedImports, importLines, linesOf, undoImports, type Versions } from './imports.js';
import { namesAround, nodeAtLine, ownersOfLines, placeOf } from './places.js';

/** A hunk that takes a part of a rewrite back, and where it is. */
export interface PlacedHunk {
  readonly hunk: Hunk;
  /** The function around it. */
  readonly place: string;
  /** The last name of that place. A method and its declarations in interfaces have the same. */
  readonly member: string;
  readonly isInFunctionBody: boolean;
}

/** The hunks that take back the rewrite of one file. `body` is that of the rewritten text. */
export interface FileUndo extends Versions {
  readonly parts: readonly PlacedHunk[];
  readonly body: Body;
}

/** What other code still needs of a rewrite's routes and imports. */
export interface Needs {
  /** Whether some code still stores events of this type, and so needs its route. */
  readonly isStored: (type: string) => boolean;
  /** Whether the project has a shared library that forwards its events to the calling service's outbox. */
  readonly hasLibrary: boolean;
}

export function toFileUndo(versions: Versions): FileUndo {
  const { file, before, after } = versions;
  const body = bodyOf(file, after);
  const source = parse(file, body.text);
  const hunks = findHunks(body, bodyOf(file, before)).map((hunk, at, all) => alignOffers(body, hunk, all[at - 1]));
  const parts = hunks.map((hunk): PlacedHunk => {
    // The comment above a function of one line belongs to that function.
    const start =
      hunk.start +
      Math.max(
        0,
        hunk.from.findIndex((line) => !/^\s*\/\//.test(line)),
      );
    const [above, first] = [hunk.start - 1, start].map((index) => nodeAtLine(source, body.indexes[index] ?? 0));
    // Removed lines were between two others, and belong to what is around both.
    const enclosesAbove = (each: ts.Node): boolean => each.pos <= (above?.pos ?? 0);
    const inner = hunk.from.length > 0 ? first : ts.findAncestor(first, enclosesAbove);
    const node = outsideUnedited(inner ?? source, before);
    const isBody = (each: ts.Node): boolean =>
      findScopeDecorator(each) !== null ||
      (ts.isBlock(each) && isFunctionNode(each.parent) && !ts.isConstructorDeclaration(each.parent));
    const names = namesAround(node);
    const isShared = names.length > 0 && names.at(-1) !== 'constructor';
    return {
      hunk,
      place: placeOf(node),
      member: isShared ? (names.at(-1) ?? '') : placeOf(node),
      isInFunctionBody: ts.findAncestor(node, isBody) !== undefined,
    };
  });
  return { ...versions, parts, body };
}

/** A function that the rewrite has only indented has no edit of its own: its hunks belong to the function around it. */
function outsideUnedited(node: ts.Node, before: string): ts.Node {
  const withoutLayout = (text: string): string => text.replace(/[\s,]/g, '');
  const fn = ts.findAncestor(node, isFunctionNode);
  if (fn === undefined || enclosingFunction(fn) === null) return node;
  return withoutLayout(before).includes(withoutLayout(fn.getText())) ? outsideUnedited(fn.parent, before) : node;
}

/**
 * Calls of `recoverWith` begin with the same lines, so a diff may take the end of an added one and the start of its
 * neighbour. Moves such a hunk up to the start of its own call, where it no longer needs that neighbour.
 */
function alignOffers({ lines }: Body, hunk: Hunk, previous: Hunk | undefined): Hunk {
  const { length } = hunk.from;
  const isOffer = (line = ''): boolean => /^\s*recoverWith\(/.test(line);
  if (hunk.to.length > 0 || isOffer(hunk.from.join(''))) return hunk;
  const limit = previous === undefined ? 0 : previous.start + previous.from.length;
  for (let start = hunk.start - 1; start >= limit && lines[start] === lines[start + length]; start -= 1)
    if (isOffer(lines[start])) return { start, from: lines.slice(start, start + length), to: [] };
  return hunk;
}

export function bodyOf(file: string, original: string): Body {
  // With a line for each brace, the first route is a line like any later one.
  const eol = original.includes('\r\n') ? '\r\n' : '\n';
  const text = original.replace(/(\bconst routes = \{)\}/, `$1${eol}}`);
  const source = parse(file, text);
  return toBody(
    text,
    new Set([...importLines(source), ...routesIn(source).flatMap(({ node }) => linesOf(node))]),
    ownersOfLines(source),
  );
}

function routesIn(source: ts.SourceFile): ReturnType<typeof routeEntries> {
  if (!/(?:^|\/)routes\.ts$/.test(source.fileName)) return [];
  return routeEntries(source);
}

/** Returns the hunks at their places in the present text; null if the code of one was edited. */
export function locate({ file, body }: FileUndo, now: string, hunks: readonly Hunk[]): readonly Hunk[] | null {
  return locateHunks(file, body, bodyOf(file, now), hunks);
}

/** Returns the present text with these hunks, the imports and the routes of the rewrite taken back. */
export function revert(undo: FileUndo, now: string, hunks: readonly Hunk[], needs: Needs): string {
  const located = locate(undo, now, hunks);
  if (located === null) throw changedSince(undo.file, 'the lines of the rewrite have been edited');
  const code = withoutRoutes(undo, applyHunks(bodyOf(undo.file, now), located), needs);
  const hasScope = SCOPE_CALL.test(code);
  // Some generated files are imported only for their side effect, which a remaining scope still needs.
  const hasSideEffectImport = (text: string): boolean =>
    /^(?:import |require\()['"].*\/(?:capture|enlist|join-shared)\b/m.test(text);
  const loadsOutbox = hasScope && (needs.hasLibrary || hasSideEffectImport(code));
  // Closes the empty `routes` object that `bodyOf` has spread over two lines.
  const text = undoImports(undo, code, loadsOutbox).replace(/(\bconst routes = \{)\r?\n\}/, '$1}');
  return now === undo.after && isWhole(undo, text, hunks) ? undo.before : text;
}

/** Whether nothing of the rewrite is left in a text, after these hunks. */
export function isWhole(undo: FileUndo, text: string, hunks: readonly Hunk[]): boolean {
  const types = routesIn(parse(undo.file, text)).map(({ type }) => type);
  return (
    undo.parts.every(({ hunk }) => hunks.includes(hunk)) &&
    addedImports(undo, text).length === 0 &&
    addedRoutes(undo).every(({ type }) => !types.includes(type))
  );
}

function addedRoutes({ file, before, after }: Versions): ReturnType<typeof routeEntries> {
  const old = routesIn(parse(file, before)).map(({ type }) => type);
  return routesIn(parse(file, after)).filter(({ type }) => !old.includes(type));
}

/** Removes the routes that the rewrite added and that no stored event needs. Throws if one of them has been edited. */
function withoutRoutes(undo: FileUndo, text: string, { isStored }: Needs): string {
  const { file } = undo;
  const withoutFormatting = (node: ts.Node): string => node.getText().replace(/[\s,'"]/g, '');
  const edits = addedRoutes(undo).flatMap(({ type, node: added }) => {
    const node = routesIn(parse(file, text)).find((each) => each.type === type)?.node;
    if (node === undefined || isStored(type)) return [];
    if (withoutFormatting(node) !== withoutFormatting(added))
      throw changedSince(file, `the route of '${type}' has been edited`);
    const end = node.end + (text[node.end] === ',' ? 1 : 0);
    return { file, ...linesAround(text, { start: node.getStart(), end }), text: '' };
  });
  return applyEdits(text, mergeDeletions(edits));
}
