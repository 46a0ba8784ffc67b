/**
 * Shared texts and tests for `noteSend(client)`, a wrapper that records on an event's row that its send has succeeded.
 *
 * Before the relay's first start, `ops cut-over` uses those records to close the rows that handlers have already sent.
 */
import { ts } from '../../../../core/typescript.js';

export function isNoteSend(node: ts.Node): node is ts.CallExpression {
  return ts.isCallExpression(node) && node.expression.getText() === 'noteSend' && node.arguments.length === 1;
}
