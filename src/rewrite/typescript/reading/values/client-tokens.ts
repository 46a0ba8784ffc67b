/**
 * Finds the token under which Nest injects a broker's client, so that the relay can ask Nest for the same client. The
 * publish is often in a base class, and the token in a subclass:
 *
 *     abstract class Publisher { constructor(protected client: ClientProxy) {} }
 *     class Orders extends Publisher { constructor(@Inject(ORDERS) client: ClientProxy) { super(client); } }
 *
 * The functions that resolve class hierarchies for this are at the end. A lineage is a class followed by its ancestors.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, isAssignment, unwrap, walk } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { oncePerView, type Code } from '../code/code.js';
import { findInSources, oncePerService } from '../code/sources.js';
import type { TraceFrame } from '../code/steps.js';
import { importOf } from './client-source.js';
import { follow, type Bound } from './constants.js';

type Class = ts.ClassLikeDeclaration;

const MAX_DEPTH = 8;

const findDerivedClasses = oncePerService((code: Code, _key: null): readonly Class[] =>
  findInSources(code, [/\bclass /, /\bextends\b/], ts.isClassDeclaration),
);

const findClassesNamed = oncePerService((code: Code, name: string): readonly Class[] => {
  const heading = new RegExp(String.raw`\bclass\s+${RegExp.escape(name)}`);
  return findInSources(code, heading, ts.isClassDeclaration).filter((each) => each.name?.text === name);
});

/**
 * Returns the `@Inject` token of a field, once per possible class of the receiver. Follows the field through
 * constructors, `super(…)` and `new`. An entry is null if the token cannot be determined.
 */
export function findTokens(code: Code, client: Bound, depth = 0): readonly (ts.Expression | null)[] {
  const { node, frame } = follow(code, client);
  const isField = ts.isPropertyAccessExpression(node) && node.expression.kind === ts.SyntaxKind.ThisKeyword;
  const owner = ts.findAncestor(node, ts.isClassLike);
  if (!isField || owner === undefined || depth > MAX_DEPTH) return [null];
  const { known, made } = inferClassOfThis(code, owner, frame);
  const classes = made === null ? [known, ...subclassesOf(code, known)].filter((each) => !isAbstract(each)) : [known];
  const tokens = classes.flatMap((each) => {
    const source = findFieldSource(lineageOf(code, each), node.name.text);
    if (source === null) return [null];
    // Nest injects a constructor's parameters only if the code does not call `new` itself.
    if (made === null || !ts.isParameter(source)) return [injectedToken(source)];
    const argument = ts.isNewExpression(made.node) ? argumentFor(made.node, source) : undefined;
    return argument === undefined ? [null] : findTokens(code, { node: argument, frame: made.frame }, depth + 1);
  });
  return tokens.length === 0 ? [null] : tokens;
}

/**
 * Infers from the call stack the most specific class of `this` (`known`), and the `new` that created it (`made`), if
 * visible.
 */
function inferClassOfThis(
  code: Code,
  owner: Class,
  start: TraceFrame | null,
): { readonly known: Class; readonly made: Bound | null } {
  let known = owner;
  const narrow = (candidate: Class | undefined): boolean => {
    const isSubclass = candidate !== undefined && lineageOf(code, candidate).includes(known);
    if (isSubclass) known = candidate;
    return isSubclass;
  };
  for (let frame = start; frame !== null && frame.site !== null; frame = frame.parent) {
    // An arrow function has the `this` of the code around it.
    if (ts.isArrowFunction(frame.fn) && !ts.isPropertyDeclaration(frame.fn.parent)) continue;
    const callee = frame.kind === 'call' && ts.isCallExpression(frame.site) ? unwrap(frame.site.expression) : undefined;
    if (callee === undefined || !ts.isPropertyAccessExpression(callee)) break;
    const object = follow(code, { node: callee.expression, frame: frame.parent });
    const caller = ts.findAncestor(object.node, ts.isClassLike);
    if (ts.isNewExpression(object.node)) {
      const isNarrowed = narrow(classNamed(code, object.node.expression));
      return { known, made: isNarrowed ? object : null };
    }
    if (/^(?:this|super)$/.test(object.node.getText())) {
      narrow(caller);
      continue;
    }
    const name = /^this\.(\w+)$/.exec(object.node.getText())?.[1];
    const members = caller === undefined ? [] : membersOf(caller);
    const type = members.find((each) => each.name.getText() === name)?.type;
    if (type !== undefined && ts.isTypeReferenceNode(type)) narrow(classNamed(code, type.typeName));
    break;
  }
  return { known, made: null };
}

type Member = ts.ParameterDeclaration | ts.PropertyDeclaration;

/**
 * Returns the declaration that supplies a field's value: a property, or a parameter of the most derived constructor.
 */
function findFieldSource(lineage: readonly Class[], field: string): Member | null {
  const assigned = lineage.flatMap((each) => assignmentsTo(each, field));
  const declared = lineage
    .flatMap(membersOf)
    .find((each) => each.name.getText() === field && (ts.isParameter(each) || injectedToken(each) !== null));
  const [value, secondValue] = assigned;
  if (secondValue !== undefined) return null;
  if (value === undefined) {
    if (declared === undefined) return null;
    return ts.isParameter(declared) ? followSuperCalls(lineage, declared) : declared;
  }
  const parameter = findConstructorParameter(value);
  // The assignment is a statement directly in the constructor's body.
  const isUnconditional = parameter !== null && value.parent.parent.parent.parent === parameter.parent;
  if (isUnconditional && (declared === undefined || declared === parameter))
    return followSuperCalls(lineage, parameter);
  return null;
}

/**
 * Follows a base constructor's parameter through each subclass's `super(…)` to the most derived constructor. Null if
 * one does not forward it.
 */
function followSuperCalls(lineage: readonly Class[], start: ts.ParameterDeclaration): ts.ParameterDeclaration | null {
  const subclasses = lineage.slice(0, lineage.indexOf(start.parent.parent as Class)).reverse();
  let parameter: ts.ParameterDeclaration | null = start;
  for (const { body } of subclasses.flatMap(({ members }) => members.filter(ts.isConstructorDeclaration))) {
    const call = body?.statements
      .flatMap((each) =>
        ts.isExpressionStatement(each) && ts.isCallExpression(each.expression) ? each.expression : [],
      )
      .find(({ expression }) => expression.kind === ts.SyntaxKind.SuperKeyword);
    const argument: ts.Expression | undefined = call && parameter ? argumentFor(call, parameter) : undefined;
    parameter = argument === undefined ? null : findConstructorParameter(argument);
  }
  return parameter;
}

/**
 * Returns the argument that a call passes for a parameter. Undefined if there is none, or if a spread hides the
 * positions.
 */
export function argumentFor(
  call: ts.CallExpression | ts.NewExpression,
  parameter: ts.ParameterDeclaration,
): ts.Expression | undefined {
  if (call.arguments === undefined || call.arguments.some(ts.isSpreadElement)) return undefined;
  return call.arguments[parameter.parent.parameters.indexOf(parameter)];
}

function findConstructorParameter(value: ts.Expression): ts.ParameterDeclaration | null {
  const name = unwrap(value);
  const declaration = ts.isIdentifier(name) ? findVariable(name, name.text) : null;
  if (declaration === null || !ts.isParameter(declaration)) return null;
  if (!ts.isConstructorDeclaration(declaration.parent)) return null;
  return declaration;
}

function assignmentsTo(owner: Class, field: string): readonly ts.Expression[] {
  const values: ts.Expression[] = [];
  walk(owner, (node) => {
    if (ts.isBinaryExpression(node) && isAssignment(node) && node.left.getText() === `this.${field}`)
      values.push(node.right);
  });
  return values;
}

/** Returns the fields of a class: its properties, and its parameter properties such as `private client`. */
export function membersOf({ members }: Class): readonly Member[] {
  const parameters = members.filter(ts.isConstructorDeclaration).flatMap((each) => [...each.parameters]);
  return [
    ...members.filter(ts.isPropertyDeclaration),
    ...parameters.filter((each) => ts.isParameterPropertyDeclaration(each, each.parent)),
  ];
}

function injectedToken(member: Member): ts.Expression | null {
  const calls = decoratorsOf(member)
    .map(({ expression }) => expression)
    .filter(ts.isCallExpression);
  return calls.find(({ expression }) => expression.getText() === 'Inject')?.arguments[0] ?? null;
}

function isAbstract(node: Class): boolean {
  return (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Abstract) !== 0;
}

/** Returns a class and its ancestors in the project, the class first. */
export function lineageOf(code: Code, node: Class, depth = 0): readonly Class[] {
  const base = node.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)?.types[0]?.expression;
  const parent = base === undefined || depth > MAX_DEPTH ? undefined : classNamed(code, base);
  return parent === undefined ? [node] : [node, ...lineageOf(code, parent, depth + 1)];
}

/** Returns the direct and indirect subclasses in the service's sources. */
export const subclassesOf = oncePerView((code, base: Class): readonly Class[] =>
  findDerivedClasses(code, null).filter((each) => each !== base && lineageOf(code, each).includes(base)),
);

/** Resolves an identifier to a class. Behind a barrel file, this works only if the class name is unique. */
export function classNamed(code: Code, name: ts.Node): Class | undefined {
  if (!ts.isIdentifier(name)) return undefined;
  const declaredIn = (source: ts.SourceFile | null, text: string): Class | undefined =>
    source?.statements.filter(ts.isClassDeclaration).find((each) => each.name?.text === text);
  const imported = importOf(code, name.getSourceFile(), name.text);
  if (imported === null) return declaredIn(name.getSourceFile(), name.text);
  const exported = imported.exported === undefined || imported.exported === 'default' ? name.text : imported.exported;
  const direct = 'file' in imported ? declaredIn(code.project.source(imported.file), exported) : undefined;
  if (direct !== undefined) return direct;
  const [only, namesake] = findClassesNamed(code, exported);
  if (namesake !== undefined) return undefined;
  return only;
}
