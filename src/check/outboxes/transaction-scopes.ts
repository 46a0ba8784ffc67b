import type { CallFact, Expression, Range } from '../../ir/facts.js';
import { boundNames } from '../../ir/visit.js';
import type { ResolvedCall } from '../../core/finding.js';
import { contains, dottedName, lastName, type SyntaxNode, type SyntaxTree } from './syntax-tree.js';
import type { Unit, Units } from './units.js';

/** The part of a function that runs in one transaction. */
export interface TransactionScope extends Range {
  /** Local variables through which a statement joins the transaction; empty if they are not known. */
  readonly handles: readonly string[];
  /** BEGIN was sent through a pool, so the next statement may get another connection. */
  readonly isOnPool: boolean;
  /** It joins a transaction of the caller, if there is one. */
  readonly mayJoin: boolean;
}

const TRANSACTION_CALL = /transaction|atomic|unitOfWork|(?:^|\.)(?:begin|tx|trx|uow|txHost)(?:\.|$)|(?:with|in)Tr?x/i;
const TRANSACTION_NAME = /^(?:tr?x|txn|transaction\w*)$/i;
const POOL = /(?:pool|^dataSource|^knex|^prisma(?:Client)?|^sequelize)$/i;
const BOUNDARIES = {
  begin: {
    method: /^(?:begin|(?:begin|start)Transaction|transaction)$/,
    sql: /^\s*(?:begin|start\s+transaction|set\s+autocommit\s*=\s*(?:0|off))\b/i,
  },
  commit: { method: /^commit(?:Transaction)?$/, sql: /^\s*(?:commit|end)\b/i },
} as const;

/** Returns the innermost transaction that the function itself opens around a call. */
export function findScope(unit: Unit, site: CallFact, units: Units): TransactionScope | null {
  const scopes = [findExplicitScope(unit, site, units), findCallbackScope(unit, site, units)];
  const [innermost] = scopes.filter((scope) => scope !== null).sort((a, b) => b.start - a.start);
  if (innermost !== undefined) return innermost;
  const { start, end, decorators } = unit.fact;
  const classDecorators = units.treeOf(unit).facts.classes[unit.fact.classId ?? -1]?.decorators ?? [];
  return [...decorators, ...classDecorators].some(({ name }) => TRANSACTION_CALL.test(name))
    ? { start, end, handles: [], isOnPool: false, mayJoin: true }
    : null;
}

/** Returns whether the function opens a transaction anywhere. */
export function opensTransaction(unit: Unit, units: Units): boolean {
  return (
    unit.calls.some(({ effects }) => effects.transaction) ||
    callsIn(unit, units).some((call) => isBoundary(call, 'begin') || TRANSACTION_CALL.test(lastName(call)))
  );
}

function findCallbackScope(unit: Unit, site: CallFact, units: Units): TransactionScope | null {
  const tree = units.treeOf(unit);
  const path = tree.ancestors(site);
  for (const [index, node] of path.entries()) {
    if (node.kind !== 'function') continue;
    const parent = path[index + 1];
    const handles = units.parametersOf(unit.file, node.id).slice(0, 1);
    const isWrapped =
      parent?.kind === 'call' &&
      !/^(?:then|catch|finally|map|forEach)$/.test(lastName(parent)) &&
      (TRANSACTION_CALL.test(dottedName(parent)) ||
        calleesAt(unit, parent, units).some((callee) =>
          units.within(callee).some((each) => opensTransaction(each, units)),
        ));
    if (!isWrapped && !handles.some((name) => TRANSACTION_NAME.test(name))) continue;
    const parameters = new Set(unit.fact.parameters.flatMap(({ binding }) => boundNames(binding)));
    const mayJoin = parent?.kind !== 'call' || tree.mentions(parent.callee, parameters);
    return { start: node.start, end: node.end, handles, isOnPool: false, mayJoin };
  }
  return null;
}

function findExplicitScope(unit: Unit, site: CallFact, units: Units): TransactionScope | null {
  const tree = units.treeOf(unit);
  const calls = callsIn(unit, units);
  const isOnly = (call: CallFact, kind: 'begin' | 'commit'): boolean =>
    isBoundary(call, kind) ||
    calleesAt(unit, call, units).some((callee) => {
      const inner = callsIn(callee, units);
      const other = kind === 'begin' ? 'commit' : 'begin';
      return inner.some((each) => isBoundary(each, kind)) && !inner.some((each) => isBoundary(each, other));
    });
  const begin = calls.findLast((call) => call.start < site.start && isOnly(call, 'begin'));
  if (begin === undefined) return null;
  const commit = calls.find((call) => call.start > begin.start && isOnly(call, 'commit') && !isEarlyExit(call, tree));
  if (commit !== undefined && commit.end <= site.start) return null;
  return {
    start: begin.start,
    end: commit?.start ?? unit.fact.end,
    handles: handlesOf(begin, unit, tree),
    isOnPool: isSqlBoundary(begin, 'begin') && isOnPool(begin, unit, tree),
    mayJoin: false,
  };
}

/** `if (rows.length === 0) { await commit(); return; }` does not end the transaction for the code after it. */
function isEarlyExit(call: CallFact, tree: SyntaxTree): boolean {
  const path = tree.ancestors(call);
  const branch = path.find((node) => node.kind === 'if');
  const exits = (node: SyntaxNode): boolean => ['return', 'jump', 'throw'].includes(node.kind);
  return tree.isInCatch(call) || (branch !== undefined && tree.descendants([branch]).some(exits));
}

function handlesOf(begin: CallFact, unit: Unit, tree: SyntaxTree): readonly string[] {
  const holder = tree.ancestors(begin).find(({ kind }) => kind !== 'await' && kind !== 'cast');
  const result = holder?.kind === 'declare' ? boundNames(holder.binding) : [];
  if (lastName(begin) === 'transaction') return result;
  const receiver = begin.callee.kind === 'member' ? begin.callee.object : null;
  const isLocal = (name: string): boolean =>
    tree.descendants(unit.fact.body).some((node) => node.kind === 'declare' && boundNames(node.binding).includes(name));
  return receiver?.kind === 'name' && isLocal(receiver.name) ? [receiver.name, ...result] : [];
}

function isOnPool(call: CallFact, unit: Unit, tree: SyntaxTree): boolean {
  const callee = resolve(unit, call)?.callee;
  if (callee?.kind === 'project' || call.callee.kind !== 'member') return false;
  const name = lastName(call.callee.object);
  const value = tree
    .descendants([...unit.fact.body, ...tree.facts.top])
    .flatMap((node) => (node.kind === 'declare' && boundNames(node.binding).includes(name) ? [node.value] : []))[0];
  const source = value?.kind === 'new' || value?.kind === 'call' ? lastName(value.callee) : '';
  return POOL.test(name) || /^(?:create)?Pool$/.test(source);
}

function isBoundary(call: CallFact, kind: 'begin' | 'commit'): boolean {
  const isManaged = lastName(call) !== 'beginTransaction' && call.args.some((arg) => arg.kind === 'function');
  return (BOUNDARIES[kind].method.test(lastName(call)) && !isManaged) || isSqlBoundary(call, kind);
}

function isSqlBoundary(call: CallFact, kind: 'begin' | 'commit'): boolean {
  const textOf = (e: Expression | undefined): string =>
    e?.kind === 'string' ? e.value : e?.kind === 'template' ? e.text : e?.kind === 'name' ? e.name : '';
  return /query|exec|raw|sql|run|none|unsafe/i.test(lastName(call)) && BOUNDARIES[kind].sql.test(textOf(call.args[0]));
}

/** Returns the calls of a function in source order, without the `transaction()` of Kysely's `transaction().execute(…)`. */
function callsIn(unit: Unit, units: Units): readonly CallFact[] {
  const calls = units
    .treeOf(unit)
    .descendants(unit.fact.body)
    .filter((node) => node.kind === 'call');
  const isBuilder = (call: CallFact): boolean =>
    calls.some((outer) => lastName(outer) === 'execute' && contains(outer.callee, call) && outer.args.length > 0);
  return calls.filter((call) => lastName(call) !== 'transaction' || !isBuilder(call)).sort((a, b) => a.start - b.start);
}

function resolve({ calls }: Unit, { start, end }: CallFact): ResolvedCall | undefined {
  return calls.find(({ span }) => span.start === start && span.end === end);
}

function calleesAt(unit: Unit, call: CallFact, units: Units): readonly Unit[] {
  const callee = resolve(unit, call)?.callee;
  return callee?.kind === 'project' ? callee.functions.flatMap(({ span }) => units.at(span) ?? []) : [];
}
