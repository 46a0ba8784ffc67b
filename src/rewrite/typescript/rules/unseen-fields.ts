import type { Finding, Publish } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findNode, isInside, unwrap } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { describeUnseenFields } from '../../engine/secrets.js';
import { followFurther } from '../trace/alternatives.js';
import type { Code } from '../trace/code.js';
import { describe, type Frame } from '../trace/trace.js';

const MAX_DEPTH = 12;

/** Returns one note for the messages that cannot be checked for secrets, because the source does not list their fields. */
export function unseenFieldNotes(code: Code, findings: readonly Finding[]): readonly string[] {
  const calls = findings.flatMap(({ publish }) => {
    const call = code.callAt((publish.path[0] ?? publish).span);
    return call === null || showsFields(code, publish) ? [] : describe(call);
  });
  return calls.length === 0 ? [] : [describeUnseenFields(`the message of ${[...new Set(calls)].join(' or of ')}`)];
}

function showsFields(code: Code, publish: Publish): boolean {
  const source = publish.message === null ? null : code.project.source(publish.message.span.file);
  const message = source === null || publish.message === null ? null : findNode(source, publish.message.span);
  if (message === null) return false;
  let frame: Frame | null = null;
  let site: ts.Expression | null = null;
  for (const { span } of [...publish.path, publish]) {
    const call = code.callAt(span);
    const fn = call === null ? null : enclosingFunction(call);
    if (fn === null) return false;
    frame = { parent: frame, site, fn, kind: site === null ? 'root' : 'call' };
    site = call;
    if (isInside(message, fn)) break;
  }
  return !hidesFields(code, { node: message, frame, isWhole: true }, 0);
}

interface Part {
  readonly node: ts.Node;
  readonly frame: Frame | null;
  /** It is the message or is spread into it, as opposed to the value of one field. */
  readonly isWhole: boolean;
}

function hidesFields(code: Code, part: Part, depth: number): boolean {
  if (depth > MAX_DEPTH || !ts.isExpression(part.node)) return true;
  const { node: value, frame } = followFurther(code, { node: part.node, frame: part.frame });
  const node = unwrap(value);
  const hides = (inner: ts.Node, isWhole = part.isWhole): boolean =>
    hidesFields(code, { node: inner, frame, isWhole }, depth + 1);
  if (ts.isLiteralExpression(node) || ts.isTemplateExpression(node)) return false;
  if (ts.isArrayLiteralExpression(node)) return node.elements.some((each) => hides(each));
  if (ts.isObjectLiteralExpression(node))
    return node.properties.some((each) =>
      ts.isSpreadAssignment(each)
        ? hides(each.expression, true)
        : hides(ts.isPropertyAssignment(each) ? each.initializer : each.name, false),
    );
  if (ts.isNewExpression(node)) return node.arguments?.some((each) => hides(each, false)) === true;
  if (ts.isCallExpression(node) && /^(?:JSON\.stringify|Buffer\.from)$/.test(node.expression.getText()))
    return node.arguments.slice(0, 1).some((each) => hides(each, true));
  return part.isWhole || isRecord(part.node) || isRecord(node);
}

/** Whether the value of a field appears to have fields of its own, as a row or the body of a request does. */
function isRecord(node: ts.Node): boolean {
  if (ts.isAwaitExpression(node)) return true;
  if (!ts.isIdentifier(node))
    return /\.(?:body|data|dataValues|rows(?:\[0\])?|to(?:JSON|Object)\(\))$/.test(node.getText());
  const variable = findVariable(node, node.text);
  if (variable === null || /(?:^id|Id|_id)s?$/.test(node.text)) return false;
  const { type, initializer } = ts.isBindingElement(variable)
    ? ts.walkUpBindingElementsAndPatterns(variable)
    : variable;
  const isOneField = ts.isObjectBindingPattern(variable.parent);
  if (!isOneField && initializer !== undefined && ts.isAwaitExpression(initializer)) return true;
  if (!isOneField && type !== undefined) return ts.isTypeReferenceNode(type) && type.getText() !== 'Date';
  return identifiersIn(enclosingFunction(variable) ?? variable).some(
    ({ text, parent }) =>
      text === node.text &&
      (ts.isSpreadAssignment(parent) ||
        (ts.isPropertyAccessExpression(parent) && !/^(?:length|trim|to[A-Z]\w*)$/.test(parent.name.text))),
  );
}
