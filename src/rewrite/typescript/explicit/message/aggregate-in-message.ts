/** Finds an aggregate's id among the fields of a message, such as `orderId` in `{ orderId: order.id }`. */
import { ts } from '../../../../core/typescript.js';
import { unwrap } from '../../../../editing/ast.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import type { Message } from './message.js';
import { projectOf } from '../../../../editing/project.js';

/** An aggregate whose id the message carries. */
export interface CarriedAggregate {
  readonly type: string;
  /** Field of the message. */
  readonly field: string;
}

/**
 * Returns the aggregate whose id the message has, such as `orderId` for 'order.cancelled' or for a written `Order`.
 * `targets` are the written entities. Returns null if there is none: a field that is optional, computed or only similar
 * in name does not count.
 */
export function carriedAggregate(
  file: string,
  message: Message,
  told: { readonly eventType: string; readonly targets: readonly string[] },
  context: CodemodContext,
): CarriedAggregate | null {
  const fields = plainFields(file, message, context);
  const wished = context.aggregate.type;
  const names = wished === null ? listCandidates(told.eventType, told.targets) : [wished];
  for (const type of names) {
    const field = `${type.charAt(0).toLowerCase()}${type.slice(1)}Id`;
    if (fields.has(field)) return { type, field };
  }
  return null;
}

/**
 * Returns the possible aggregates, best first: the nouns of the event's name, then the written entities, last first.
 */
function listCandidates(eventType: string, targets: readonly string[]): readonly string[] {
  return [...nouns(eventType).map((noun) => entityCalled(noun, targets)), ...targets.toReversed()];
}

/** What an event may be about, by its name: `order-item.added` → `OrderItem`; `orders_placed` → `Orders`, `Order`. */
export function nouns(eventType: string): readonly string[] {
  const segments = eventType
    .split(/[.:/]/)
    .filter((segment) => segment !== '')
    .map(words);
  const about = segments.length > 1 ? segments.slice(0, -1).reverse() : prefixes(segments[0] ?? []);
  return about.flatMap((each) => {
    const noun = each.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('');
    return noun.endsWith('s') && !noun.endsWith('ss') ? [noun, noun.slice(0, -1)] : [noun];
  });
}

function words(text: string): readonly string[] {
  return (text.match(/[A-Z]+(?![a-z])|[A-Z][a-z0-9]*|[a-z0-9]+/g) ?? []).map((word) => word.toLowerCase());
}

/** Returns the proper prefixes of a list of words, longest first. */
function prefixes(all: readonly string[]): readonly (readonly string[])[] {
  return all.slice(1).map((_, index) => all.slice(0, all.length - 1 - index));
}

function entityCalled(noun: string, targets: readonly string[]): string {
  return targets.find((target) => target.toLowerCase() === noun.toLowerCase()) ?? noun;
}

/** Fields of the message that hold a variable, a property of one, or such a value as text. */
function plainFields(file: string, { shape }: Message, context: CodemodContext): ReadonlySet<string> {
  const fields = new Set<string>();
  if (ts.isObjectLiteralExpression(shape)) {
    for (const property of shape.properties) {
      if (ts.isShorthandPropertyAssignment(property)) fields.add(property.name.text);
      if (ts.isPropertyAssignment(property) && ts.isIdentifier(property.name) && isPlain(property.initializer))
        fields.add(property.name.text);
    }
    return fields;
  }
  const declared = projectOf(context.workspace).findType(file, shape.expression.getText());
  if (declared === null || !ts.isClassDeclaration(declared.node)) return fields;
  const constructor = declared.node.members.find(ts.isConstructorDeclaration);
  for (const [index, parameter] of (constructor?.parameters ?? []).entries()) {
    const argument = shape.arguments?.[index];
    const kinds = (ts.getModifiers(parameter) ?? []).map(({ kind }) => kind);
    const isPublic =
      kinds.length > 0 &&
      !kinds.includes(ts.SyntaxKind.PrivateKeyword) &&
      !kinds.includes(ts.SyntaxKind.ProtectedKeyword);
    if (isPublic && parameter.questionToken === undefined && argument !== undefined && isPlain(argument))
      fields.add(parameter.name.getText());
  }
  return fields;
}

/** Whether a value is a variable or a property without `?.`, also in `String(…)` or with `.toString()`. */
function isPlain(expression: ts.Expression): boolean {
  const value = unwrap(expression);
  if (ts.isIdentifier(value)) return value.text !== 'undefined';
  if (ts.isPropertyAccessExpression(value))
    return (
      value.questionDotToken === undefined &&
      (value.expression.kind === ts.SyntaxKind.ThisKeyword || isPlain(value.expression))
    );
  if (!ts.isCallExpression(value)) return false;
  const [argument] = value.arguments;
  if (ts.isPropertyAccessExpression(value.expression))
    return value.expression.name.text === 'toString' && argument === undefined && isPlain(value.expression.expression);
  return value.expression.getText() === 'String' && argument !== undefined && isPlain(argument);
}
