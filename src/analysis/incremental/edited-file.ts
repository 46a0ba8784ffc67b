import type { FileFacts, FunctionFact } from '../../ir/facts.js';
import { outlineOf, plainDeclarations } from './outline.js';
import { mapPositions, type PositionMap } from './positions.js';

export interface Version {
  readonly text: string;
  readonly facts: FileFacts;
}

/** A file whose edit lies within function bodies, comments, and declarations that no other code names. */
export interface EditedFile {
  readonly before: Version;
  readonly after: Version;
  readonly positions: PositionMap;
  /** The outermost functions that are changed or gone, as they were. */
  readonly changed: readonly FunctionFact[];
  /** Those that are changed or new, as they are. */
  readonly changedNow: readonly FunctionFact[];
  /** The names that only one of the versions declares. */
  readonly ownNames: ReadonlySet<string>;
}

export type Edits = ReadonlyMap<string, EditedFile>;

/** Returns null if the edit may change what an import, a name or a type resolves to. */
export function compareVersions(
  before: Version,
  after: Version,
  isNamedElsewhere: (name: string) => boolean,
): EditedFile | null {
  // Such comments are read from the text.
  if ([before, after].some(({ text }) => text.includes('outboxify-'))) return null;
  const onlyIn = ({ facts }: Version, other: Version): readonly string[] =>
    plainDeclarations(facts).filter(
      (name) => !mentions(other.text, name) && (isPrivate(facts, name) || !isNamedElsewhere(name)),
    );
  const ownNames = new Set([...onlyIn(before, after), ...onlyIn(after, before)]);
  if (outlineOf(before.facts, ownNames) !== outlineOf(after.facts, ownNames)) return null;
  const positions = mapPositions(before.text, after.text);
  if (positions === null) return null;
  const now = new Map(
    after.facts.functions.filter(isOutermost).map(({ start, end }) => [start, after.text.slice(start, end)]),
  );
  const changed = before.facts.functions
    .filter(isOutermost)
    .filter(({ start, end }) => now.get(positions.start(start) ?? -1) !== before.text.slice(start, end));
  const kept = new Set(
    before.facts.functions.filter((fact) => !changed.includes(fact)).map(({ start }) => positions.start(start)),
  );
  const changedNow = after.facts.functions.filter((fact) => isOutermost(fact) && !kept.has(fact.start));
  return { before, after, positions, changed, changedNow, ownNames };
}

function isOutermost({ parent }: FunctionFact): boolean {
  return parent === null;
}

/** A function is not private even if it is not exported: a call on an unknown object may be matched by its name. */
function isPrivate({ exports, functions }: FileFacts, name: string): boolean {
  return ![...exports, ...functions].some((each) => each.name === name);
}

/** Whether a text has a name as a whole word. */
export function mentions(text: string, name: string): boolean {
  for (let at = text.indexOf(name); at >= 0 && at < text.length; at = text.indexOf(name, at + 1))
    if (!/[\w$]/.test((text[at - 1] ?? '') + (text[at + name.length] ?? ''))) return true;
  return false;
}
