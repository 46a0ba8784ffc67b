import { oncePerObject } from './memo.js';
import type { Handler, Subscriber } from './finding.js';
import type { Place, Span } from './place.js';

/** Something that a command can be told to work on. */
interface Named extends Place {
  readonly name: string;
  readonly title?: string | undefined;
  readonly span: Span;
}

/**
 * How a handler is named on the command line: by its name, with its file where others are called alike, else by the id of one of
 * its findings. Never by what a shell would not take as one word, as the name of a function without a name is.
 */
export function handlerSubject(handler: Handler, id: string | null, all: readonly Handler[]): string {
  return wordFor(handler, all) ?? id ?? lineSubject(handler);
}

/** How a subscriber is named on the command line: as a handler is, else by its file and line. */
export function subscriberSubject(subscriber: Subscriber, all: readonly Subscriber[]): string {
  return wordFor(subscriber, all) ?? lineSubject(subscriber);
}

/** What a report calls it. */
export function titleOf({ name, title = name }: Pick<Named, 'name' | 'title'>): string {
  return title;
}

/** How a person calls it: the name, with the file where others are called alike. */
export function labelOf(named: Named, all: readonly Named[]): string {
  if (named.title === undefined) return wordFor(named, all) ?? fullNameOf(named);
  const isOnly = all.every((other) => titleOf(other) !== named.title || isSameFunction(other, named));
  return isOnly ? named.title : `${named.file}#${named.title}`;
}

/** Whether a person who names a place means this: the line where it begins, or `extra` lines that belong to it. */
export function isAt(subject: string, { file, line }: Place, extra: readonly Place[] = []): boolean {
  return [{ file, line }, ...extra].some((place) => subject.replace(/^\.\//, '') === lineSubject(place));
}

function wordFor(named: Named, all: readonly Named[]): string | null {
  const { byName, byFullName } = indexOf(all);
  const isOnly = (alike: readonly Named[] = []): boolean => alike.every((other) => isSameFunction(other, named));
  if (isWord(named.name) && isOnly(byName.get(named.name))) return named.name;
  const full = fullNameOf(named);
  return isWord(full) && isOnly(byFullName.get(full)) ? full : null;
}

/** A report names each of a list. */
const indexOf = oncePerObject((all: readonly Named[]) => ({
  byName: Map.groupBy(all, ({ name }) => name),
  byFullName: Map.groupBy(all, fullNameOf),
}));

function fullNameOf({ file, name }: Named): string {
  return `${file}#${name}`;
}

function isWord(text: string): boolean {
  return /^[\w.][\w./#@:-]*$/.test(text);
}

export function isSameFunction(a: Pick<Named, 'file' | 'span'>, b: Pick<Named, 'file' | 'span'>): boolean {
  return a.file === b.file && a.span.start === b.span.start;
}

/** A function that handles several messages is listed once for each, and gets one inbox for all. */
export function onePerFunction<T extends Named>(all: readonly T[]): readonly T[] {
  return all.filter((each, index) => all.findIndex((other) => isSameFunction(other, each)) === index);
}

function lineSubject({ file, line }: Place): string {
  return `${file}:${line}`;
}
