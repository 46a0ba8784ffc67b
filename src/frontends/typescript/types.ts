import { ts } from '../../core/typescript.js';
import { ANY_FIELD, type MemberFact, type TypeFact } from '../../ir/facts.js';

/** A type that says nothing. */
export const OTHER: TypeFact = { kind: 'other', name: '', args: [] };

/** Dotted text of an entity name or property access; null when it is anything else. */
export function dottedName(node: ts.Node): string | null {
  if (ts.isIdentifier(node)) return node.text;
  if (ts.isQualifiedName(node)) return join(dottedName(node.left), node.right.text);
  if (ts.isPropertyAccessExpression(node)) return join(dottedName(node.expression), node.name.text);
  return null;
}

function join(left: string | null, right: string): string | null {
  return left === null ? null : `${left}.${right}`;
}

/** A type as written. `Promise<X>`, `Readonly<X>` and the like are kept: the linker sees through them. */
export function typeFact(node: ts.TypeNode | undefined): TypeFact | null {
  return node === undefined ? null : toType(node);
}

/** What a type parameter must be at least: `T extends AggregateRoot`. Null: the name is none, or may be anything. */
function boundOf(node: ts.TypeReferenceNode): ts.TypeNode | null {
  const { typeName } = node;
  if (!ts.isIdentifier(typeName) || node.typeArguments !== undefined) return null;
  for (let around: ts.Node = node.parent; !ts.isSourceFile(around); around = around.parent) {
    if (!ts.isClassLike(around) && !ts.isFunctionLike(around)) continue;
    const parameter = around.typeParameters?.find(({ name }) => name.text === typeName.text);
    if (parameter !== undefined) return parameter.constraint ?? null;
  }
  return null;
}

/** Arguments of a type keep the names of type parameters: who is below them tells what they are. So does what has members by such a name. */
function isArgument({ parent }: ts.Node): boolean {
  return ts.isTypeReferenceNode(parent) || ts.isExpressionWithTypeArguments(parent) || keyOf(parent) !== null;
}

/** `K` of `Parts[K]`. */
function keyOf(node: ts.Node): string | null {
  return ts.isIndexedAccessTypeNode(node) &&
    ts.isTypeReferenceNode(node.indexType) &&
    node.indexType.typeArguments === undefined
    ? dottedName(node.indexType.typeName)
    : null;
}

export function toType(node: ts.TypeNode): TypeFact {
  if (ts.isTypeReferenceNode(node)) {
    const bound = isArgument(node) ? null : boundOf(node);
    if (bound !== null && ts.isTypeReferenceNode(bound))
      return {
        kind: 'reference',
        name: dottedName(bound.typeName) ?? '',
        args: (bound.typeArguments ?? []).map(toType),
      };
    return { kind: 'reference', name: dottedName(node.typeName) ?? '', args: (node.typeArguments ?? []).map(toType) };
  }
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument) && ts.isStringLiteral(node.argument.literal)) {
    const name = node.qualifier === undefined ? null : dottedName(node.qualifier);
    return {
      kind: 'reference',
      name: name ?? '*',
      args: (node.typeArguments ?? []).map(toType),
      module: node.argument.literal.text,
    };
  }
  if (ts.isJSDocNullableType(node) || ts.isJSDocNonNullableType(node) || ts.isJSDocOptionalType(node))
    return toType(node.type);
  if (ts.isExpressionWithTypeArguments(node)) {
    return { kind: 'reference', name: dottedName(node.expression) ?? '', args: (node.typeArguments ?? []).map(toType) };
  }
  if (ts.isUnionTypeNode(node) || ts.isIntersectionTypeNode(node))
    return { kind: 'union', name: '', args: node.types.map(toType) };
  if (ts.isArrayTypeNode(node)) return { kind: 'array', name: '', args: [toType(node.elementType)] };
  if (ts.isParenthesizedTypeNode(node)) return toType(node.type);
  if (ts.isTypeOperatorNode(node)) return toType(node.type);
  if (ts.isTypeLiteralNode(node)) return { kind: 'object', name: '', args: [], members: membersOf(node.members) };
  if (ts.isJSDocTypeLiteral(node)) return typeOfProperties(node);
  if (ts.isFunctionTypeNode(node) || ts.isJSDocFunctionType(node))
    return {
      kind: 'function',
      name: '',
      args: [node.type, ...node.parameters.map(({ type }) => type)].map((type) => typeFact(type) ?? OTHER),
    };
  if (ts.isMappedTypeNode(node))
    return {
      kind: 'object',
      name: '',
      args: [],
      members: [{ name: ANY_FIELD, type: typeFact(node.type), isMethod: false }],
    };
  if (ts.isTypeQueryNode(node)) return { kind: 'typeof', name: dottedName(node.exprName) ?? '', args: [] };
  if (
    ts.isIndexedAccessTypeNode(node) &&
    ts.isLiteralTypeNode(node.indexType) &&
    ts.isLiteralExpression(node.indexType.literal)
  ) {
    return { kind: 'member', name: node.indexType.literal.text, args: [toType(node.objectType)] };
  }
  const key = keyOf(node);
  if (key !== null && ts.isIndexedAccessTypeNode(node))
    return { kind: 'keyed', name: key, args: [toType(node.objectType)] };
  return ts.isLiteralTypeNode(node) && ts.isStringLiteral(node.literal) ? { ...OTHER, name: node.literal.text } : OTHER;
}

/** Properties and methods of an interface or an object type. */
export function membersOf(members: ts.NodeArray<ts.TypeElement>): MemberFact[] {
  return members.flatMap((member): MemberFact[] => {
    if (ts.isIndexSignatureDeclaration(member))
      return [{ name: ANY_FIELD, type: typeFact(member.type), isMethod: false }];
    if (member.name === undefined || !(ts.isIdentifier(member.name) || ts.isStringLiteral(member.name))) return [];
    if (ts.isMethodSignature(member))
      return [{ name: member.name.text, type: typeFact(member.type), isMethod: true, ...parametersOf(member) }];
    if (!ts.isPropertySignature(member)) return [];
    return [{ name: member.name.text, ...typeOfMember(member.type) }];
  });
}

/** A property that holds a function is as good as a method. */
function typeOfMember(type: ts.TypeNode | undefined): Omit<MemberFact, 'name'> {
  return type !== undefined && ts.isFunctionTypeNode(type)
    ? { type: typeFact(type.type), isMethod: true, ...parametersOf(type) }
    : { type: typeFact(type), isMethod: false };
}

function parametersOf({ parameters }: ts.SignatureDeclaration): Pick<MemberFact, 'parameters'> {
  return parameters.length === 0 ? {} : { parameters: parameters.map(({ type }) => typeFact(type)) };
}

/** `@property {Bus} bus` behind `@typedef {object} Deps`, `@param {Bus} deps.bus` behind `@param {object} deps`. */
export function typeOfProperties({ jsDocPropertyTags = [], isArrayType }: ts.JSDocTypeLiteral): TypeFact {
  const members = jsDocPropertyTags.map(({ name, typeExpression }): MemberFact => ({
    name: ts.isIdentifier(name) ? name.text : name.right.text,
    ...typeOfMember(typeExpression?.type),
  }));
  const type: TypeFact = { kind: 'object', name: '', args: [], members };
  return isArrayType ? { kind: 'array', name: '', args: [type] } : type;
}
