/**
 * Verifies an explicit inbox after the rewrite. `isFirstDelivery(manager, …)` records the message in the transaction of
 * `manager`, so every later query has to use that manager, or it would commit apart from the record.
 */
import type { Analysis } from '../../../../analysis/analysis.js';
import type { Subscriber } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findCall, findFunction, findIn } from '../../../../editing/ast.js';
import { describe } from '../../reading/code/steps.js';
import { mentionsHandle, usesDatabase } from '../calls.js';

/**
 * Describes a database call after the inbox check that does not use the check's manager. Returns null if all of them
 * do, or if an ambient transaction holds them.
 */
export function unjoinedCall(analysis: Analysis, subscriber: Subscriber): string | null {
  const source = analysis.sourceFile(subscriber.file);
  if (source === null) return null;
  const fn = findFunction(source, subscriber.span);
  if (fn === null) return null;
  const check = findIn(fn, (node) => ts.isCallExpression(node) && node.expression.getText() === 'isFirstDelivery');
  if (check === undefined) return null;
  // `queryRunner` of `queryRunner.manager`; none for `this.orders.manager`.
  const handle = /\(\s*(?!this\b)([\w$]+)[\w$.]*,/.exec(check.getText())?.[1];
  const scope = enclosingFunction(check);
  if (handle === undefined || scope === null) return null;
  for (const call of analysis.callsIn({ file: subscriber.file, start: scope.getStart(), end: scope.getEnd() })) {
    // Only queries after the check count. A call that opens or ends a transaction is not one.
    if (!usesDatabase(call) || call.effects.transaction || call.span.start < check.getEnd()) continue;
    const node = findCall(source, call.span);
    if (node !== null && !mentionsHandle(node, handle))
      return `${describe(node)} would not take part in the transaction of '${handle}'`;
  }
  return null;
}
