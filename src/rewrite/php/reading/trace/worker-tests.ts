/**
 * Tells which code of a middleware runs only in a worker:
 *
 *     if (null === $envelope->last(ReceivedStamp::class)) {
 *         return $stack->next()->handle($envelope, $stack);
 *     }
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { isBlock, leavesFunction, statementsOf } from '../source/flow.js';
import { ancestorsOf, argumentValues, contains, nameOf, type Located } from '../source/nodes.js';
import { assignedValues } from './types.js';

const WORKER_STAMP = /->(?:last|all)\(\s*[\w\\]*\b(?:Received|ConsumedByWorker)Stamp::class\s*\)$/;

/** True only if a test around a node, or one that leaves before it, shows that the envelope has a worker's stamp. */
export function isOnlyInWorker({ file, node }: Located): boolean {
  const shows = (statement: PhpNode, outcome: boolean): boolean => {
    const condition = statement.type === 'if_statement' ? fieldOf(statement, 'condition') : undefined;
    return condition !== undefined && showsStamp({ file, node: condition }, outcome);
  };
  const isGuard = (statement: PhpNode): boolean =>
    statement.end <= node.start && shows(statement, false) && leavesFunction(fieldOf(statement, 'body') ?? statement);
  return ancestorsOf(node).some((each) => {
    if (isBlock(each)) return statementsOf(each).some(isGuard);
    const body = fieldOf(each, 'body');
    return body !== undefined && node.start >= body.start && shows(each, contains(body, node));
  });
}

/** Whether a condition can have this outcome only with a worker's stamp. */
function showsStamp({ file, node }: Located, outcome: boolean, depth = 0): boolean {
  const shows = (part: PhpNode | undefined, value = outcome): boolean =>
    part !== undefined && depth < 8 && showsStamp({ file, node: part }, value, depth + 1);
  const [left, right] = [node.children[0], node.children.at(-1)];
  const text = sourceOf(file, node);
  switch (node.type) {
    case 'parenthesized_expression':
    case 'assignment_expression':
      return shows(right);
    case 'unary_op_expression':
      return text.startsWith('!') && shows(right, !outcome);
    case 'variable_name': {
      const values = assignedValues({ file, node });
      return values.length === 1 && shows(values[0]);
    }
    case 'function_call_expression': {
      const name = nameOf(file, node);
      return (
        /^\\?(?:count|empty|is_null)$/.test(name) && shows(argumentValues(node)[0], outcome === name.endsWith('count'))
      );
    }
    case 'binary_expression': {
      const operator = file.text.slice(left?.end, right?.start).trim();
      const sides = [left, right];
      if (/^(?:&&|\|\|)$/.test(operator))
        return outcome === (operator === '&&') ? sides.some((side) => shows(side)) : sides.every((side) => shows(side));
      if (operator === 'instanceof') return outcome && shows(left);
      const isEmpty = (side: PhpNode | undefined): boolean => /^(?:null|\[\]|0|false)$/i.test(sourceOf(file, side));
      const tested = sides.some(isEmpty) ? sides.find((side) => !isEmpty(side)) : undefined;
      return /^(?:[!=]==?|>)$/.test(operator) && shows(tested, outcome !== operator.startsWith('='));
    }
    default:
      return outcome && WORKER_STAMP.test(text);
  }
}
