/** Compares what two conditions read. A source is the text of a variable, or of a part of one in JavaScript or PHP. */

/** The name of a part that tells of the whole value, as the `errors` of a report do. */
const OUTCOME = /error|fail|valid|violation|success|reject|declin|denied|(?<![a-z])(?:is_?)?ok\b/i;

/** A value shares a source with each of its parts. Two parts are apart, unless one of them names an outcome. */
export function shareSource(some: readonly string[], others: readonly string[]): boolean {
  const [left, right] = [some.map(toPath), others.map(toPath)];
  const contains = (whole: readonly string[], part: readonly string[]): boolean =>
    whole.every((name, at) => name === part[at]);
  return left.some((a) => right.some((b) => contains(a, b) || contains(b, a)));
}

/** Returns the names in a source, up to the value whose outcome it reads. */
function toPath(source: string): readonly string[] {
  const names = source.match(/[\w$]+/g) ?? [source];
  const first = /^\$?this$/.test(names[0]) ? 2 : 1;
  const end = names.findIndex((name, at) => at >= first && OUTCOME.test(name));
  return end < 0 ? names : names.slice(0, end);
}
