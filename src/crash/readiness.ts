// Tells when a command has started, without knowing its port.
import type { CrashEvent, Signal } from './events.js';

/** How often a process has given each sign. */
export type Signals = Readonly<Record<Signal['type'], number>>;

interface Started {
  readonly startedAt: number;
  readonly events: readonly CrashEvent[];
  output(): string;
}

export function listSignals({ events }: Started): Signals {
  const count = (type: Signal['type']): number => events.filter((event) => event.type === type).length;
  return { run: count('run'), connect: count('connect'), consume: count('consume'), listen: count('listen') };
}

/** `known` has the signs that the same command gave before the script passed. The first start has to guess. */
export function isReady(launch: Started, known: Signals | undefined, now: number): boolean {
  const seen = listSignals(launch);
  const signs = launch.events.filter(({ type }) => type === 'connect' || type === 'consume' || type === 'listen');
  const [first, last] = [signs[0], signs.at(-1)];
  // No observer runs in PHP's web server before a request, but the server prints a line when it listens.
  if (seen.run === 0 && (known?.run ?? 0) === 0)
    return (known !== undefined && launch.output() !== '') || now - launch.startedAt > 3_000;
  if (first === undefined || last === undefined) return false;
  const isQuietFor = (time: number): boolean => now - last.at > time || now - first.at > 10 * time;
  if (known === undefined) return isQuietFor(seen.listen > 0 ? 500 : 1_500);
  return seen.listen >= known.listen && seen.consume >= known.consume && isQuietFor(100);
}
