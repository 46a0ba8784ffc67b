/** Collects the calls on one object of an ORM into a chain. queries/queries.ts decides what a chain does. */
import type { OrmFacts } from '../../../../adapters/orm-facts.js';
import { findOrmRewriter } from '../../../../adapters/orms.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { oncePerView, type Code } from './code.js';
import { useOf } from './uses.js';

export type Invocation = ts.CallExpression | ts.TaggedTemplateExpression;

/** One call of a chain. `method` is '' if the object itself is called, as in `knex('orders')`. */
export interface Link {
  readonly node: Invocation;
  readonly method: string;
  /** The ORM's type that the method is called on. Null if the analysis does not know it. */
  readonly type: string | null;
  readonly call: ResolvedCall | undefined;
}

/** Calls on one object of an ORM and on what they return: `db.insert(orders).values(order)`. */
export interface Chain {
  readonly node: Invocation;
  readonly orm: OrmFacts;
  /** What the first call is made on. */
  readonly receiver: ts.Expression;
  readonly links: readonly [Link, ...Link[]];
}

export function isInvocation(node: ts.Node): node is Invocation {
  return ts.isCallExpression(node) || ts.isTaggedTemplateExpression(node);
}

function calleeOf(node: Invocation): ts.Expression {
  return unwrap(ts.isCallExpression(node) ? node.expression : node.tag);
}

export function argumentsOf(node: Invocation): readonly ts.Expression[] {
  return ts.isCallExpression(node) ? node.arguments : [node.template];
}

/** Returns the chain that ends at a call, or null if none of its calls is made on an object of an ORM. */
export const findChain = oncePerView((code: Code, node: Invocation): Chain | null => {
  const calls: Invocation[] = [];
  for (let each: ts.Expression = node; ;) {
    if (isInvocation(each)) {
      const callee = code.resolved(each)?.callee;
      if (callee?.kind === 'project') break;
      calls.unshift(each);
      each = calleeOf(each);
    } else if (ts.isPropertyAccessExpression(each) || ts.isElementAccessExpression(each))
      each = unwrap(each.expression);
    else break;
  }
  const links = calls.map((each) => toLink(code, each));
  const index = links.findIndex(({ type }) => type !== null);
  const [first, ...rest] = index < 0 ? [] : links.slice(index);
  const orm = first?.call?.callee.kind === 'external' ? findOrmRewriter(first.call.callee.module) : undefined;
  if (first === undefined || orm === undefined || searchesRows(first) || iteratesRows(orm, first)) return null;
  const callee = calleeOf(first.node);
  // `this.knex('orders')` calls the client itself.
  const isMethod = first.call?.receiver != null && first.call.receiver.span.end < callee.end;
  const receiver = isMethod && ts.isPropertyAccessExpression(callee) ? callee.expression : callee;
  return { node, orm, receiver, links: [{ ...first, method: isMethod ? first.method : '' }, ...rest] };
});

/** The analysis gives a list of rows the type of its model, but `rows.find((row) => …)` is no query. */
function searchesRows({ node, method }: Link): boolean {
  const [test, other] = argumentsOf(node);
  const isPredicate = test !== undefined && isFunctionNode(test) && test.parameters.length === 1;
  return method === 'find' && isPredicate && other === undefined && useOf(node).kind === 'value';
}

/** True for `rows.forEach(…)`, which is not a query. On a cursor or a builder, the same method does run the query. */
function iteratesRows(orm: OrmFacts, { method, type }: Link): boolean {
  if (orm.reads?.test(method) === true) return false;
  return (
    /^(?:forEach|map|flatMap|filter)$/.test(method) && orm.lazy?.test(type ?? '') !== true && !/Cursor/.test(type ?? '')
  );
}

function toLink(code: Code, node: Invocation): Link {
  const call = code.resolved(node);
  const callee = calleeOf(node);
  const isOrmCall = call?.callee.kind === 'external' && findOrmRewriter(call.callee.module) !== undefined;
  return {
    node,
    call,
    method: ts.isPropertyAccessExpression(callee) ? callee.name.text : '',
    type: isOrmCall && call.callee.kind === 'external' ? (call.callee.type ?? typeOfOpener(call)) : null,
  };
}

/**
 * Objection's `transaction(Model, work)` is a function of the package. No ORM lists this type as a root, so it needs a
 * joined pool.
 */
function typeOfOpener({ callee, effects }: ResolvedCall): string | null {
  const isOfObjection = callee.kind === 'external' && callee.module === 'objection';
  if (!isOfObjection) return null;
  if (callee.member !== 'transaction') return null;
  if (!effects.transaction) return null;
  return 'Objection';
}
