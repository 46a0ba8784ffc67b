import { ts } from '../../core/typescript.js';
import { LOGGING_CALL } from './heuristics.js';

/** Links of a promise or a stream, and operators, whose callbacks are not given what it gives. */
const OF_FAILURES = new Set(['catch', 'catchError', 'finally', 'finalize', 'retryWhen', 'onErrorResumeNext']);

/** Whether something is done with what a call gives, in a callback of the chain that goes on with it: `ask().subscribe((reply) => save(reply))`, `ask().then(save)`. */
export function isHeard(node: ts.Node): boolean {
  const { parent } = node;
  if (!ts.isPropertyAccessExpression(parent) || parent.expression !== node || !ts.isCallExpression(parent.parent))
    return false;
  return hears(parent.parent, parent.name.text) || isHeard(parent.parent);
}

function hears({ arguments: given }: ts.CallExpression, name: string): boolean {
  if (OF_FAILURES.has(name)) return false;
  // Of the others, the second callback is for failures.
  return (name === 'pipe' ? given : given.slice(0, 1)).some(looksAt);
}

function looksAt(given: ts.Expression): boolean {
  if (ts.isCallExpression(given)) return ts.isIdentifier(given.expression) && hears(given, given.expression.text);
  if (ts.isObjectLiteralExpression(given))
    return given.properties.some(
      (property) =>
        ts.isPropertyAssignment(property) && property.name.getText() === 'next' && looksAt(property.initializer),
    );
  if (!ts.isArrowFunction(given) && !ts.isFunctionExpression(given)) return false;
  const [first] = given.parameters;
  return first !== undefined && (!ts.isIdentifier(first.name) || isUsed(given.body, first.name.text));
}

/** Whether a name is used for more than to tell people of it. */
function isUsed(node: ts.Node, name: string): boolean {
  if (ts.isIdentifier(node)) return node.text === name;
  if (ts.isCallExpression(node) && isTelling(node.expression)) return false;
  return ts.forEachChild(node, (child) => isUsed(child, name)) === true;
}

/** `console.log`, `this.logger.debug`. */
function isTelling(callee: ts.Expression): boolean {
  if (!ts.isPropertyAccessExpression(callee)) return false;
  const { expression } = callee;
  return LOGGING_CALL.test(
    ts.isPropertyAccessExpression(expression)
      ? expression.name.text
      : ts.isIdentifier(expression)
        ? expression.text
        : '',
  );
}
