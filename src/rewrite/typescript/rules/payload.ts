/**
 * Warns about what changes when a message is stored in the outbox table.
 *
 * A message that contains a whole row, as in `publish({ ...user })`, may put secrets there in plain text. And the
 * database reorders JSON keys, which breaks a hash or signature over the message's exact bytes.
 */
import { findEventName, type Finding, type Publish } from '../../../core/finding.js';
import { note, noteAbout, type GivenNote, type Note } from '../../../core/note.js';
import { isSameSpan } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, findNode, isInside, unwrap } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { describeSecrets, describeUnseenFields, isIdName } from '../../engine/secrets.js';
import type { Code } from '../reading/code/code.js';
import { describe, type TraceFrame } from '../reading/code/steps.js';
import { followFurther } from '../reading/values/alternatives.js';
import { findModelOf, type Model } from './model-fields.js';
import { unkeptNotes } from './unkept.js';

const MAX_DEPTH = 12;

type Form = 'captured' | 'explicit';

export function payloadNotes(code: Code, findings: readonly Finding[], form: Form = 'captured'): readonly GivenNote[] {
  const records = findings.flatMap(({ publish }) =>
    partsOf(code, publish).flatMap((part) => findRecords(code, part, 0)),
  );
  const warnings = records.flatMap(({ node, model }) => {
    if (model === null) return [];
    return describeSecrets(`the message with ${describe(node)}`, model.fields, model.name) ?? [];
  });
  const withoutModel = new Set(records.flatMap(({ node, model }) => (model === null ? describe(node) : [])));
  return [
    ...new Map(warnings.map((each) => [each.text, each])).values(),
    ...(withoutModel.size === 0 ? [] : [noteAbout([...withoutModel], describeUnseenFields)]),
    ...hashingNotes(code, findings, form),
    ...(form === 'captured' ? unkeptNotes(code, findings) : []),
  ];
}

/** An expression that goes into a message, with the call frame in which its parameters are resolved. */
interface Part {
  readonly node: ts.Node;
  readonly frame: TraceFrame | null;
  /** True if the expression is the message or is spread into it; false for the value of one field. */
  readonly isWhole: boolean;
}

/** Returns the message as the handler writes it, or else the arguments of the publish or of its stored call. */
function partsOf(code: Code, publish: Publish): readonly Part[] {
  const source = publish.message === null ? null : code.project.source(publish.message.span.file);
  const message = source === null || publish.message === null ? null : findNode(source, publish.message.span);
  const isStored = ({ span }: Pick<Publish, 'span'>): boolean =>
    code.context.storedCalls?.some((each) => isSameSpan(each, span)) === true;
  let frame: TraceFrame | null = null;
  let site: ts.CallExpression | null = null;
  for (const { span } of [...publish.path, publish]) {
    const call = code.callAt(span);
    if (call === null) continue;
    const fn = enclosingFunction(call);
    if (fn === null) continue;
    frame = { parent: frame, site, fn, kind: site === null ? 'root' : 'call' };
    site = call;
    if (isStored({ span })) break;
    if (message !== null && isInside(message, fn) && !publish.path.some(isStored))
      return [{ node: message, frame, isWhole: true }];
  }
  return (site?.arguments ?? []).map((node) => ({ node, frame, isWhole: false }));
}

/** An object, such as a row, that goes into a message whole and not field by field. `model` is null if its fields are unknown. */
interface EmbeddedRecord {
  readonly node: ts.Node;
  readonly model: Model | null;
}

/** Returns the whole objects in a part of a message, such as `user` in `{ id, user }` or `{ ...user }`. Skips ids and options. */
function findRecords(code: Code, part: Part, depth: number): readonly EmbeddedRecord[] {
  if (depth > MAX_DEPTH || !ts.isExpression(part.node)) return [];
  if (/^[\w.]*(?:opt(?:ion)?s|config|settings|headers)$/i.test(part.node.getText())) return [];
  const { node: value, frame } = followFurther(code, { node: part.node, frame: part.frame });
  const node = unwrap(value);
  const within = (inner: ts.Node, isWhole = part.isWhole): readonly EmbeddedRecord[] =>
    findRecords(code, { node: inner, frame, isWhole }, depth + 1);
  if (ts.isLiteralExpression(node) || ts.isTemplateExpression(node) || /^(?:null|undefined)$/.test(node.getText()))
    return [];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap((each) => within(each));
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken)
    return within(node.right);
  if (ts.isArrayLiteralExpression(node)) return node.elements.flatMap((each) => within(each));
  if (ts.isObjectLiteralExpression(node))
    return node.properties.flatMap((each) => {
      if (ts.isSpreadAssignment(each)) return within(each.expression, true);
      if (isIdName(each.name.getText())) return [];
      return within(ts.isPropertyAssignment(each) ? each.initializer : each.name, false);
    });
  const row = findCopiedRow(node);
  if (row !== null) return within(row, true);
  if ([part.node, node].some((each) => isIdName(/\w*$/.exec(each.getText())?.[0] ?? ''))) return [];
  const model = findModelOf(code, node, part.node);
  if (model !== null) return [{ node: part.node, model }];
  if (ts.isNewExpression(node)) return node.arguments?.flatMap((each) => within(each, false)) ?? [];
  if (part.isWhole || isRecord(part.node) || isRecord(node)) return [{ node: part.node, model }];
  return [];
}

/** Returns `row` for an expression that copies all its fields, such as `row.toJSON()` or `JSON.stringify(row)`. */
function findCopiedRow(node: ts.Node): ts.Expression | null {
  if (ts.isPropertyAccessExpression(node)) return node.name.text === 'dataValues' ? node.expression : null;
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return null;
  if (/^(?:JSON\.stringify|Buffer\.from)$/.test(node.expression.getText())) return node.arguments[0] ?? null;
  if (!/^to(?:JSON|Object)$/.test(node.expression.name.text)) return null;
  return node.expression.expression;
}

/** Whether the value of a field appears to have fields of its own, as a row or the body of a request does. */
function isRecord(node: ts.Node): boolean {
  if (ts.isAwaitExpression(node)) return true;
  if (!ts.isIdentifier(node)) return /\.(?:body|data|payload|rows(?:\[0\])?)$/.test(node.getText());
  const variable = findVariable(node, node.text);
  if (variable === null || isIdName(node.text)) return false;
  const declaration = ts.isBindingElement(variable) ? ts.walkUpBindingElementsAndPatterns(variable) : variable;
  const { type, initializer } = declaration;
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

/** Warns if a sender or subscriber hashes or signs data, since the database preserves JSON values but not their bytes. */
function hashingNotes(code: Code, findings: readonly Finding[], form: Form): readonly Note[] {
  // Recovery and the relay restore a captured body. Debezium, which serves only Kafka, does not.
  const isRestored = form === 'captured';
  if (isRestored && !findings.some(({ publish }) => /kafka|nest/.test(publish.bus))) return [];
  const subject = isRestored ? 'If you use Debezium, a' : 'A';
  const names = findings.flatMap(({ publish }) => [findEventName(publish), publish.destination]);
  const senders = findings
    .flatMap(({ publish }) => [...publish.path, publish])
    .flatMap(({ span }) => code.callAt(span) ?? [])
    .flatMap((call) => enclosingFunction(call) ?? []);
  const receivers = code.context.analysis.result.subscribers
    .filter(({ destination }) => destination !== null && names.includes(destination))
    .flatMap(({ span }) => code.functionAt(span) ?? []);
  const isDigest = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && /\bcreate(?:Hash|Hmac|Sign|Verify)$/.test(node.expression.getText());
  const [digest] = [...senders, ...receivers].flatMap((fn) => findIn(fn, isDigest) ?? []);
  if (digest === undefined) return [];
  return [
    note(
      'task',
      `${subject} stored message is sent with the same JSON values, not the same bytes: the database changes key order and spacing. Check that ${describe(digest)} does not depend on them.`,
    ),
  ];
}
