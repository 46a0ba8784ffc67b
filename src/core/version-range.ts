import type { Comparator } from 'semver';
import Range from 'semver/classes/range.js';
import minVersion from 'semver/ranges/min-version.js';
import validRange from 'semver/ranges/valid.js';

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

const UNBOUNDED: Version = [Infinity, Infinity, Infinity];

/** Returns the bounds of a version or a range of npm. Returns null for a tag, a path, an address or `*`. */
export function parseRange(text: string): VersionRange | null {
  const range = validRange(text.replace(/^npm:.+@/, ''));
  const lowest = range === null || range === '*' ? null : minVersion(range);
  if (range === null || lowest === null) return null;
  const highest = new Range(range).set
    .map((comparators) => comparators.map(findHighest).reduce((one, other) => (isBefore(one, other) ? one : other)))
    .reduce((one, other) => (isBefore(one, other) ? other : one));
  return { lowest: [lowest.major, lowest.minor, lowest.patch], highest };
}

function findHighest({ operator, semver: { major, minor, patch } }: Comparator): Version {
  if (operator.startsWith('>')) return UNBOUNDED;
  if (operator !== '<') return [major, minor, patch];
  if (patch > 0) return [major, minor, patch - 1];
  return minor > 0 ? [major, minor - 1, Infinity] : [major - 1, Infinity, Infinity];
}
