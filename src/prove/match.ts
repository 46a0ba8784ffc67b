import type { Place } from '../core/place.js';
import type { TraceRecord } from './record.js';

/** A rewritten handler, as records are matched to it. */
export interface Target extends Place {
  readonly name: string;
  readonly lastLine: number;
  /** The message types that it stores, as far as the source tells. */
  readonly events: readonly string[];
}

/**
 * Returns the handler whose scope wrote a record, or null if that is not certain. `place` is the record's site. Compiled code
 * without a source map has other lines, and a bundle has other files, so there names and events have to tell.
 */
export function matchRecord<T extends Target>(
  targets: readonly T[],
  { caller, events }: Pick<TraceRecord, 'caller' | 'events'>,
  place: Place,
  isSource: boolean,
): T | null {
  const callerName = caller.replace(/^.*\\| \[as .*/g, '').replace(/::|->/, '.');
  const byName = ({ name }: T): boolean => name === callerName;
  const byMethod = ({ name }: T): boolean => name.split('.').at(-1) === callerName.split('.').at(-1);
  const byEvent = (target: T): boolean => target.events.some((type) => events.includes(type));
  if (isSource) {
    const inFile = targets.filter(({ file }) => file === place.file);
    const around = inFile.filter(({ line, lastLine }) => line <= place.line && place.line <= lastLine);
    const innermost = around.sort((a, b) => b.line - a.line)[0];
    return narrow(inFile.filter(byName), []) ?? innermost ?? narrow(inFile.filter(byMethod), [byEvent]);
  }
  const shared = targets.map(({ file }) => countSharedSegments(file, place.file));
  const nearest = targets.filter((_, at) => shared[at] === Math.max(1, ...shared));
  const fits = (target: T): boolean => byMethod(target) || byEvent(target);
  const tests = [byName, byMethod, byEvent];
  return narrow(targets.filter(byName), []) ?? narrow((nearest.some(fits) ? nearest : targets).filter(fits), tests);
}

/** Applies each test that leaves something. Returns the result if it is a single one. */
function narrow<T>(all: readonly T[], tests: readonly ((each: T) => boolean)[]): T | null {
  const [only, other] = tests.reduce((left, test) => (left.some(test) ? left.filter(test) : left), all);
  return other === undefined ? (only ?? null) : null;
}

/** Counts the equal segments at the end of two paths, apart from extensions and the folder of a build. */
function countSharedSegments(one: string, other: string): number {
  const [ones = [], others = []] = [one, other].map((file) =>
    file
      .replace(/\.\w+$/, '')
      .split('/')
      .filter((segment) => !/^(?:src|dist|build|lib|out)$/.test(segment))
      .reverse(),
  );
  const unequal = ones.findIndex((segment, at) => segment !== others[at]);
  return unequal === -1 ? ones.length : unequal;
}
