import type { CallFact, Range } from '../../ir/facts.js';
import { boundNames } from '../../ir/visit.js';
import type { ResolvedCall } from '../../core/finding.js';
import type { OutboxModel } from './model.js';
import { publishesIn } from './publishes.js';
import { isDelay, isDone, isState, snake, type Statement } from './statement.js';
import { contains, isExpression, type SyntaxNode, type SyntaxTree } from './syntax-tree.js';
import { findScope, opensTransaction, type TransactionScope } from './transaction-scopes.js';
import type { Unit } from './units.js';

/** Why the row locks of a read are released before the rows are marked. */
export type LockFault = 'no-transaction' | 'begin-on-pool' | 'other-connection' | 'ends-early';

interface LockingRead {
  readonly statement: Statement;
  readonly relay: Unit;
  readonly model: OutboxModel;
  /** The functions between the read and the one that is being examined. */
  readonly below: readonly Unit[];
}

const HANDLE = /^(?:t|em|db|conn)$|tr?x|transaction|manager|client|connection|session|runner/i;
const AMBIENT_LIBRARY = /transactional|(?:^|[-/])cls(?:[-/]|$)|mikro-orm|continuation-local/;
const MAX_DEPTH = 6;

/** Returns why a locking read claims nothing, or null if its locks last or that cannot be decided. */
export function findLockFault(statement: Statement, relay: Unit, model: OutboxModel): LockFault | null {
  const unit = model.units.of(statement);
  const { start } = statement.at;
  const site = unit === null ? undefined : model.units.treeOf(unit).findCall({ start, end: start + 1 });
  const read = { statement, relay, model, below: [] };
  if (unit === null || site === undefined || isClaimedAtomically(read, unit, site)) return null;
  return followLock(read, unit, site);
}

/** Follows the read up the call graph to the transaction that holds its locks. */
function followLock(read: LockingRead, unit: Unit, site: CallFact): LockFault | null {
  const { units } = read.model;
  const tree = units.treeOf(unit);
  const scope = findScope(unit, site, units);
  if (scope === null) {
    if (isDeferred(site, tree) && opensTransaction(unit, units)) return null;
    const isHandedIn = usesParameter(unit, site, tree);
    return followCallers(read, unit, isHandedIn ? null : 'no-transaction');
  }
  if (scope.isOnPool) return 'begin-on-pool';
  const isAmbient = hasAmbientTransactions(read.model);
  if (!isAmbient && bypasses(scope, site, tree)) return 'other-connection';
  if (read.below.includes(read.relay) || lastsUntilMark(read, unit, scope) || claimsRows(read, unit, scope))
    return null;
  if (!scope.mayJoin && !isAmbient) return 'ends-early';
  return followCallers(read, unit, 'ends-early') === null ? null : 'ends-early';
}

/** A fault counts only if every caller has one. `atEntry`: the result for a function without callers. */
function followCallers(read: LockingRead, unit: Unit, atEntry: LockFault | null): LockFault | null {
  const { units } = read.model;
  const { below } = read;
  if (below.length >= MAX_DEPTH) return null;
  const faults = units
    .callersOf(unit)
    .filter((caller) => !below.includes(caller))
    .flatMap((caller) =>
      caller.calls.flatMap(({ callee, span }) => {
        const isCall = callee.kind === 'project' && callee.functions.some((each) => units.at(each.span) === unit);
        const site = isCall ? units.treeOf(caller).findCall(span) : undefined;
        return site === undefined ? [] : [followLock({ ...read, below: [...below, unit] }, caller, site)];
      }),
    );
  if (faults.length === 0) return atEntry;
  return faults.includes(null) ? null : (faults[0] ?? null);
}

function lastsUntilMark({ statement, relay, model }: LockingRead, unit: Unit, scope: TransactionScope): boolean {
  const { units } = model;
  const publishes = publishesOf(relay, statement, model);
  if (unit !== relay) {
    // A helper that takes the relay's work as a callback runs it in its own transaction.
    return relay.calls.some(
      (call) =>
        call.callee.kind === 'project' &&
        units.runs(call, statement) &&
        call.callee.functions.some(({ span }) => units.at(span) === unit) &&
        publishes.some(({ span }) => contains(call.span, span)),
    );
  }
  const marks = writesTo(statement, model).filter(
    ({ verb, set }) => verb === 'delete' || [...set].some(([column, value]) => isDone(column, value)),
  );
  const marking = unit.calls.filter((call) => marks.some((mark) => units.runs(call, mark)));
  const isInScope = ({ span }: ResolvedCall): boolean => contains(scope, span);
  return publishes.some(isInScope) && (marking.length === 0 || marking.some(isInScope));
}

/** Returns whether the transaction changes the rows, as a lease or a status does. */
function claimsRows({ statement, model }: LockingRead, unit: Unit, scope: Range): boolean {
  const { units } = model;
  const writes = writesTo(statement, model);
  const isWrite = (call: ResolvedCall): boolean =>
    writes.some((write) => units.runs(call, write)) || (call.effects.write && !units.runs(call, statement));
  const tree = units.treeOf(unit);
  const isAssigned = tree.descendants(unit.fact.body).some((node) => {
    if (node.kind !== 'assign' || node.target.kind !== 'member' || !contains(scope, node)) return false;
    const column = snake(node.target.name);
    return isState(column) || isDelay(column) || /lock|lease|claim/.test(column);
  });
  return (
    isAssigned ||
    unit.calls.some((call) => {
      const node = tree.findCall(call.span);
      return contains(scope, call.span) && isWrite(call) && node !== undefined && !tree.isInCatch(node);
    })
  );
}

/** Returns whether the read is a subquery of an update, or a compare-and-set claims each row after it. */
function isClaimedAtomically({ statement, relay, model }: LockingRead, unit: Unit, site: CallFact): boolean {
  const { units } = model;
  const tree = units.treeOf(unit);
  const involved = units.within(relay);
  return writesTo(statement, model).some((write) => {
    const home = units.of(write);
    if (home === null || [...write.set].some(([column, value]) => isDone(column, value))) return false;
    if (involved.includes(home) && [...write.set.keys()].some((column) => write.compared.has(column))) return true;
    if (home !== unit) return false;
    const holder = tree.ancestors(site).find((node) => !isExpression(node));
    const isSubquery = holder?.kind === 'declare' && holder.value?.kind === 'call';
    const at = { start: write.at.start, end: write.at.start + 1 };
    return isSubquery || [site, ...tree.ancestors(site)].some((node) => isSameStatement(node, at));
  });

  function isSameStatement(node: SyntaxNode, at: Range): boolean {
    return node.kind === 'call' && contains(node, at) && tree.findFunction(at) === tree.findFunction(node);
  }
}

/** Returns whether the call uses none of the variables through which it could join the transaction. */
function bypasses({ handles }: TransactionScope, site: CallFact, tree: SyntaxTree): boolean {
  if (handles.length === 0 || isDeferred(site, tree)) return false;
  return !tree.mentions(enclosingStatement(site, tree), tree.derivedNames(tree.outermostBody(site), handles));
}

function usesParameter(unit: Unit, site: CallFact, tree: SyntaxTree): boolean {
  const handles = unit.fact.parameters
    .flatMap(({ binding, type }) => (/Pool$/.test(type?.name ?? '') ? [] : boundNames(binding)))
    .filter((name) => HANDLE.test(name));
  return tree.mentions(enclosingStatement(site, tree), tree.derivedNames(unit.fact.body, handles));
}

function enclosingStatement(site: CallFact, tree: SyntaxTree): SyntaxNode {
  return tree.ancestors(site).find((node) => !isExpression(node)) ?? site;
}

/** Returns whether the call may run elsewhere than it is written: in a local function, or as a stored query builder. */
function isDeferred(site: CallFact, tree: SyntaxTree): boolean {
  const path = tree.ancestors(site);
  const holder = enclosingStatement(site, tree);
  return (
    (holder.kind === 'declare' && holder.value?.kind === 'call') ||
    path.some((node, index) => node.kind === 'function' && path[index + 1]?.kind !== 'call')
  );
}

function hasAmbientTransactions({ dependencies, facts }: OutboxModel): boolean {
  return (
    [...dependencies].some((name) => AMBIENT_LIBRARY.test(name)) ||
    [...facts.values()].some(({ imports }) => imports.some(({ module }) => module.endsWith('async_hooks')))
  );
}

function publishesOf(relay: Unit, statement: Statement, { units }: OutboxModel): readonly ResolvedCall[] {
  return publishesIn(relay, (call) => units.runs(call, statement));
}

function writesTo({ table }: Statement, { statements }: OutboxModel): readonly Statement[] {
  return statements.filter((each) => each.table === table && (each.verb === 'update' || each.verb === 'delete'));
}
