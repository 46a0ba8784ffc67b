/** Major, minor and patch. What is left out counts as 0. */
export type Version = readonly [major: number, minor: number, patch?: number];

/** The versions that a project may have. `Infinity` stands for a part that is left open. */
export interface VersionRange {
  readonly lowest: Version;
  readonly highest: Version;
}

export function isBefore(version: Version, other: Version): boolean {
  const at = [0, 1, 2].find((index) => (version[index] ?? 0) !== (other[index] ?? 0));
  return at !== undefined && (version[at] ?? 0) < (other[at] ?? 0);
}

export function formatVersion(version: Version): string {
  return version.filter(Number.isFinite).join('.');
}

const everything: VersionRange = { lowest: [0, 0], highest: [Infinity, Infinity, Infinity] };

/** Returns the bounds of a version or a range of npm. Returns null for a tag, a path, an address or `*`. */
export function parseRange(text: string): VersionRange | null {
  const alternatives = text
    .replace(/^npm:.+@/, '')
    .split('||')
    .map(parseAlternative);
  if (!alternatives.every((each) => each !== null)) return null;
  return alternatives.reduce((one, other) => ({
    lowest: isBefore(one.lowest, other.lowest) ? one.lowest : other.lowest,
    highest: isBefore(one.highest, other.highest) ? other.highest : one.highest,
  }));
}

function parseAlternative(text: string): VersionRange | null {
  const comparators = text
    .replace(/(\S+)\s+-\s+(\S+)/, '>=$1 <=$2')
    .replace(/([<>=^~])\s+/g, '$1')
    .trim()
    .split(/\s+/)
    .map(parseComparator);
  if (!comparators.every((each) => each !== null)) return null;
  return comparators.reduce((one, other) => ({
    lowest: isBefore(one.lowest, other.lowest) ? other.lowest : one.lowest,
    highest: isBefore(one.highest, other.highest) ? one.highest : other.highest,
  }));
}

function parseComparator(text: string): VersionRange | null {
  const [, operator = '', numbers] = /^([<>]=?|[=^~]|)v?(\d+(?:\.\d+){0,2})(?:[.+-]|$)/.exec(text) ?? [];
  if (numbers === undefined) return null;
  const parts = numbers.split('.').map(Number);
  const lowest = fill(parts, 0);
  if (operator.startsWith('>')) return { ...everything, lowest };
  if (operator === '<') {
    const last = parts.findLastIndex((part) => part > 0);
    return { ...everything, highest: fill([...parts.slice(0, last), (parts[last] ?? 0) - 1], Infinity) };
  }
  if (operator === '<=') return { ...everything, highest: fill(parts, Infinity) };
  const caretParts = parts[0] === 0 ? 2 : 1;
  const fixedParts = { '^': caretParts, '~': 2 }[operator];
  return { lowest, highest: fill(parts.slice(0, fixedParts), Infinity) };
}

function fill(parts: readonly number[], rest: number): Version {
  return [parts[0] ?? rest, parts[1] ?? rest, parts[2] ?? rest];
}
