import { oncePerText } from '../../core/memo.js';
import type { CallFact, Expression, PropertyFact } from '../../ir/facts.js';
import { comparedIn } from './sql-statements.js';
import { isPayload, snake, type Statement } from './statement.js';

/** What a chain of calls says of one table; which one, and where it stands, is the reader's to add. */
export type CallStatement = Omit<Statement, 'table' | 'written' | 'file' | 'line' | 'at' | 'sql'>;

/** `repository.createQueryBuilder('o').where(…)` → the two calls, and what the first is called on. */
export interface Chain {
  readonly root: Expression | null;
  readonly links: readonly Link[];
}

export interface Link {
  readonly name: string;
  readonly args: readonly Expression[];
  readonly call: CallFact;
}

/** `removeIndex`, `removeColumn`: they change the table, and no row. */
const OF_SCHEMA = String.raw`(?!\w*(?:Index|Indexes|Indices|Columns?|Constraints?|(?:Foreign|Primary|Unique)Key|Attribute|Listeners?)$)`;
const VERBS: Readonly<Record<Statement['verb'], RegExp>> = {
  select: /^(?:find(?!OneAnd)\w*|select\w*|getMany|getRawMany|getManyAndCount|query|all|scan|fetchAll|exists?)$/,
  insert: /^(?:insert\w*|create(?:Many|AndSave|One)?|save|persist|add|bulkCreate|upsert)$/,
  update: /^(?:update\w*|nativeUpdate|findOneAndUpdate|findByIdAndUpdate|increment|decrement|patch)$/,
  delete: new RegExp(String.raw`^(?:(?:delete|remove)${OF_SCHEMA}\w*|del|destroy|nativeDelete|truncate)$`),
};
const WHERE = /^(?:and|or)?where(?:In|NotIn|Null|NotNull|Not|Between|Raw|Exists|Ref)?$|^match$/i;
const ORDER = /^(?:add)?order(?:By)?(?:Raw)?$|^sort$/i;
const LIMIT = /^(?:limit|take|top|fetch|first)$/i;
const COMPARES = new Set([
  'eq',
  'ne',
  'lt',
  'lte',
  'gt',
  'gte',
  'isNull',
  'isNotNull',
  'inArray',
  'notInArray',
  'between',
  'like',
]);
const JOINS = new Set(['and', 'or', 'not', '$and', '$or', '$nor', 'op.and', 'op.or']);

/** Reads a call and all that it is chained to. */
export function chainOf(call: CallFact): Chain {
  const links: Link[] = [];
  let at: Expression = call;
  for (;;) {
    if (at.kind === 'await' || at.kind === 'cast') at = at.of;
    else if (at.kind === 'call' && at.callee.kind === 'member') {
      links.unshift({ name: at.callee.name, args: at.args, call: at });
      at = at.callee.object;
    } else if (at.kind === 'call' && at.callee.kind === 'name') {
      links.unshift({ name: at.callee.name, args: at.args, call: at });
      return { root: null, links };
    } else return { root: at, links };
  }
}

/** Gives the object that a name stands for, or the expression itself. */
export type Lookup = (expression: Expression) => Expression;

/** Whether a chain may do anything to the rows of a table, by its names alone. */
export function isStatement({ links }: Chain): boolean {
  return verbOf(links) !== null;
}

/** What a chain does to the rows of its table; null: nothing that is known. `isEntity`: an argument that only names the entity. */
export function readChain(
  { links }: Chain,
  given: Pick<Reading, 'isEntity' | 'lookup' | 'textOf'>,
): CallStatement | null {
  const verb = verbOf(links);
  if (verb === null) return null;
  const state = emptyReading(given);
  for (const link of links) readLink(state, verb, link);
  return {
    verb,
    where: state.hasUnknownCondition ? null : [...state.where.keys()],
    compared: state.where,
    order: state.order ?? (state.isOpen === true ? null : []),
    isLimited: state.isLimited || (state.isOpen === true ? null : false),
    isClaim: state.isClaim || (state.isOpen === true ? null : false),
    set: state.set,
    payload: state.payload,
    isIdempotent:
      links.some(({ name }) => /^(?:on_?conflict\w*|or_?ignore|ignore|on_?duplicate\w*|upsert\w*)$/i.test(name)) ||
      hasFlag(links, 'skipDuplicates') ||
      hasFlag(links, 'ignoreDuplicates'),
  };
}

/** What an object gives to a row that is made from it. */
export function readValues(
  values: Expression,
  given: Pick<Reading, 'isEntity' | 'lookup' | 'textOf'>,
): Pick<CallStatement, 'set' | 'payload'> {
  const state = emptyReading(given);
  readSet(state, given.lookup(values));
  return state;
}

function emptyReading(given: Pick<Reading, 'isEntity' | 'lookup' | 'textOf'>): Reading {
  return {
    where: new Map(),
    hasUnknownCondition: false,
    order: null,
    isLimited: false,
    isClaim: false,
    set: new Map(),
    payload: null,
    ...given,
  };
}

interface Reading {
  readonly where: Map<string, string | null>;
  readonly set: Map<string, string | null>;
  readonly isEntity: (arg: Expression) => boolean;
  readonly lookup: Lookup;
  readonly textOf: (e: Expression) => string;
  /** True if the source does not show all of the condition. */
  hasUnknownCondition: boolean;
  /** True if the source does not show the options. */
  isOpen?: boolean;
  order: string[] | null;
  isLimited: boolean;
  isClaim: boolean;
  payload: Expression | null;
}

const isVerb = oncePerText((name) => Object.values(VERBS).some((pattern) => pattern.test(name)));

/** The last word counts: `select(…).from(…)`, but `getRepository(X).delete(…)`. */
function verbOf(links: readonly Link[]): Statement['verb'] | null {
  const candidates = links.some(({ name }) => isVerb(name)) ? (Object.keys(VERBS) as Statement['verb'][]) : [];
  const verbs = candidates.flatMap((verb) =>
    links.flatMap(({ name }, index) => (VERBS[verb].test(name) ? [{ verb, index }] : [])),
  );
  const said =
    verbs.find(({ verb }) => verb === 'update' || verb === 'delete')?.verb ??
    verbs.toSorted((a, b) => b.index - a.index)[0]?.verb;
  // A builder of Knex that says nothing else reads: `knex('outbox').where(…)`.
  const isBuilder =
    links[0]?.args[0]?.kind === 'string' && links.slice(1).some(({ name }) => WHERE.test(name) || LIMIT.test(name));
  return said ?? (isBuilder ? 'select' : null);
}

function readLink(state: Reading, verb: Statement['verb'], { name, args: all }: Link): void {
  const args = all.filter((arg) => !state.isEntity(arg)).map(state.lookup);
  if (ORDER.test(name)) state.order = [...(state.order ?? []), ...columnsOf(args)];
  else if (LIMIT.test(name)) state.isLimited = true;
  else if (/^(?:skipLocked|forUpdate|forNoKeyUpdate|setLock|for)$/.test(name)) state.isClaim = true;
  else if (/^setOnLocked$/.test(name)) state.isClaim = true;
  else if (name === 'set' || name === 'values' || name === 'data') for (const arg of args) readSet(state, arg);
  else if (VERBS[verb].test(name) && !WHERE.test(name)) readVerb(state, verb, name, args);
  else if (WHERE.test(name)) readWhere(state, args, name);
}

/** `find({ where, order })`, `findMany({ … })`, `find(where, options)`, `update(where, values)`, `update(values, { where })`. */
function readVerb(state: Reading, verb: Statement['verb'], name: string, args: readonly Expression[]): void {
  const options = args.filter((arg) => arg.kind === 'object' && isOptions(arg.properties));
  for (const arg of options) if (arg.kind === 'object') readOptions(state, arg.properties);
  const others = args.filter((arg) => !options.includes(arg));
  if (/^findOneAnd/.test(name)) state.isClaim = true;
  if (/By(?:Id|Pk)/.test(name)) state.where.set('id', null);
  if (verb === 'insert') others.forEach((arg) => readSet(state, arg));
  else if (verb === 'update') {
    if (others.length > 1) readWhere(state, others.slice(0, 1), name);
    const values = others.at(-1);
    if (values !== undefined) readSet(state, values);
  } else if (!/^(?:select|get|fetch)/.test(name)) readWhere(state, others.slice(0, 1), name);
}

const OPTIONS = new Set([
  'where',
  'order',
  'orderBy',
  'take',
  'limit',
  'lock',
  'lockMode',
  'skipLocked',
  'data',
  'select',
  'include',
  'transaction',
  'sort',
  'relations',
  'attributes',
  'raw',
  'skip',
  'session',
  'new',
  'returnDocument',
  'returnOriginal',
  'upsert',
  'lean',
  'projection',
]);

function isOptions(properties: readonly PropertyFact[]): boolean {
  return properties.length > 0 && properties.every(({ name }) => name !== null && OPTIONS.has(name));
}

function readOptions(state: Reading, properties: readonly PropertyFact[]): void {
  for (const { name, value: written } of properties) {
    const value = state.lookup(written);
    if (name === 'where') readWhere(state, [value], 'where');
    else if (name === 'order' || name === 'orderBy' || name === 'sort') state.order = columnsOf([value]);
    else if (name === 'take' || name === 'limit') state.isLimited = true;
    else if (name === 'lock' || name === 'lockMode' || name === 'skipLocked') state.isClaim = true;
    else if (name === 'data') readSet(state, value);
  }
}

function readWhere(state: Reading, args: readonly Expression[], method: string): void {
  const [first, ...rest] = args;
  if (first === undefined) return;
  if (first.kind === 'string') readText(state, first.value, rest, method);
  else if (first.kind === 'object') readCondition(state, first.properties);
  else if (first.kind === 'call') readComparison(state, first);
  else if (first.kind === 'array') first.items.forEach((item) => readWhere(state, [state.lookup(item)], method));
  else if (first.kind !== 'number') state.hasUnknownCondition = true;
}

/** `where('status', 'pending')`, `whereNull('sent_at')`, `where('o.status = :status', …)`. */
function readText(state: Reading, text: string, rest: readonly Expression[], method: string): void {
  if (/[\s=<>(]/.test(text)) for (const [column, value] of comparedIn(text)) state.where.set(column, value);
  else
    state.where.set(
      snake(text),
      /null/i.test(method)
        ? 'null'
        : rest[0]?.kind === 'string' && rest[0].value.startsWith('>') && rest.length > 1
          ? '>'
          : literal(state, rest.at(-1)),
    );
}

function readCondition(state: Reading, properties: readonly PropertyFact[]): void {
  for (const { name, value, key } of properties) {
    const known = name ?? (key === undefined ? null : nameOf(key));
    if (known === null) state.hasUnknownCondition = true;
    else if (JOINS.has(known.toLowerCase())) readWhere(state, [state.lookup(value)], 'where');
    else state.where.set(snake(known), isAbove(value) ? '>' : literal(state, value));
  }
}

/** `and(eq(outbox.status, 'pending'), lte(outbox.availableAt, now))`, `{ [Op.and]: … }` aside. */
function readComparison(state: Reading, call: CallFact): void {
  const name = call.callee.kind === 'name' ? call.callee.name : call.callee.kind === 'member' ? call.callee.name : '';
  if (JOINS.has(name.toLowerCase())) call.args.forEach((arg) => readWhere(state, [arg], 'where'));
  else if (COMPARES.has(name) && call.args[0]?.kind === 'member')
    state.where.set(
      snake(call.args[0].name),
      /^gte?$/.test(name) ? '>' : /Null$/.test(name) ? 'null' : literal(state, call.args[1]),
    );
  else state.hasUnknownCondition = true;
}

/** `MoreThan(last)`, `{ gt: last }`, `{ $gt: last }`. */
function isAbove(value: Expression): boolean {
  if (value.kind === 'call') return value.callee.kind === 'name' && /^MoreThan/.test(value.callee.name);
  return value.kind === 'object' && value.properties.some(({ name }) => /^\$?gte?$/.test(name ?? ''));
}

function readSet(state: Reading, arg: Expression): void {
  if (arg.kind === 'array') arg.items.forEach((item) => readSet(state, item));
  if (arg.kind !== 'object') return;
  for (const { name, value } of arg.properties) {
    if (name === null) continue;
    if (/^\$(?:set|inc|setOnInsert)$/.test(name)) readSet(state, value);
    else {
      state.set.set(snake(name), literal(state, value));
      if (isPayload(snake(name))) state.payload = value;
    }
  }
}

function columnsOf(args: readonly Expression[]): string[] {
  return args.flatMap((arg): string[] => {
    if (arg.kind === 'string') return arg.value.split(',').map((part) => snake(part.trim().split(/\s+/)[0] ?? ''));
    if (arg.kind === 'object') return arg.properties.flatMap(({ name }) => (name === null ? [] : [snake(name)]));
    if (arg.kind === 'array') return columnsOf(arg.items);
    if (arg.kind === 'member') return [snake(arg.name)];
    return arg.kind === 'call' ? columnsOf(arg.args) : [];
  });
}

function nameOf(e: Expression): string | null {
  return e.kind === 'name' ? e.name : e.kind === 'member' ? `${nameOf(e.object) ?? ''}.${e.name}` : null;
}

/** A literal as text; `{ equals: 'pending' }` and `Status.Pending` give theirs. */
function literal(state: Reading, e: Expression | undefined): string | null {
  if (e?.kind === 'other' && e.parts.length === 0) return /^(?:true|false|null)$/.exec(state.textOf(e))?.[0] ?? null;
  if (e?.kind === 'cast') return literal(state, e.of);
  if (e?.kind === 'object' && e.properties.length === 1) return literal(state, e.properties[0]?.value);
  return e === undefined ? null : literalOf(e);
}

/** A text, a number, or the name of a constant or member of an enum: `OUTBOX_STATUS.PENDING`, `STATUS_PENDING`. */
export function literalOf(e: Expression): string | null {
  if (e.kind === 'string') return e.value;
  if (e.kind === 'number') return String(e.value);
  if (e.kind === 'cast') return literalOf(e.of);
  if (e.kind === 'member' && /^[A-Z]/.test(e.name)) return e.name.toLowerCase();
  return e.kind === 'name' && /^[A-Z][A-Z\d_]+$/.test(e.name)
    ? e.name.toLowerCase().replace(/^(?:outbox_|event_)?(?:status|state)_/, '')
    : null;
}

function hasFlag(links: readonly Link[], flag: string): boolean {
  return links.some(({ args }) =>
    args.some((arg) => arg.kind === 'object' && arg.properties.some(({ name }) => name === flag)),
  );
}
