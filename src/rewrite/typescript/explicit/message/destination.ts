import { ts } from '../../../../core/typescript.js';
import { findIn, isInside, type FunctionNode } from '../../../../editing/ast.js';
import { assignedNames, findVariable, isReference } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { describe } from '../../shared/trace/trace.js';
import type { PublishSite } from './publish.js';

/** Guards: a destination that the code does not tell is the same for every call, a setting say. For one that comes with the call, nobody could write down a route. */
export function guardOneDestination(fn: FunctionNode, { finding, call, message }: PublishSite): void {
  const { route } = finding.publish;
  if (
    route.varies !== true &&
    (route.pattern ?? route.queue ?? (route.exchange === null ? null : route.routingKey)) !== null
  )
    return;
  const seen = new Set<ts.Node>();
  const isOfCall = (node: ts.Node): boolean => {
    if (ts.isAwaitExpression(node)) return true;
    // `emit(event.name, event)`: each kind of event knows where it goes.
    if (!ts.isIdentifier(node)) return false;
    if (!isReference(node)) return false;
    if (node.text === message.node.getText()) return false;
    const variable = findVariable(node, node.text);
    if (variable === null || !isInside(variable, fn) || seen.has(variable)) return false;
    seen.add(variable);
    const declaration = ts.isBindingElement(variable) ? ts.walkUpBindingElementsAndPatterns(variable) : variable;
    return (
      ts.isParameter(declaration) ||
      declaration.initializer === undefined ||
      assignedNames(fn).has(node.getText()) ||
      findIn(declaration.initializer, isOfCall) !== undefined
    );
  };
  const where = call.arguments.slice(
    0,
    finding.publish.path.length > 0
      ? undefined
      : ts.isPropertyAccessExpression(call.expression) && call.expression.name.text === 'publish'
        ? 2
        : 1,
  );
  const varying = where.find(
    (argument) => !isInside(message.node, argument) && findIn(argument, isOfCall) !== undefined,
  );
  if (varying === undefined) return;
  refuse(
    'destination-varies',
    `Where '${finding.handler.name}' publishes may differ from call to call (${describe(varying)}): one message type has one route. Publish to a fixed destination, or rewrite this handler by hand, with a type for each.`,
  );
}
