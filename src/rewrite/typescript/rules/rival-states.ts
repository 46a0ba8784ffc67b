/**
 * Finds two transactions that put one table's rows into different states, and say so to one destination. The row's lock
 * keeps their messages in order, although these have only ids and literals:
 *
 *     await trx('orders').where({ id }).update({ state: 'paid' });      // elsewhere: 'refunded'
 *     await queue.add('paid', { id });                                  // elsewhere: 'refunded'
 */
import type { Finding, Write } from '../../../core/finding.js';
import { isWithin, type Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, nodesBelow } from '../../../editing/ast.js';
import { assignmentsOf } from '../../../editing/outline.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { levelsOf, rangeOf, type Level } from '../reading/code/steps.js';
import { locksExistingRows } from '../reading/queries/row-changes.js';

const IN_SQL = /'[^']*'|\b(?:true|false|null|delete)\b/gi;
const CONSTANT = /^(?:true|false|null|[A-Z]\w*\.\w+|[A-Z][A-Z_]+)$/;
const REMOVES = /^(?:del|delete\w*|destroy|remove|softDelete|softRemove)$/;

/** Returns the other transaction's finding. */
export function findRivalState(code: Code, publish: Level): Finding | undefined {
  const { findings } = code.context.analysis.result;
  const stack = levelsOf(publish).map(({ node }) => rangeOf(node));
  const isOwn = (finding: Finding): boolean =>
    stack.some((span) => isWithin(span, finding.handler.span)) &&
    listSpans(finding.publish).some((span) => isWithin(span, rangeOf(publish.node)));
  const isRival = (own: Finding, other: Finding): boolean =>
    other.stage === 'legacy' &&
    other.publish.bus === own.publish.bus &&
    (other.publish.route.exchange || other.publish.destination) ===
      (own.publish.route.exchange || own.publish.destination) &&
    listLocks(code, own).some((lock) =>
      listLocks(code, other).some(
        (each) => each.target === lock.target && differ(listWritten(code, lock), listWritten(code, each)),
      ),
    ) &&
    differ(listSent(code, own), listSent(code, other));
  return findings.filter(isOwn).flatMap((own) => findings.find((other) => isRival(own, other)) ?? [])[0];
}

function listSpans({ span, path }: Finding['publish'] | Write): readonly Span[] {
  return [span, ...path.map((each) => each.span)];
}

function differ(one: readonly string[], other: readonly string[]): boolean {
  return one.some((each) => !other.includes(each)) && other.some((each) => !one.includes(each));
}

/** The updates that are uncommitted at the publish. */
const listLocks = oncePerView((code, { writes }: Finding): readonly Write[] =>
  writes.filter(({ order, target, span, operation }) => {
    const call = order === 'pending' && target !== null ? code.callAt(span) : null;
    return call !== null && (locksExistingRows(code, call) || (operation === 'save' && listSet(call).length > 0));
  }),
);

const listSent = oncePerView((code, { publish }: Finding): readonly string[] =>
  listSpans(publish).flatMap((span) => code.callAt(span)?.arguments.flatMap(listLiterals) ?? []),
);

const listWritten = oncePerView((code, write: Write): readonly string[] =>
  listSpans(write).flatMap((span) => {
    const call = code.callAt(span);
    if (call === null) return [];
    const goesOn = ({ parent }: ts.Node): boolean =>
      ts.isPropertyAccessExpression(parent) || ts.isCallExpression(parent);
    const chain = ts.findAncestor(call, (node) => !goesOn(node)) ?? call;
    return [...listLiterals(chain), ...listSet(call), ...(REMOVES.test(methodOf(call)) ? ['delete'] : [])];
  }),
);

/** Returns the literals that are assigned to the fields of what a call saves: `order.state = 'paid'`. */
function listSet(call: ts.CallExpression): readonly string[] {
  const names = call.getText().split(/[^\w$]+/);
  return assignmentsOf(enclosingFunction(call) ?? call)
    .filter(({ left }) => left.end <= call.pos && ts.isPropertyAccessExpression(left))
    .filter(({ left }) => names.includes(left.getText().split('.')[0] ?? ''))
    .flatMap(({ right }) => listLiterals(right));
}

function listLiterals(root: ts.Node): readonly string[] {
  return [root, ...nodesBelow(root)].flatMap((node) => {
    if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node))
      return /\s/.test(node.text) ? (node.text.match(IN_SQL) ?? []) : [node.text];
    const isValue = ts.isExpression(node) && !ts.isPropertyAccessExpression(node.parent);
    const isCallee = ts.isCallExpression(node.parent) && node.parent.expression === node;
    return isValue && !isCallee && CONSTANT.test(node.getText()) ? [node.getText()] : [];
  });
}
