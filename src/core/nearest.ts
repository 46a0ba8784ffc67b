import { distance as editDistance } from 'fastest-levenshtein';

/** At most three of the names that a misspelt one was likely meant to be, the nearest first. */
export function nearestNames(wanted: string, names: readonly string[]): readonly string[] {
  const target = wanted.toLowerCase();
  const limit = Math.max(2, Math.floor(target.length / 3));
  const near = [...new Set(names)]
    .map((name) => ({ name, distance: nameDistance(target, name.toLowerCase()) }))
    .filter(({ distance }) => distance <= limit)
    .sort((a, b) => a.distance - b.distance || (a.name < b.name ? -1 : 1));
  const best = near[0]?.distance ?? 0;
  // Beside a close match, a far one only distracts.
  return near
    .filter(({ distance }) => distance <= 2 * best + 1)
    .slice(0, 3)
    .map(({ name }) => name);
}

/** A part of `Class.method` counts like the whole: `place` finds `OrderService.place`. */
function nameDistance(target: string, name: string): number {
  const distances = [editDistance(target, name)];
  if (!target.includes('.') && name.includes('.'))
    distances.push(...name.split('.').map((part) => editDistance(target, part) + 0.5));
  return Math.min(...distances);
}
