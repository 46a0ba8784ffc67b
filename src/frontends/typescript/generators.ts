import { oncePerObject } from '../../core/memo.js';
import { ts } from '../../core/typescript.js';

/** Whether what is yielded is an item for whoever goes through the generator. One that has a result is a coroutine: it yields what it waits for. */
export function isItem(node: ts.YieldExpression): boolean {
  const generator = ts.findAncestor(node, ts.isFunctionLike);
  return ts.isExpressionStatement(node.parent) && generator !== undefined && !hasResult(generator);
}

const hasResult = oncePerObject((generator: ts.Node) => {
  const returns = (node: ts.Node): boolean =>
    ts.isReturnStatement(node)
      ? node.expression !== undefined
      : !ts.isFunctionLike(node) && ts.forEachChild(node, returns) === true;
  return ts.forEachChild(generator, returns) === true;
});
