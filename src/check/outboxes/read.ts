import type { Expression, FileFacts } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import {
  chainOf,
  isStatement,
  literalOf,
  readChain,
  readValues,
  type CallStatement,
  type Chain,
} from './call-statements.js';
import { definitionOf, eachExpression, functionsAround, type Home } from './homes.js';
import { namesIn } from './receivers.js';
import { snake, tableName, type Statement } from './statement.js';

/** The calls of ORMs in a file that are about one of these tables. `tables`: what a table or entity is called in the code, and the name of its table. `isOther`: whether a call is one of a function of the project, or of a broker. */
export function callsOn(
  facts: FileFacts,
  tables: ReadonlyMap<string, string>,
  given: { readonly textOf: (e: Expression) => string; readonly isOther: (call: Expression) => boolean },
): readonly Statement[] {
  const found: Statement[] = [];
  const inner = new Set<Expression>();
  // `save(create({ … }))` is one insert.
  const made = new Set<number>();
  eachExpression(facts, (home, e) => {
    if (e.kind !== 'call' || inner.has(e)) return;
    const chain = chainOf(e);
    for (const { call } of chain.links.slice(0, -1)) inner.add(call);
    const read = !isStatement(chain) || given.isOther(e) ? null : readCall(home, chain, tables, given.textOf);
    if (read === null) return;
    if (read.madeAt !== null) made.add(read.madeAt);
    const { madeAt: _, ...statement } = read;
    found.push({
      ...statement,
      file: facts.file,
      line: chain.links[0]?.call.line ?? e.line,
      at: { file: facts.file, functionId: home.fact?.id ?? null, start: e.start },
      sql: null,
    });
  });
  return found.filter(({ at }) => !made.has(at.start));
}

type Read = CallStatement & Pick<Statement, 'table' | 'written'> & { readonly madeAt: number | null };

function readCall(
  home: Home,
  chain: Chain,
  tables: ReadonlyMap<string, string>,
  textOf: (e: Expression) => string,
): Read | null {
  const written = namesIn(home, chain).find((name) => tables.has(tableName(name)));
  const table = written === undefined ? undefined : tables.get(tableName(written));
  if (written === undefined || table === undefined) return null;
  const isEntity = (arg: Expression): boolean =>
    (arg.kind === 'name' || arg.kind === 'member') && tables.has(tableName(arg.name));
  const given = { isEntity, lookup: (e: Expression) => definitionOf(home, e), textOf };
  const statement = readChain(chain, given);
  if (statement === null) return null;
  const row = statement.verb === 'insert' ? savedRow(chain) : null;
  return {
    ...statement,
    table,
    written,
    madeAt: null,
    ...(row === null ? {} : saved(home, row, { statement, given })),
  };
}

/** What a `save` is about: `events.save(event)`, `manager.save(OutboxEvent, event)`, `event.save({ session })`. */
function savedRow({ root, links }: Chain): Expression | null {
  const last = links.at(-1);
  if (last === undefined || !/^(?:save|persist|persistAndFlush)$/.test(last.name)) return null;
  const row = last.args.findLast(
    (arg) =>
      arg.kind !== 'object' || !arg.properties.every(({ name }) => /^(?:session|transaction|reload)$/.test(name ?? '')),
  );
  return row ?? root;
}

/** `event.status = 'sent'; await events.save(event)` is an update of what was assigned. */
function saved(
  home: Home,
  row: Expression,
  { statement, given }: { readonly statement: CallStatement; readonly given: Parameters<typeof readChain>[1] },
): Partial<Read> {
  if (row.kind === 'object') return row.properties.some(({ name }) => name === null) ? { verb: 'update' } : {};
  const made = definitionOf(home, row);
  const isNew =
    made.kind === 'new' ||
    made.kind === 'object' ||
    (made.kind === 'call' && made.callee.kind === 'member' && /^(?:create|build)/.test(made.callee.name));
  const [first] = made.kind === 'new' || made.kind === 'call' ? made.args.slice(-1) : [made];
  const values = isNew && first !== undefined ? readValues(first, given) : statement;
  const assigned = new Map<string, string | null>([...statement.set, ...values.set]);
  for (const { body } of row.kind === 'name' ? functionsAround(home) : []) {
    visitSteps(body, (e) => {
      if (
        e.kind === 'assign' &&
        e.target.kind === 'member' &&
        e.target.object.kind === 'name' &&
        row.kind === 'name' &&
        e.target.object.name === row.name
      )
        assigned.set(snake(e.target.name), literalOf(e.value));
    });
  }
  return {
    verb: isNew || assigned.size === 0 ? 'insert' : 'update',
    set: assigned,
    payload: values.payload ?? statement.payload,
    madeAt: isNew && made.kind === 'call' ? made.start : null,
  };
}
