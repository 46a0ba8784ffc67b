/**
 * Reads the `return` that a written scope hands over to its handler. The scan does not see that it skips what follows:
 *
 *   const outcome = await dualPublish(route, async () => {
 *     if (isReply) { await save(); await announce(); return { exit: 'return', value }; }
 *     return { exit: 'none' };
 *   });
 *   if (outcome.exit === 'return') return outcome.value;
 */
import type { Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, nodeAt, statementOf } from '../../../editing/ast.js';
import { isScopeCall } from '../reading/code/scope-syntax.js';
import type { WrittenScope } from './written-scopes.js';

const HANDED_RETURN = /^return (?:\{\s*exit: )?['"]return['"]/;
const TAKEN_RETURN = /^if \([\w$]+(?:\.exit)? === ['"]return['"]\)\s*(?:\{\s*)?return\b/;

/** True for a write in an earlier scope of the handler, after which every run returns and does not reach `later`. */
export function endsHandler(later: WrittenScope, write: Write): boolean {
  const { span } = later.findings[0].handler;
  const site = [...write.path, write].find((each) => isWithin(each.span, span));
  if (site === undefined) return false;
  const node = nodeAt(later.call.getSourceFile(), site.span.start);
  const work = enclosingFunction(node);
  if (work === null || !isScopeCall(work.parent) || !takesReturn(work.parent)) return false;
  const mayGoOn = (each: ts.Node): boolean =>
    ts.isBreakOrContinueStatement(each) ||
    (ts.isReturnStatement(each) && enclosingFunction(each) === work && !HANDED_RETURN.test(each.getText()));
  const host = ts.findAncestor(
    node,
    (each) => isFunctionNode(each) || (ts.isBlock(each) && HANDED_RETURN.test(each.statements.at(-1)?.getText() ?? '')),
  );
  if (host === undefined || host === work || findIn(host, mayGoOn) !== undefined) return false;
  // A `catch` around the write could go on to the later scope.
  const catches = (each: ts.Node): boolean => ts.isTryStatement(each) && each.tryBlock.end <= later.call.pos;
  return ts.findAncestor(host, catches) === undefined;
}

/** True inside the function that the scope's promise resolves to, which runs after the scope: `resolve(() => callback(null, id))`. */
export function isHandedAnswer({ call }: WrittenScope, node: ts.Node): boolean {
  const executor = ts.findAncestor(
    node,
    (each) => isFunctionNode(each) && ts.isNewExpression(each.parent) && each.parent.parent.parent === call,
  );
  if (executor === undefined || !isFunctionNode(executor)) return false;
  const resolve = executor.parameters[0]?.name.getText();
  const isAnswer = (each: ts.Node): boolean =>
    ts.isArrowFunction(each) && ts.isCallExpression(each.parent) && each.parent.expression.getText() === resolve;
  return ts.findAncestor(node, isAnswer) !== undefined;
}

function takesReturn(call: ts.Node): boolean {
  const position = statementOf(call);
  const next = position?.list.statements.find((each) => each.pos >= position.statement.end);
  return TAKEN_RETURN.test(next?.getText() ?? '');
}
