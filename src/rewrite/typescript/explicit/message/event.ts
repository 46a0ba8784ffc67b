/** Works out what the outbox records of an event: its message type, its aggregate, and its entry in `routes.ts`. */
import { ts } from '../../../../core/typescript.js';
import { carriedAggregate, nouns } from './aggregate-in-message.js';
import type { Finding, PublishRoute, Write } from '../../../../core/finding.js';
import { projectOf } from '../../../../editing/project.js';
import { decoratorNames, isInside, unwrap } from '../../../../editing/ast.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import type { Message } from './message.js';
import { refuse } from '../../../engine/refusal.js';
import { findVariable } from '../../../../editing/scope.js';

/** How the event is called in the outbox and in the code. */
export interface EventName {
  /** Message type, e.g. `order.placed`. */
  readonly type: string;
  /** Candidates for the variable, best first. */
  readonly variables: readonly string[];
}

/**
 * Returns the event's name: the one from `--event`, else the pattern or routing key, else its class, else the
 * destination.
 */
export function eventName(finding: Finding, message: Message, context: CodemodContext): EventName {
  const { route, destination } = finding.publish;
  // The analysis writes `${}` for a part of a name that is known only at run time.
  if (destination?.includes('${}') === true)
    refuse(
      'destination-varies',
      `Where '${finding.handler.name}' publishes (${finding.publish.file}:${finding.publish.line}) is made at run time ('${destination.replaceAll('${}', '…')}'): one message type has one route. Publish to a fixed destination, or rewrite this handler by hand, with a type for each.`,
    );
  const fromClass = message.className === null ? null : fromClassName(message.className);
  const type =
    context.event ??
    toMessageType(route.pattern) ??
    toMessageType(route.routingKey) ??
    fromClass ??
    toMessageType(route.queue) ??
    toMessageType(destination) ??
    toMessageType(route.exchange);
  if (type === null || !/^[\w.:/-]{1,255}$/.test(type)) {
    refuse(
      'no-event-name',
      `The event that '${finding.handler.name}' publishes (${finding.publish.file}:${finding.publish.line}) has no name that the code tells. Give it one with '--event <name>', e.g. '--event order.placed'.`,
    );
  }
  const camel = camelCase(type);
  return { type, variables: [camel, `${camel}Event`] };
}

/** A destination as a message type: a class name is written as `order.placed`; null when it has wildcards or blanks. */
function toMessageType(value: string | null): string | null {
  if (value === null || value === '' || !/^[\w.:/-]+$/.test(value)) return null;
  return /^[A-Z][a-z0-9]+(?:[A-Z][a-z0-9]*)+$/.test(value) ? fromClassName(value) : value;
}

/** `OrderPlacedEvent` → `order.placed`; `OrderItemAdded` → `order-item.added`. */
function fromClassName(name: string): string {
  const words = name
    .replace(/(?:(?:Integration|Domain)?(?:Event|Message)|Payload)?(?:D[Tt][Oo])?$/, '')
    .match(/[A-Z]+(?![a-z])|[A-Z][a-z0-9]*|[a-z0-9]+/g) ?? [name];
  const lower = words.map((word) => word.toLowerCase());
  const verb = lower.pop() ?? '';
  return lower.length === 0 ? verb : `${lower.join('-')}.${verb}`;
}

function camelCase(type: string): string {
  const words = type
    .split(/[^A-Za-z0-9]+/)
    .filter((word) => word !== '')
    .map((word) => (/[a-z]/.test(word) ? word : word.toLowerCase()));
  const joined = words
    .map((word, index) => (index === 0 ? word[0]?.toLowerCase() : word[0]?.toUpperCase()) + word.slice(1))
    .join('');
  return /^[A-Za-z]/.test(joined) ? joined : `event${joined}`;
}

/** The entity that a stored event is about. The relay can keep the order of the events of each one. */
export interface Aggregate {
  readonly type: string;
  /** Expression that is valid where the event is stored; null: the event's own id. */
  readonly id: string | null;
}

/** A write from which the aggregate may be inferred. */
export interface AggregateSource {
  readonly write: Write;
  /** The call in the handler that leads to the write. */
  readonly call: ts.CallExpression;
  /** Whether the value of the call is the written entity. */
  readonly returnsEntity: boolean;
}

/** The event whose aggregate is wanted. */
export interface StoredEvent {
  readonly file: string;
  readonly message: Message;
  readonly type: string;
  /** Variable that will hold it. */
  readonly variable: string;
}

/**
 * Returns an event's aggregate. The user's options come first. Otherwise it is a written entity with its primary key,
 * or, if no expression for that key is known, the aggregate whose id is a field of the message.
 */
export function aggregateOf(
  sources: readonly AggregateSource[],
  event: StoredEvent,
  context: CodemodContext,
): Aggregate {
  const all = sources.map((source) => ({
    ...source,
    write: { ...source.write, target: findWrittenEntity(source.write) ?? classOfOperand(source.call) },
  }));
  const inferred = inferAggregate(all, event.message, event.type, context);
  const isRemoved = all.some(({ write }) => write.operation === 'remove');
  const targets = all.flatMap(({ write }) => write.target ?? []);
  const needsId = inferred.id === null && context.aggregate.id === null;
  if (needsId && context.aggregate.infer && !isRemoved) {
    const carried = carriedAggregate(event.file, event.message, { eventType: event.type, targets }, context);
    if (carried !== null) return { type: carried.type, id: `${event.variable}.${carried.field}` };
  }
  return { type: context.aggregate.type ?? inferred.type, id: context.aggregate.id ?? inferred.id };
}

/** Returns the entity of a write. Raw SQL has none: its target is a table, whose name may differ from the entity's. */
function findWrittenEntity({ operation, target }: Write): string | null {
  if (operation === 'query' || operation === 'sql') return null;
  return target;
}

/**
 * Returns the class of `item` in `manager.save(item)`, from its declared type or from `manager.create(Item, …)`,
 * `manager.findOneOrFail(Item, …)` or `new Item()`. Null if it is not known.
 */
function classOfOperand(call: ts.CallExpression): string | null {
  const [operand] = operands(call);
  if (operand === undefined) return null;
  const declaration = ts.isIdentifier(operand) ? declarationOf(operand) : null;
  const declared = declaration?.type?.getText() ?? '';
  if (declaration?.initializer === undefined && /^[A-Z]\w*$/.test(declared) && !/Dto$|Input$/.test(declared))
    return declared;
  const value = ts.isIdentifier(operand) ? declaration?.initializer : operand;
  if (value === undefined) return null;
  const made = unwrap(ts.isAwaitExpression(value) ? value.expression : value);
  if (made === null) return null;
  if (ts.isNewExpression(made)) return ts.isIdentifier(made.expression) ? made.expression.text : null;
  if (!ts.isCallExpression(made)) return null;
  if (!ts.isPropertyAccessExpression(made.expression)) return null;
  if (!/^(?:create|findOne|findOneBy|findOneOrFail|findOneByOrFail)$/.test(made.expression.name.text)) return null;
  const [entity] = made.arguments;
  if (entity !== undefined && ts.isIdentifier(entity) && /^[A-Z]/.test(entity.text) && made.arguments.length > 1)
    return entity.text;
  return null;
}

/**
 * Infers the aggregate from the writes. Prefers an entity that the message mentions, then the last one that a variable
 * holds, then the one that the event is named after, then the last one written.
 */
function inferAggregate(
  sources: readonly AggregateSource[],
  message: Message,
  eventType: string,
  context: CodemodContext,
): Aggregate {
  const known = sources.filter((source) => source.write.target !== null);
  const source =
    known.find((candidate) => mentions(message, entityVariables(candidate, message))) ??
    known.filter((candidate) => entityVariables(candidate, message).length > 0).pop() ??
    known.find(({ write }) => isNamedBy(eventType, write.target ?? '')) ??
    known[known.length - 1];
  const type = source?.write.target ?? eventType.split('.')[0] ?? eventType;
  if (source === undefined || !context.aggregate.infer) return { type, id: null };
  const isRemoval = source.write.operation === 'remove' || source.write.operation === 'softRemove';
  if (isRemoval) return { type, id: null };
  // `remove` takes the id from the entity.
  const removesAny = sources.some(({ write }) => write.operation === 'remove');
  const key = removesAny ? null : primaryKey(source.write.target ?? '', context);
  if (key === null) return { type, id: null };
  const [entity] = entityVariables(source, message);
  if (entity !== undefined) return { type, id: `${entity}.${key}` };
  return { type, id: writtenId(source, key) };
}

/** Whether an event is called after an entity: 'order.placed' after `Order` and `OrderEntity`. */
function isNamedBy(eventType: string, target: string): boolean {
  const name = target.replace(/(?:Entity|Model)$/, '').toLowerCase();
  return nouns(eventType).some((noun) => noun.toLowerCase() === name);
}

function mentions(message: Message, variables: readonly string[]): boolean {
  const text = message.node.getText();
  return variables.some((name) => new RegExp(`\\b${name}\\b`).test(text));
}

/** Variables that hold the written entity after the call: its result, or its argument when that is one entity. */
function entityVariables({ call, write, returnsEntity }: AggregateSource, message: Message): readonly string[] {
  const names: string[] = [];
  const argument = operands(call)[0];
  if (argument !== undefined && isMany(argument)) return [];
  const parent = ts.isAwaitExpression(call.parent) ? call.parent.parent : call.parent;
  if (returnsEntity && ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name) && isVisible(parent, message))
    names.push(parent.name.text);
  if (
    argument !== undefined &&
    ts.isIdentifier(argument) &&
    isInstance(argument, write.target ?? '') &&
    takesEntity(write) &&
    hasId(argument, call, message) &&
    isVisible(declarationOf(argument), message)
  )
    names.push(argument.text);
  return names;
}

/** Whether an entity has its id when the event is stored: it was loaded, or is saved on every path to there. */
function hasId(entity: ts.Identifier, write: ts.Node, message: Message): boolean {
  const isBranch = (node: ts.Node): boolean =>
    ts.isIfStatement(node) ||
    ts.isSwitchStatement(node) ||
    ts.isConditionalExpression(node) ||
    ts.isIterationStatement(node, false);
  return (
    /\.findOne\w*\(/.test(declarationOf(entity)?.initializer?.getText() ?? '') ||
    ts.findAncestor(write, (node) => (isInside(message.node, node) ? 'quit' : isBranch(node))) === undefined
  );
}

/** Whether a variable can be seen where the event is stored: by the message, or at the end of the transaction. */
function isVisible(declaration: ts.VariableDeclaration | ts.ParameterDeclaration | null, message: Message): boolean {
  if (declaration === null) return false;
  if (ts.isParameter(declaration)) return true;
  const block = declaration.parent.parent.parent;
  if (block.pos <= message.node.pos && block.end >= message.node.end) return true;
  if (!ts.isBlock(block)) return false;
  const { parent } = block;
  const isCallback =
    (ts.isArrowFunction(parent) || ts.isFunctionExpression(parent)) &&
    ts.isCallExpression(parent.parent) &&
    /\.transaction$/.test(parent.parent.expression.getText());
  return (
    isCallback ||
    (ts.isTryStatement(parent) &&
      parent.tryBlock === block &&
      block.statements.some((statement) => /\.commitTransaction\(\)/.test(statement.getText())))
  );
}

/** Returns the arguments of a write, without the leading entity class of `manager.update(Order, …)`. */
function operands(call: ts.CallExpression): readonly ts.Expression[] {
  const args = call.arguments.map((argument) => unwrap(argument));
  const [first] = args;
  if (first !== undefined && ts.isIdentifier(first) && /^[A-Z]/.test(first.text) && args.length > 1)
    return args.slice(1);
  return args;
}

function takesEntity(write: Write): boolean {
  return write.operation === 'save' || write.operation === 'update' || write.operation === 'upsert';
}

/**
 * Whether a variable is declared with the entity as its type, or as a new one, or as what `create` or a finder gave.
 */
function isInstance(name: ts.Identifier, entity: string): boolean {
  const declaration = declarationOf(name);
  if (declaration === null) return false;
  if (declaration.type !== undefined) return declaration.type.getText() === entity;
  if (declaration.initializer === undefined) return false;
  const value = unwrap(declaration.initializer);
  if (ts.isNewExpression(value)) return value.expression.getText() === entity;
  const call = ts.isAwaitExpression(value) ? unwrap(value.expression) : value;
  if (!ts.isCallExpression(call) || !ts.isPropertyAccessExpression(call.expression)) return false;
  const method = call.expression.name.text;
  const made = method === 'create' && call.arguments[0] !== undefined && !isMany(unwrap(call.arguments[0]));
  return made || /^(?:findOne|findOneBy|findOneOrFail|findOneByOrFail)$/.test(method);
}

function declarationOf(name: ts.Identifier): ts.VariableDeclaration | ts.ParameterDeclaration | null {
  const found = findVariable(name, name.text);
  if (found === null) return null;
  if (ts.isBindingElement(found)) return null;
  if (ts.isForOfStatement(found.parent.parent)) return null;
  return found;
}

/** Whether an expression looks like an array, and so not like one entity. */
function isMany(node: ts.Expression): boolean {
  if (ts.isArrayLiteralExpression(node)) return true;
  if (ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression)) {
    // `mapper.map(input, Input, Order)` makes one.
    return /^(?:map|filter|flatMap|concat|slice)$/.test(node.expression.name.text) && node.arguments.length < 3;
  }
  if (!ts.isIdentifier(node)) return false;
  const declaration = declarationOf(node);
  if (declaration?.type !== undefined) return /\[\]$|^(?:Readonly)?Array</.test(declaration.type.getText());
  return declaration?.initializer !== undefined && isMany(unwrap(declaration.initializer));
}

/**
 * Returns the expression for the id in `update(order.id, …)`, `delete({ id: orderId })` or `save({ id, … })`, or null
 * if the call does not show it.
 */
function writtenId({ call, write }: AggregateSource, key: string): string | null {
  const hasCriteria = /^(?:update|delete|softDelete|restore)$/.test(write.operation);
  if (!(hasCriteria || /^(?:save|insert)$/.test(write.operation)) || write.path.length > 0) return null;
  const criteria = operands(call)[0];
  if (criteria === undefined) return null;
  if (hasCriteria && (ts.isIdentifier(criteria) || ts.isPropertyAccessExpression(criteria))) {
    const last = ts.isIdentifier(criteria) ? criteria.text : criteria.name.text;
    if (last === key || last.toLowerCase().endsWith(key.toLowerCase())) return criteria.getText();
    return null;
  }
  if (!ts.isObjectLiteralExpression(criteria)) return null;
  // From the last property backwards, because a later spread may override the id.
  for (const property of criteria.properties.toReversed()) {
    if (ts.isSpreadAssignment(property)) return null;
    if (property.name?.getText() !== key) continue;
    if (ts.isShorthandPropertyAssignment(property)) return key;
    if (
      ts.isPropertyAssignment(property) &&
      (ts.isIdentifier(property.initializer) || ts.isPropertyAccessExpression(property.initializer))
    )
      return property.initializer.getText();
  }
  return null;
}

/** Name of the one primary key property of an entity; null when there is none, several, or it may be absent. */
function primaryKey(entity: string, context: CodemodContext): string | null {
  const project = projectOf(context.workspace);
  const declared = project.findClassByName(context.service.root, entity) ?? project.findClassByName('.', entity);
  let node = declared?.node;
  let file = declared?.file ?? '';
  for (let depth = 0; node !== undefined && depth < 5; depth += 1) {
    const keys = node.members.filter(
      (member) =>
        ts.isPropertyDeclaration(member) &&
        decoratorNames(member).some((name) => /^(?:Primary(?:Generated)?Column|ObjectIdColumn)$/.test(name)),
    );
    const [key] = keys;
    if (keys.length > 1) return null;
    if (key !== undefined) {
      if (!ts.isPropertyDeclaration(key) || key.questionToken !== undefined) return null;
      return ts.isIdentifier(key.name) ? key.name.text : null;
    }
    const base = node.heritageClauses
      ?.find((clause) => clause.token === ts.SyntaxKind.ExtendsKeyword)
      ?.types[0]?.expression.getText();
    const parent = base === undefined ? null : project.findType(file, base);
    node = parent !== null && ts.isClassDeclaration(parent.node) ? parent.node : undefined;
    file = parent?.file ?? file;
  }
  return null;
}

/**
 * Returns the fields of the event's entry in `routes.ts`. If the source does not show the destination, the entry is an
 * `unresolved` placeholder with a note for the user.
 */
export function routeEntry(
  finding: Finding,
  options: Readonly<Record<string, string>>,
  context: CodemodContext,
): readonly (readonly [string, string | Readonly<Record<string, string>>])[] {
  const { route, message } = finding.publish;
  const extra = Object.keys(options).length > 0 ? [['options', options] as const] : [];
  const entry = knownRoute(route, context);
  const isText = route.transport === 'nest' && message?.encoding === 'json-string';
  if (entry !== null)
    return [...entry, ...(route.transport === 'amqp' ? extra : []), ...(isText ? [['body', 'text'] as const] : [])];
  const written = Object.entries(options)
    .map(([name, value]) => `${name}: ${value}`)
    .join(', ');
  const parts = [`published by ${finding.handler.name} through ${finding.publish.bus}`];
  if (route.varies === true) parts.push('to a place that is chosen at run time');
  if (isText) parts.push('with text as its body');
  if (written !== '') parts.push(`with the options { ${written} }`);
  return [
    ['transport', 'unresolved'],
    ['note', `${parts.join(', ')}; write down where it goes`],
  ];
}

/** Returns the fields that name a destination of Nest or AMQP, or null if the source does not fix it. */
function knownRoute(route: PublishRoute, context: CodemodContext): readonly (readonly [string, string])[] | null {
  if (route.varies === true) return null;
  if (
    route.transport === 'nest' &&
    route.client !== null &&
    route.pattern !== null &&
    isTextToken(route.client, context)
  ) {
    return [
      ['transport', 'nest'],
      ['client', route.client],
      ['pattern', route.pattern],
    ];
  }
  if (route.transport !== 'amqp') return null;
  if (route.queue !== null)
    return [
      ['transport', 'amqp'],
      ['queue', route.queue],
    ];
  if (route.exchange === null || route.routingKey === null) return null;
  return [
    ['transport', 'amqp'],
    ['exchange', route.exchange],
    ['routingKey', route.routingKey],
  ];
}

/** Whether an injection token is a string, and not the name of a symbol, a class or a setting. */
function isTextToken(token: string, { workspace }: CodemodContext): boolean {
  const quotedToken = new RegExp(
    `(?<!\\bSymbol(?:\\.for)?\\()(['"\`])${token.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}\\1`,
  );
  return projectOf(workspace)
    .filesMentioning(token)
    .some((file) => quotedToken.test(workspace.read(file) ?? ''));
}
