/**
 * Starts the stores of a loop together, so that one statement inserts them. One after the other, they could outlast the
 * time limit of a transaction that the code has opened.
 *
 *   await Promise.all(letters.map((letter) => posted.store(tx, () => queue.add('post', letter))));
 */
import { ts } from '../../../core/typescript.js';
import { isInside, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { describe, fileOf } from '../reading/code/steps.js';
import { toBlock } from '../writing/edits/wrap.js';
import type { Publication } from './publishers.js';
import type { FormState } from './sites.js';
import { indentOf, listComments, renderAt, replaceNode } from './statements.js';
import { listLoops, type Tail } from './tail.js';

/** Refuses a loop whose stores would lose their order if its rounds began at once. */
export function checkLoops(tail: Tail): void {
  for (const publication of tail.publications) {
    const [loop, outer] = listLoops(tail, publication);
    if (loop === undefined) continue;
    const hasOther = tail.publications.some((each) => each !== publication && isInside(each.statement, loop));
    if (outer !== undefined || hasOther)
      refuse(
        'publish-in-loop',
        `A round of ${describe(outer ?? loop)} sends several messages, whose stores would prolong your transaction.`,
      );
  }
}

/** Replaces a loop, whose only publish has become `await` and `store`. */
export function startTogether(
  { edits }: FormState,
  loop: ts.ForOfStatement,
  publication: Publication,
  store: string,
): void {
  const { style } = edits.set.open(fileOf(loop));
  const { initializer, expression, statement: body } = loop;
  const indent = indentOf(loop);
  const name = ts.isVariableDeclarationList(initializer) ? initializer.declarations[0]?.name.getText() : '';
  const [only, other] = ts.isBlock(body) ? body.statements : [body];
  const isBare = only === publication.statement && other === undefined && listComments(only).length === 0;
  const rendered = renderAt(edits.set, body, indent);
  const block = ts.isBlock(body) ? rendered : toBlock(rendered, indent, style);
  const round = isBare ? `(${name}) => ${store}` : `async (${name}) => ${block}`;
  const text = renderAt(edits.set, expression, indent);
  const list = isArray(expression) && ts.isLeftHandSideExpression(expression) ? text : `[...${text}]`;
  replaceNode(edits.set, loop, `await Promise.all(${list}.map(${round}))${style.semicolon}`);
}

/** False if the source does not show it: `for…of` also takes a set or an iterator. */
function isArray(written: ts.Expression): boolean {
  const node = unwrap(written);
  if (ts.isArrayLiteralExpression(node)) return true;
  if (ts.isCallExpression(node))
    return /\.(?:map|flatMap|filter|slice|split)$|^Array\.from$/.test(node.expression.getText());
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (variable === null || ts.isBindingElement(variable)) return false;
  if (variable.type !== undefined) return /^[\w$.]+\[\]$|^Array</.test(variable.type.getText());
  const isConstant = ts.isVariableDeclaration(variable) && (variable.parent.flags & ts.NodeFlags.Const) !== 0;
  return isConstant && variable.initializer !== undefined && isArray(variable.initializer);
}
