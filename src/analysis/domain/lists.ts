import { addItem, alternatives, itemKey, MOST_ITEMS, type Value } from './values.js';

/**
 * Lists that objects and classes keep: what one call puts in, a later one takes out. An entry that puts something in finds that, and no more;
 * one that puts nothing in finds what others have put. So what an entry publishes does not depend on what was followed before it.
 */
export interface Lists {
  readonly known: WeakMap<readonly Value[], KeptList>;
  /** Those that the run under way has looked at, and what they held then: what they held when it began, as who puts something in has looked first. */
  read: Map<KeptList, string>;
  /** What the entry has put into lists so far. */
  log: Put[];
  /** Runs of one function with the same arguments that differ by what lists held. */
  readonly variants: Map<string, number>;
}

export interface KeptList {
  /** What is there at the moment. */
  readonly items: Value[];
  /** What all entries have put there, and what was there from the start. */
  readonly ever: Value[];
  /** The entry has put something in. */
  isOwn: boolean;
  readonly initial: readonly Value[];
  /** Somebody has put something in. */
  isFilled: boolean;
  /** The code takes everything out at times. */
  readonly isEmptied: boolean;
  /** Each request has one of its own. */
  readonly isOfRequest: boolean;
  /** A key of what is there; null: not made yet. */
  mark: string | null;
}

interface Put {
  readonly list: KeptList;
  readonly values: readonly Value[];
  /** What was there before is gone. */
  readonly isReset: boolean;
  /** The object that has the list was made just now. */
  readonly isNew?: boolean | undefined;
}

/** What a run has to do with lists. */
export interface ListUse {
  readonly reads: ReadonlyMap<KeptList, string>;
  readonly puts: readonly Put[];
}

/** Runs that are told apart by what lists hold. */
const MOST_VARIANTS = 8;

/** No lists yet. */
export function noLists(): Lists {
  return { known: new WeakMap(), read: new Map(), log: [], variants: new Map() };
}

/** Counts a list as kept by an object or a class. Gives the value. */
export function keepList(
  lists: Lists,
  value: Value,
  { isEmptied = false, isOfRequest = false }: Partial<Pick<KeptList, 'isEmptied' | 'isOfRequest'>> = {},
): Value {
  if (value.kind === 'array' && !lists.known.has(value.items)) {
    const initial = [...value.items];
    lists.known.set(value.items, {
      items: value.items,
      ever: [...initial],
      isOwn: false,
      initial,
      isFilled: false,
      isEmptied,
      isOfRequest,
      mark: null,
    });
  }
  return value;
}

/** The kept list that a value is, or was copied from. */
export function listOf({ known }: Lists, { items }: Extract<Value, { kind: 'array' }>): KeptList | undefined {
  return known.get(items);
}

/** Somebody looks at the field that holds a value. Of a list, gives what is there at the moment: it stays with whoever took it when the field gets another. */
export function lookAt(lists: Lists, value: Value): Value {
  const list = value.kind === 'array' ? lists.known.get(value.items) : undefined;
  if (list === undefined) return value;
  noteRead(lists, list);
  const items = [...list.items];
  lists.known.set(items, list);
  return { kind: 'array', items, isWhole: list.isOwn };
}

function noteRead({ read }: Lists, list: KeptList): void {
  if (!read.has(list)) read.set(list, markOf(list));
}

function markOf(list: KeptList): string {
  return (list.mark ??= `${list.isOwn}${list.items.map(itemKey).join()}`);
}

/** The next entry: what the last one has put into lists is there for all. */
export function nextEntry(lists: Lists): void {
  for (const { list } of lists.log) {
    list.isOwn = false;
    list.mark = null;
    list.items.splice(0, list.items.length, ...list.ever);
  }
  lists.log = [];
  lists.read = new Map();
}

/** Does some work that the entry itself does not do, such as to see what a field is given: what that puts into lists is no doing of the entry. */
export function apart<T>(lists: Lists, work: () => T): T {
  const { log, read } = lists;
  const own = [...new Set(log.map(({ list }) => list))].map((list) => ({ list, items: [...list.items] }));
  nextEntry(lists);
  try {
    return work();
  } finally {
    nextEntry(lists);
    for (const { list, items } of own) {
      list.mark = null;
      list.isOwn = true;
      list.items.splice(0, list.items.length, ...items);
    }
    Object.assign(lists, { log, read });
  }
}

/** Puts values into a list. */
export function putInto(lists: Lists, array: Extract<Value, { kind: 'array' }>, values: readonly Value[]): void {
  const list = lists.known.get(array.items);
  if (list !== undefined) put(lists, { list, values, isReset: false });
  if (array.items !== list?.items && array.items.length < MOST_ITEMS) array.items.push(...values);
}

/** An entry makes an object that has an empty list: nothing is in there yet, whatever others have put into those of its class. Objects of one class that one entry makes share theirs. */
export function beginList(lists: Lists, value: Value): void {
  const list = value.kind === 'array' ? lists.known.get(value.items) : undefined;
  if (list !== undefined && !list.isOwn) put(lists, { list, values: [], isReset: false, isNew: true });
}

/** From now on an entry finds in a list what was there from the start, and what it puts there itself. */
export function ownList(lists: Lists, list: KeptList): void {
  if (!list.isOwn) put(lists, { list, values: [], isReset: false });
}

/** Whether somebody has put data into a list since it was made. */
export function isFilled(list: KeptList): boolean {
  return list.isFilled && !list.ever.some(isCallable);
}

/** What the entry itself has put into a list. */
export function ownItems({ known }: Lists, { items }: Extract<Value, { kind: 'array' }>): readonly Value[] {
  const list = known.get(items);
  return list?.isOwn === true ? list.items : [];
}

/** A field that keeps a list is given another: `this.events = [...this.events, event]`, `this.events = []`. Gives whether it is such a field. */
export function replaceList(lists: Lists, before: Value | undefined, after: Value): boolean {
  const list = before?.kind === 'array' ? lists.known.get(before.items) : undefined;
  if (list === undefined || after.kind !== 'array' || after.items === list.items) return false;
  const values = list.isOwn ? after.items : without(after.items, list.items);
  // What is put away before anything was put in comes from elsewhere.
  if (list.isOwn || values.length > 0) put(lists, { list, values, isReset: !list.items.some(isCallable) });
  return true;
}

/** Items without those of a list that they begin or end with. */
function without(items: readonly Value[], known: readonly Value[]): readonly Value[] {
  const more = items.length - known.length;
  if (more >= 0 && known.every((item, index) => item === items[index])) return items.slice(known.length);
  return more >= 0 && known.every((item, index) => item === items[more + index]) ? items.slice(0, more) : items;
}

function put(lists: Lists, { list, values, isReset, isNew }: Put): void {
  list.mark = null;
  if (!list.isOwn) {
    list.isOwn = true;
    // Who is told of events is told of them whoever was there first; events are those of whoever has put them there.
    if (isNew === true || !list.items.some(isCallable))
      list.items.splice(0, list.items.length, ...(isNew === true ? [] : list.initial));
  }
  if (isReset) list.items.length = 0;
  list.isFilled ||= values.length > 0;
  for (const value of values) {
    addItem(list.items, value);
    addItem(list.ever, value);
  }
  lists.log.push({ list, values, isReset, isNew });
}

function isCallable(value: Value): boolean {
  return alternatives(value).some(({ kind }) => kind === 'function' || kind === 'method');
}

/** The start of a run. */
export interface RunStart {
  readonly outer: Map<KeptList, string>;
  readonly from: number;
}

/** A run begins. */
export function startRun(lists: Lists): RunStart {
  const start = { outer: lists.read, from: lists.log.length };
  lists.read = new Map();
  return start;
}

/** A run has ended: what it had to do with lists; undefined: nothing. */
export function endRun(lists: Lists, { outer, from }: RunStart): ListUse | undefined {
  const { read } = lists;
  lists.read = outer;
  for (const [list, mark] of read) if (!outer.has(list)) outer.set(list, mark);
  const puts = condensed(lists.log.splice(from));
  lists.log.push(...puts);
  return read.size === 0 ? undefined : { reads: read, puts };
}

/** What a run has put into each list, at once: who calls it twice, and is called twice, would have it all four times. */
function condensed(log: readonly Put[]): readonly Put[] {
  if (log.length < 2) return log;
  const byList = new Map<
    KeptList,
    { readonly values: Set<Value>; readonly isReset: boolean; readonly isNew: boolean | undefined }
  >();
  for (const { list, values, isReset, isNew } of log) {
    const before = byList.get(list);
    const all =
      before === undefined || isReset ? { values: new Set<Value>(), isReset, isNew: before?.isNew ?? isNew } : before;
    for (const value of values) if (all.values.size < MOST_ITEMS) all.values.add(value);
    byList.set(list, all);
  }
  return [...byList].map(([list, all]) => ({ ...all, list, values: [...all.values] }));
}

/** Does again what a run did to lists. */
export function repeat(lists: Lists, { reads, puts }: ListUse): void {
  for (const list of reads.keys()) noteRead(lists, list);
  for (const each of puts) put(lists, each);
}

/** The key of a run, by what the lists hold that it looks at. */
export function keyNow(key: string, { reads }: ListUse): string {
  return `${key}@${[...reads.keys()].map(markOf).join(';')}`;
}

/** The key that a run had when it began. */
export function keyAtStart(key: string, { reads }: ListUse): string {
  return `${key}@${[...reads.values()].join(';')}`;
}

/** Whether an entry has found in a list what others had put there, and there is more by now. */
export function isStale(use: ListUse | undefined): boolean {
  return (
    use !== undefined &&
    [...use.reads].some(
      ([list, mark]) => !use.puts.some((each) => each.list === list) && !list.isOwn && mark !== markOf(list),
    )
  );
}

/** Whether one more run of a function is told apart from the others by lists. */
export function isVariant(lists: Lists, key: string): boolean {
  const count = (lists.variants.get(key) ?? 0) + 1;
  lists.variants.set(key, count);
  return count <= MOST_VARIANTS;
}
