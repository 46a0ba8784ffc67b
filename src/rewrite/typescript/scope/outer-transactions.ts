/**
 * The runtime learns of a transaction around a scope from a query in it. Some runs may have none:
 *
 *     if (tags.length > 0) await trx('tags').insert(tags);
 *     await search.add('index', { id });
 *
 * The scope then begins with a probe: a query in that transaction that reads nothing. If the transaction's handle is not
 * known there, the scope goes around the transaction, provided that the handler opens it.
 */
import { factsOf } from '../../../adapters/orms.js';
import { transactionsOf, type TransactionSite, type Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  findPropertyValue,
  isAsync,
  isFunctionNode,
  nodesBelow,
} from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { indentAt, quoted } from '../../../editing/style.js';
import type { Code } from '../reading/code/code.js';
import { isInSources } from '../reading/code/sources.js';
import { fileOf, rangeOf, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import type { PlanState } from '../rules/plan-state.js';
import { indexOf } from '../reading/trace/step-index.js';
import { follow, type Bound } from '../reading/values/constants.js';
import { endsOf } from '../reading/values/origins.js';
import { precedes, runsWith } from '../rules/order.js';
import { TRANSACTION } from '../reading/code/usual-names.js';

/** Picks the handle in an expression such as `dbOrTx(this.db, trx)`. */
const HANDLE_NAME = new RegExp(`^(?:${TRANSACTION}|(?:entity)?manager|client|conn(?:ection)?)$`, 'i');

/** True if a run can reach a publish without a query in the transaction around the region. */
function mayMissTransaction(state: PlanState, publish: TraceStep): boolean {
  const { steps } = state;
  const writes = listUncommitted(state);
  const probe = findProbe(state);
  const isAmbient = hasAmbientTransaction(state);
  const isInTransaction = (query: QueryStep): boolean =>
    writes.includes(query) ||
    query.action === 'transaction' ||
    (isAmbient && joinsByItself(state.code, query)) ||
    (probe !== undefined && toProbe(state, query) === probe);
  const earlier = indexOf(steps).queries.all.filter(
    (query) => precedes(steps, query, publish) && isInTransaction(query),
  );
  return !earlier.some((query) => runsWith(query, publish, earlier));
}

/** True if the open transactions are Sequelize's with a callback, which `useCLS` gives to every query in that. */
function hasAmbientTransaction({ code, findings }: PlanState): boolean {
  const open = findings.flatMap(({ writes }) => writes).filter(({ order }) => order !== 'committed');
  const hasCallback = (site: TransactionSite | null): boolean =>
    site !== null && code.callAt(site.span)?.arguments.some(isFunctionNode) === true;
  const isAmbient = (write: Write): boolean =>
    factsOf(write.orm).joinsAmbient === true && transactionsOf(write).every(hasCallback);
  return open.length > 0 && open.every(isAmbient) && isInSources(code, '.useCLS(');
}

function joinsByItself(code: Code, { orm, node, action }: QueryStep): boolean {
  const values = nodesBelow(node)
    .filter(ts.isIdentifier)
    .flatMap((name) => endsOf(code, name));
  const namesOne = [node, ...values.filter(ts.isObjectLiteralExpression)].some((each) =>
    /\btransaction\b/.test(each.getText()),
  );
  return orm.joinsAmbient === true && /^(?:read|write)$/.test(action) && !namesOne;
}

function listUncommitted({ steps, findings }: PlanState): readonly QueryStep[] {
  const all = findings.flatMap(({ writes, mayBeUncommitted }) => (mayBeUncommitted === true ? [] : writes));
  return indexOf(steps).writes.all.filter(({ node }) => {
    const own = all.filter(({ span }) => isWithin(span, rangeOf(node)));
    return own.length === 0 || own.some(({ order }) => order !== 'committed');
  });
}

/** Returns the statement of the probe, or undefined if the transaction's handle is not known where the region begins. */
export function findProbe(state: PlanState): string | undefined {
  const { fn, statements } = state.region;
  if (!isAsync(fn) || !statements.every(({ parent }) => ts.isBlock(parent))) return undefined;
  return listUncommitted(state).flatMap((write) => toProbe(state, write) ?? [])[0];
}

function toProbe(state: PlanState, { orm, node, root, frame }: QueryStep): string | undefined {
  const { code } = state;
  const key = orm.transactionOption;
  if (orm.hasActiveModels === true && key !== undefined) {
    const option = findIn(node, (each) => ts.isObjectLiteralElementLike(each) && each.name?.getText() === key);
    const value = option && findPropertyValue(option);
    const handle = value && toHandle(state, { node: value, frame }).node;
    const isModel = /^(?:[A-Z]\w*|this\.\w*[mM]odel)$/.test(root.getText()) && frame.parent === null;
    if (!handle || !isModel || !isVisible(state, handle)) return undefined;
    const [model, name] = [root.getText(), handle.getText()];
    if (key === 'session') return `if (${name} && ${model}.db) await ${model}.findOne({ _id: null }).session(${name})`;
    const options = name === key ? key : `${key}: ${name}`;
    return `if (${model}.sequelize) await ${model}.sequelize.query('SELECT 1', { ${options} })`;
  }
  const [usage, probe = ''] = orm.probe ?? [];
  if (orm.id === 'prisma' && code.context.service.database === 'mongodb') return undefined;
  const rest = node
    .getSourceFile()
    .text.slice(root.end, node.end)
    .replace(/\s+|^[)!]+/g, '');
  if (usage?.test(rest) !== true) return undefined;
  const end = toHandle(state, { node: root, frame });
  if (isVisible(state, end.node) && frame.parent === null) return renderProbe(end.node.getText(), probe, false);
  const handle = [end.node, ...nodesBelow(end.node)]
    .filter(ts.isIdentifier)
    .filter((name) => name === end.node || HANDLE_NAME.test(name.text))
    .map((name) => toHandle(state, { node: name, frame: end.frame }).node)
    .find((name) => isVisible(state, name));
  return handle && renderProbe(handle.getText(), probe, true);
}

/** Follows a value out of the helpers, to the name that it has in the region's function. */
function toHandle(state: PlanState, value: Bound): Bound {
  if (isVisible(state, value.node)) return value;
  const end = follow(state.code, value);
  const { parent } = ts.isAwaitExpression(end.node.parent) ? end.node.parent : end.node;
  const name = ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name) ? parent.name : null;
  return name !== null && isVisible(state, name) ? { ...end, node: name } : end;
}

/** A test's mock may lack the method. */
function renderProbe(handle: string, call: string, isOptional: boolean): string {
  const hasMethod = `typeof ${handle}${call.replace(/[(`].*/, '')} === 'function'`;
  return `if (${isOptional ? `${handle} && ` : ''}${hasMethod}) await ${handle}${call}`;
}

/** True for a parameter or a local constant that the region's first statement can name. */
function isVisible({ region }: PlanState, name: ts.Node): boolean {
  const [first] = region.statements;
  if (!ts.isIdentifier(name) || first === undefined) return false;
  const declaration = findVariable(name, name.text);
  if (declaration === null || enclosingFunction(declaration) === null) return false;
  return declaration.end <= first.pos && findVariable(first, name.text) === declaration;
}

/** True if a run of the region may miss the transaction around it. */
export function needsProbe(state: PlanState): boolean {
  return indexOf(state.steps).publishes.all.some((publish) => mayMissTransaction(state, publish));
}

export function writeProbe(state: ScopeState): void {
  const { edits, region, verdict } = state;
  const [first] = region.statements;
  const probe = needsProbe(state) ? findProbe(state) : undefined;
  if (first === undefined || probe === undefined) return;
  const { text, style } = edits.set.open(fileOf(first));
  const statement = probe.replace(/'(.*?)'/g, (_, literal: string) => quoted(style, literal));
  const lines = ['// A query ties the scope to the open transaction.', `${statement}${style.semicolon}`, ''];
  edits.set.insert(fileOf(first), first.getStart(), lines.join(`${style.eol}${indentAt(text, first.getStart())}`));
  verdict.notes.add('The scope begins with a query, by which it finds the open transaction in every run.');
}
