/** A rule that guesses what a project's code means from a name. Facts about a language or a library are not heuristics. */
export interface Heuristic<Id extends string = string> {
  readonly id: Id;
  /** Whether the rule applies to a name. */
  readonly test: (name: string) => boolean;
}

/** Returns a rule for the names that match a pattern. */
export function byPattern<Id extends string>(id: Id, pattern: RegExp): Heuristic<Id> & { readonly pattern: RegExp } {
  return { id, pattern, test: (name) => pattern.test(name) };
}

/** Returns a rule for the names in a list. */
export function byWords<Id extends string>(
  id: Id,
  words: readonly string[],
): Heuristic<Id> & { readonly words: readonly string[] } {
  const all = new Set(words);
  return { id, words, test: (name) => all.has(name) };
}
