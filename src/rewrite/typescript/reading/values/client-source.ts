/**
 * Writes the expression by which generated code can get at a client that a handler uses. The relay runs outside the
 * handler, so a route file cannot say `this.client`. It needs an import, a look-up in Nest, or a copy of the code that
 * creates the client:
 *
 *     constructor(@Inject(ORDERS) private client: ClientProxy) {}   // this.client becomes find(ORDERS)
 *     private sqs = new SQSClient({ region });                      // this.sqs becomes new SQSClient({ region })
 *
 * `importOf`, which tells where a top-level name comes from, is used by other resolvers too.
 */
import { applyEdits } from '../../../../core/edit.js';
import { oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, findIn, isAssignment, isFunctionNode, unwrap, walk } from '../../../../editing/ast.js';
import { isRequire } from '../../../../editing/requires.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import type { ClientSource, RouteImport } from '../../../../outbox-code/node/route-file.js';
import type { Code } from '../code/code.js';
import { fileOf } from '../code/steps.js';
import { injectionsOf } from './constants.js';

const GLOBALS = /^(?:process|undefined|Number|String|Boolean|JSON|parseInt|URL)$/;
/** Decorators of the classes that Nest instantiates and injects into. */
export const NEST_CLASSES = /^(?:Injectable|Controller|Resolver|Processor|(?:Command|Query|Events)Handler)$/;
/** Stands for any use of an object other than a member access, such as passing it on. */
const OTHER_USE = '(other use)';
const MAX_DEPTH = 6;

/**
 * Returns an expression that yields the same client in a route file, or null if there is none. It may use imports,
 * exported constants, and `find(token)` for what Nest injects. The handler's file imports the route, so the route
 * cannot import it.
 */
export function findClientSource(code: Code, client: ts.Expression, handlerFile: string): ClientSource | null {
  const imports = new Map<string, RouteImport>();

  const addImport = (name: string, at: ts.Node): boolean => {
    const found = importOf(code, at.getSourceFile(), name);
    if (found === null || ('file' in found && found.file === handlerFile)) return false;
    imports.set(name, found);
    return true;
  };

  // Each `render…` function returns source text for the route file, or null if the value is out of its reach.
  // `isWhole`: the member is the client itself, not a part of its options.
  const renderInjected = (
    member: ts.ParameterDeclaration | ts.PropertyDeclaration,
    isWhole: boolean,
  ): string | null => {
    const token = tokenOf(member);
    const owner = ts.findAncestor(member, ts.isClassLike);
    if (token === null) return null;
    if (owner === undefined) return null;
    if (!decoratorNames(owner).some((name) => NEST_CLASSES.test(name))) return null;
    // Inside a larger expression the type matters, and `find` has one only if the token is the member's class.
    if (!isWhole && token.getText() !== member.type?.getText()) return null;
    const [name = ''] = token.getText().split('.');
    if (ts.isStringLiteralLike(token) || addImport(name, member)) return `find(${token.getText()})`;
    return null;
  };

  const renderField = (node: ts.PropertyAccessExpression, depth: number): string | null => {
    const member = findFieldDeclaration(node);
    if (member === undefined) return null;
    const options = injectionsOf(node).find(({ expression }) => expression.getText() === 'Client')?.arguments[0];
    if (options !== undefined) {
      imports.set('ClientProxyFactory', { name: 'ClientProxyFactory', package: '@nestjs/microservices' });
      const text = render(options, depth + 1);
      if (text === null) return null;
      return `ClientProxyFactory.create(${text})`;
    }
    const initializer = ts.isParameter(member) ? undefined : member.initializer;
    const values = [initializer, ...assignmentsTo(node)].flatMap((each) => each ?? []);
    const [value] = values;
    if (value === undefined) return renderInjected(member, depth === 0 && node === unwrap(client));
    const isSetOnce = values.length === 1 && !ts.isParameter(member) && runsAtStart(value);
    if (!isSetOnce || !needsNoSetup(node, value)) return null;
    return render(value, depth + 1);
  };

  const renderName = (node: ts.Identifier, depth: number): string | null => {
    const declaration = findVariable(node, node.text);
    if (declaration === null) {
      const isAvailable = GLOBALS.test(node.text) || addImport(node.text, node);
      return isAvailable ? node.text : null;
    }
    if (ts.isParameter(declaration))
      return ts.isConstructorDeclaration(declaration.parent) ? renderInjected(declaration, false) : null;
    if (ts.findAncestor(declaration, isFunctionNode) === undefined && addImport(node.text, node)) return node.text;
    const isConstant = ts.isVariableDeclaration(declaration) && (declaration.parent.flags & ts.NodeFlags.Const) !== 0;
    const value = isConstant ? declaration.initializer : undefined;
    if (value === undefined || !needsNoSetup(node, value)) return null;
    return render(value, depth + 1);
  };

  /** Copies an expression, with each name and each field of `this` replaced by what the route file can use. */
  const render = (root: ts.Expression, depth: number): string | null => {
    if (depth > MAX_DEPTH || findIn(root, (node) => isFunctionNode(node) || ts.isAwaitExpression(node))) return null;
    const parts: [ts.Node, string | null][] = [];
    const visit = (node: ts.Node): void => {
      if (ts.isPropertyAccessExpression(node) && node.expression.kind === ts.SyntaxKind.ThisKeyword)
        parts.push([node, renderField(node, depth)]);
      else if (ts.isIdentifier(node) && isReference(node)) parts.push([node, renderName(node, depth)]);
      else if (node.kind === ts.SyntaxKind.ThisKeyword || node.kind === ts.SyntaxKind.SuperKeyword)
        parts.push([node, null]);
      else node.forEachChild(visit);
    };
    visit(root);
    if (parts.some(([, text]) => text === null)) return null;
    const edits = parts.map(([node, text]) => ({
      file: '',
      start: node.getStart() - root.getStart(),
      end: node.end - root.getStart(),
      text: toReplacement(node, text ?? ''),
    }));
    const text = applyEdits(root.getText(), edits);
    return ts.isBinaryExpression(root) || ts.isConditionalExpression(root) ? `(${text})` : text;
  };

  const text = render(unwrap(client), 0);
  if (text === null) return null;
  return { text, imports: [...imports.values()] };
}

/** Returns the replacement for a node, expanding a shorthand property: `{ url }` becomes `{ url: text }`. */
function toReplacement(node: ts.Node, text: string): string {
  const needsKey = ts.isShorthandPropertyAssignment(node.parent) && text !== node.getText();
  return needsKey ? `${node.getText()}: ${text}` : text;
}

/**
 * True if evaluating `value` again gives an equivalent object, that is, the code does no further setup on `reference`.
 */
function needsNoSetup(reference: ts.Expression, value: ts.Expression): boolean {
  if (findIn(value, ts.isCallOrNewExpression) === undefined) return true;
  const members = new Set<string>();
  const declaration = ts.isIdentifier(reference) ? findVariable(reference, reference.text) : null;
  const scope =
    declaration === null ? ts.findAncestor(reference, ts.isClassLike) : ts.findAncestor(declaration, ts.isBlock);
  walk(scope ?? reference.getSourceFile(), (node) => {
    const { parent } = node;
    if (node.kind !== reference.kind || node.getText() !== reference.getText() || node === declaration?.name) return;
    if (isAssignment(parent) && (parent as ts.BinaryExpression).left === node) return;
    const isMemberAccess = ts.isPropertyAccessExpression(parent) && parent.expression === node;
    members.add(isMemberAccess ? parent.name.text : OTHER_USE);
  });
  // A single member in use is the publish itself. Nest's clients may use more, because they connect by themselves.
  const isNest =
    members.has('emit') &&
    [...members].every((name) => /^(?:emit|send|connect|close|subscribeToResponseOf)$/.test(name));
  return isNest || members.size === 1;
}

/** True for a value outside any function, or one that a constructor or `onModuleInit` assigns unconditionally. */
function runsAtStart(value: ts.Expression): boolean {
  const fn = ts.findAncestor(value, isFunctionNode);
  if (fn === undefined) return true;
  const isUnconditional = value.parent.parent.parent === fn.body;
  return isUnconditional && (ts.isConstructorDeclaration(fn) || fn.name?.getText() === 'onModuleInit');
}

function findFieldDeclaration(
  field: ts.PropertyAccessExpression,
): ts.ParameterDeclaration | ts.PropertyDeclaration | undefined {
  const members = [...(ts.findAncestor(field, ts.isClassLike)?.members ?? [])];
  return [
    ...members.filter(ts.isPropertyDeclaration),
    ...members.filter(ts.isConstructorDeclaration).flatMap(({ parameters }) => [...parameters]),
  ].find(({ name }) => name.getText() === field.name.text);
}

function assignmentsTo(field: ts.PropertyAccessExpression): readonly ts.Expression[] {
  const values: ts.Expression[] = [];
  walk(ts.findAncestor(field, ts.isClassLike) ?? field, (node) => {
    if (ts.isBinaryExpression(node) && isAssignment(node) && node.left.getText() === field.getText())
      values.push(node.right);
  });
  return values;
}

/** Returns a member's Nest injection token: the argument of `@Inject`, or the type of an undecorated parameter. */
export function tokenOf(member: ts.ParameterDeclaration | ts.PropertyDeclaration): ts.Node | null {
  const [decorator, secondDecorator] = (ts.getDecorators(member) ?? []).map(({ expression }) => expression);
  if (decorator === undefined) {
    const type = ts.isParameter(member) ? member.type : undefined;
    return type !== undefined && ts.isTypeReferenceNode(type) ? type.typeName : null;
  }
  const isInject =
    secondDecorator === undefined && ts.isCallExpression(decorator) && decorator.expression.getText() === 'Inject';
  const token = isInject ? decorator.arguments[0] : undefined;
  if (token === undefined || ts.isCallExpression(token)) return null;
  return token;
}

/**
 * Returns the import that another file needs to use the top-level `name` of `source`, or null if it cannot be imported.
 */
export function importOf(code: Code, source: ts.SourceFile, name: string): RouteImport | null {
  return knownImports(code.project, source).getOrInsertComputed(name, () => findImport(code, source, name));
}

const knownImports = oncePerPair(
  (_project: Code['project'], _source: ts.SourceFile) => new Map<string, RouteImport | null>(),
);

function findImport(code: Code, source: ts.SourceFile, name: string): RouteImport | null {
  const toImport = (specifier: ts.Expression | undefined, exported: string): RouteImport | null => {
    if (specifier === undefined || !ts.isStringLiteralLike(specifier)) return null;
    const file = code.project.resolve(specifier.text, fileOf(source));
    if (file === null) return specifier.text.startsWith('.') ? null : { name, exported, package: specifier.text };
    // A relative path or a path alias names a file. Any other specifier that resolves is imported as a package.
    if (/^[./#~]|^src\//.test(specifier.text)) return { name, exported, file };
    return { name, exported, package: specifier.text };
  };
  for (const { importClause, moduleSpecifier } of source.statements.filter(ts.isImportDeclaration)) {
    const bindings = importClause?.namedBindings;
    if (importClause?.name?.text === name) return toImport(moduleSpecifier, 'default');
    if (bindings !== undefined && ts.isNamespaceImport(bindings) && bindings.name.text === name)
      return toImport(moduleSpecifier, '*');
    const named = bindings !== undefined && ts.isNamedImports(bindings) ? bindings.elements : [];
    const element = [...named].find((each) => each.name.text === name);
    if (element !== undefined) return toImport(moduleSpecifier, element.propertyName?.text ?? name);
  }
  const declaration = findVariable(source, name);
  const variable = declaration === null ? undefined : ts.findAncestor(declaration, ts.isVariableDeclaration);
  if (declaration === null || variable === undefined) return null;
  const value = variable.initializer;
  if (value !== undefined && isRequire(value)) {
    if (declaration === variable) return toImport(value.arguments[0], '*');
    const isFlat = ts.isBindingElement(declaration) && declaration.parent === variable.name;
    if (!isFlat) return null;
    return toImport(value.arguments[0], declaration.propertyName?.getText() ?? name);
  }
  const isConstant = (variable.parent.flags & ts.NodeFlags.Const) !== 0;
  const isExported =
    (ts.getCombinedModifierFlags(variable) & ts.ModifierFlags.Export) !== 0 ||
    (isConstant && isListedInModuleExports(source, name));
  if (!isExported) return null;
  return { name, file: fileOf(source) };
}

/** True if a file has `module.exports = { …, name, … }`. */
function isListedInModuleExports(source: ts.SourceFile, name: string): boolean {
  const list = /^module\.exports = \{([^}]*)\}/m.exec(source.text)?.[1];
  return list !== undefined && list.split(/\s*,\s*/).some((each) => each.trim() === name);
}
