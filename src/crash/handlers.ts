// Links what a run has shown to the handlers of the scan, where that is certain.
import path from 'node:path';
import type { Place } from '../core/place.js';
import type { Locate } from '../workspace/source-maps.js';
import type { Commit, Frame } from './events.js';
import type { Sent } from './pairs.js';
import { readCommit, readMessage } from './values.js';

/** A handler of the scan. */
export interface Known extends Place {
  readonly name: string;
  readonly lastLine: number;
  /** Its queues, topics, routing keys or message classes, and the names of its jobs, as far as the source tells. */
  readonly destinations: readonly string[];
  readonly jobs: readonly string[];
  readonly tables: readonly string[];
  /** The types under which it stores events in our outbox. */
  readonly storedTypes: readonly string[];
}

export interface Link<T> {
  /** The handler that the result is about. */
  readonly handler: T | null;
  /** Whether it has made the commit. It may instead have been called after that. */
  readonly hasWritten: boolean;
  /** It and the others that have run for this message. */
  readonly reached: readonly T[];
}

interface Files {
  readonly locate: Locate;
  readonly isSource: (file: string) => boolean;
  readonly read: (file: string) => string | null;
}

export function createLinker<T extends Known>(
  all: readonly T[],
  { locate, isSource, read }: Files,
): (sent?: Sent & { readonly isLastWrite?: boolean }, commit?: Commit) => Link<T> {
  const findInFrame = ({ site, caller }: Frame): readonly T[] => {
    const { file, line, loaded } = locate(site);
    const around = all.filter((each) => each.file === file && each.line <= line && line <= each.lastLine);
    if (isSource(file)) return around.toSorted((a, b) => b.line - a.line);
    // Compiled code without a source map keeps the names of its file and function.
    const inFile = all.filter((each) => toStem(each.file) === toStem(file));
    const names = inFile.length === 0 ? [] : [toMethod(caller), ...listEnclosingNames(read(loaded) ?? '', line)];
    return names.flatMap((name) => findOnly(inFile.filter((each) => toMethod(each.name) === name)) ?? []);
  };
  return (sent, commit) => {
    const isLastWrite = sent?.isLastWrite !== false;
    const [publishing = [], writing = []] = [sent?.publish, commit].map((step) => step?.stack.flatMap(findInFrame));
    const parts = sent === undefined ? [] : readMessage(sent.message).label.split('/');
    const sends = ({ destinations, jobs }: T): boolean =>
      destinations.some((each) => parts.includes(toMethod(each, '\\'))) &&
      (jobs.length === 0 || parts.length === 1 || jobs.some((job) => parts.includes(job)));
    const writes = ({ tables }: T): boolean =>
      commit?.writes.some(({ table }) => tables.some((each) => toEntity(each) === toEntity(table))) === true;
    const stores = ({ storedTypes }: T): boolean =>
      commit !== undefined && storedTypes.some((type) => readCommit(commit).byValue.has(type));
    // Prisma and our scopes run statements from stacks of their own. A stack that has frames of other code rules names out.
    const isUnknown = commit?.stack.length === 0;
    const byNames = all.filter((each) => sends(each) && (stores(each) || (isUnknown && writes(each))));
    const isRelayed = commit?.unit !== undefined && commit.unit.id !== sent?.publish.unit?.id;
    const [publisher] = isRelayed ? [] : publishing;
    // If another write follows, the commit can be that of a caller, or of what has emitted an event to the publisher.
    const isCallers = publisher !== undefined && !isLastWrite && !writes(publisher);
    const byWrite = (): T | undefined => writing[0] ?? (isUnknown ? findOnly(all.filter(writes)) : undefined);
    const handler =
      publishing.find((each) => writing.includes(each)) ??
      (isCallers ? byWrite() : publisher) ??
      writing.find((each) => sent === undefined || each.destinations.length === 0 || sends(each)) ??
      findOnly(byNames) ??
      null;
    const reached = [...new Set([...publishing, ...(handler === null ? [] : [handler])])];
    return { handler, hasWritten: handler !== null && writing.includes(handler), reached };
  };
}

/** A callback has no name, so this returns those that the less indented lines above it declare. */
function listEnclosingNames(code: string, line: number): readonly string[] {
  const declaration = /^\s*(?:(?:export|static|async|function|const) )*([\w$]+)(?:\(.*\{$| = (?:async )?\()/;
  let indent = Infinity;
  return code
    .split('\n', line)
    .toReversed()
    .filter((text) => /\S/.test(text) && text.search(/\S/) < indent && (indent = text.search(/\S/)) >= 0)
    .flatMap((text) => declaration.exec(text.trimEnd())?.[1] ?? []);
}

const findOnly = <T>(all: readonly T[]): T | undefined => (all.length === 1 ? all[0] : undefined);
const toStem = (file: string): string => path.posix.parse(file).name;
const toMethod = (name: string, separator = '.'): string =>
  name
    .replace(/ \[as .*/, '')
    .split(separator)
    .at(-1) ?? '';
const toEntity = (name: string): string =>
  toMethod(name, '\\')
    .toLowerCase()
    .replace(/_|(?:ies|y|es|e|s)$/g, '');
