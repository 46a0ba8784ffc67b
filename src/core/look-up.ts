// Finds the handler or subscriber that an argument on the command line names.
import type { Finding } from './finding.js';
import { nearestNames } from './nearest.js';
import { isAt } from './subject.js';

/** The ways in which one candidate can be named. */
export interface Names {
  readonly file: string;
  /** Missing for a publish that is in no function. */
  readonly name?: string | undefined;
  /** What reports call it, where that is not its name. */
  readonly title?: string | undefined;
  /** The ids of its findings. */
  readonly ids?: readonly string[];
  /** True if the argument is a `file:line` that belongs to it. */
  readonly isAt: boolean;
  /** The queue or topic of a subscriber. */
  readonly destination?: string | null;
}

/** Returns the candidates that match in the most exact way: by name, id, place, the last part of the name, or destination. */
export function lookUp<T>(all: readonly T[], given: string, namesOf: (candidate: T) => Names): readonly T[] {
  const id = given.toLowerCase();
  const isIn = (file: string, name?: string | null): boolean =>
    name != null && given.replace(/^\.\//, '') === `${file}#${name}`;
  const ways: readonly ((names: Names) => boolean)[] = [
    ({ name }) => name === given,
    ({ file, name }) => isIn(file, name),
    ({ file, title }) => title === given || isIn(file, title),
    ({ ids = [] }) => ids.includes(id),
    ({ ids = [] }) => /^[0-9a-f]{4,}$/.test(id) && ids.some((each) => each.startsWith(id)),
    (names) => names.isAt,
    ({ name }) => name?.split('.').at(-1) === given,
    ({ destination }) => destination === given,
    ({ file, destination }) => isIn(file, destination),
  ];
  const isMatch = ways.find((way) => all.map(namesOf).some(way));
  return isMatch === undefined ? [] : all.filter((candidate) => isMatch(namesOf(candidate)));
}

/** A finding is at the line of its handler, and at each line on the path to its publish. */
export function namesOfFinding(given: string, { id, handler, publish, witness }: Finding): Names {
  const lines = [publish, ...publish.path, ...witness.filter(({ role }) => role !== 'crash')];
  return { file: handler.file, name: handler.name, title: handler.title, ids: [id], isAt: isAt(given, handler, lines) };
}

/** Returns "Did you mean 'a' or 'b'? " for the start of a hint, or nothing if no name is near. */
export function didYouMean(given: string, candidates: readonly { readonly name: string }[]): string {
  const near = nearestNames(given, [...new Set(candidates.map(({ name }) => name))]);
  return near.length === 0 ? '' : `Did you mean ${near.map((name) => `'${name}'`).join(' or ')}? `;
}
