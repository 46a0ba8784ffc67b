import { oncePerObject } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { enclosingFunction, isFunctionNode, walk } from './ast.js';

/** Names that a binding (identifier or pattern) declares. */
export function bindingNames(name: ts.BindingName): readonly string[] {
  if (ts.isIdentifier(name)) return [name.text];
  return name.elements.flatMap((element) => (ts.isBindingElement(element) ? bindingNames(element.name) : []));
}

/** Whether an identifier stands for a variable, and not for a property, a key or a type. */
export function isReference(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.expression === node;
  if (ts.isPropertyAssignment(parent)) return parent.initializer === node;
  if (ts.isBindingElement(parent)) return parent.initializer === node;
  if (ts.isVariableDeclaration(parent) || ts.isParameter(parent)) return parent.initializer === node;
  if (
    ts.isTypeReferenceNode(parent) ||
    ts.isQualifiedName(parent) ||
    ts.isLabeledStatement(parent) ||
    ts.isBreakOrContinueStatement(parent)
  )
    return false;
  if (ts.isMethodDeclaration(parent) || ts.isPropertyDeclaration(parent) || ts.isFunctionDeclaration(parent))
    return false;
  return true;
}

/** Names of the variables that are read or assigned below a node. `this.x` counts as `this`. */
export const referencedNames = oncePerObject((root: ts.Node): ReadonlySet<string> => {
  const names = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node) && isReference(node)) names.add(node.text);
    if (node.kind === ts.SyntaxKind.ThisKeyword) names.add('this');
  };
  visit(root);
  walk(root, visit);
  return names;
});

/** Names that mean something inside a function: a new variable must have none of them. */
export function takenNames(fn: ts.Node): ReadonlySet<string> {
  const names = new Set<string>([...referencedNames(fn), ...moduleNames(fn.getSourceFile())]);
  walk(fn, (node) => {
    if (ts.isVariableDeclaration(node) || ts.isParameter(node) || ts.isBindingElement(node))
      for (const name of bindingNames(node.name)) names.add(name);
    if ((ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node)) && node.name !== undefined)
      names.add(node.name.text);
  });
  return names;
}

/** Names that a statement declares: variables, patterns included, functions and classes. */
export function declaredNames(statement: ts.Statement): readonly string[] {
  if (ts.isVariableStatement(statement))
    return statement.declarationList.declarations.flatMap(({ name }) => bindingNames(name));
  return (ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement)) && statement.name !== undefined
    ? [statement.name.text]
    : [];
}

function importedNames({ importClause: clause }: ts.ImportDeclaration): readonly string[] {
  const bindings = clause?.namedBindings;
  const named =
    bindings === undefined
      ? []
      : ts.isNamespaceImport(bindings)
        ? [bindings.name]
        : bindings.elements.map((element) => element.name);
  return [...(clause?.name === undefined ? [] : [clause.name]), ...named].map((name) => name.text);
}

/** Names that the module declares or imports. */
export function moduleNames(source: ts.SourceFile): ReadonlySet<string> {
  const names = new Set<string>();
  for (const statement of source.statements) {
    if (ts.isImportDeclaration(statement)) {
      importedNames(statement).forEach((name) => names.add(name));
    } else if (ts.isVariableStatement(statement)) {
      declaredNames(statement).forEach((name) => names.add(name));
    } else if (
      (ts.isFunctionDeclaration(statement) ||
        ts.isClassDeclaration(statement) ||
        ts.isInterfaceDeclaration(statement) ||
        ts.isTypeAliasDeclaration(statement) ||
        ts.isEnumDeclaration(statement)) &&
      statement.name !== undefined
    ) {
      names.add(statement.name.text);
    }
  }
  return names;
}

/** The first of the names that is free. */
export function freeName(candidates: readonly string[], taken: ReadonlySet<string>): string {
  const last = candidates[candidates.length - 1] ?? 'value';
  const free = candidates.find((name) => !taken.has(name));
  if (free !== undefined) return free;
  let number = 2;
  while (taken.has(`${last}${number}`)) number += 1;
  return `${last}${number}`;
}

type Variable = ts.VariableDeclaration | ts.ParameterDeclaration | ts.BindingElement;

const SCOPE_KINDS: ReadonlySet<ts.SyntaxKind> = new Set([
  ts.SyntaxKind.SourceFile,
  ts.SyntaxKind.Block,
  ts.SyntaxKind.CaseClause,
  ts.SyntaxKind.DefaultClause,
  ts.SyntaxKind.ForStatement,
  ts.SyntaxKind.ForInStatement,
  ts.SyntaxKind.ForOfStatement,
]);

/** The nearest declaration of a variable, seen from a node inside the function. Null: not declared in it. */
export function findVariable(from: ts.Node, name: string): Variable | null {
  for (let scope: ts.Node | undefined = from; scope !== undefined; scope = scope.parent) {
    const declared = SCOPE_KINDS.has(scope.kind) || isFunctionNode(scope) ? variablesOf(scope).get(name) : undefined;
    if (declared !== undefined) return declared;
  }
  return null;
}

const variablesOf = oncePerObject((scope: ts.Node): ReadonlyMap<string, Variable> => {
  const variables = new Map<string, Variable>();
  // Backwards, so that the first declaration of a name wins.
  for (const declaration of [...declarationsOf(scope)].reverse()) {
    if (ts.isIdentifier(declaration.name)) variables.set(declaration.name.text, declaration);
    else
      walk(declaration.name, (node) => {
        if (ts.isBindingElement(node) && ts.isIdentifier(node.name)) variables.set(node.name.text, node);
      });
  }
  return variables;
});

function declarationsOf(scope: ts.Node): readonly (ts.VariableDeclaration | ts.ParameterDeclaration)[] {
  if (isFunctionNode(scope)) return scope.parameters;
  if (ts.isBlock(scope) || ts.isCaseOrDefaultClause(scope) || ts.isSourceFile(scope))
    return scope.statements
      .filter(ts.isVariableStatement)
      .flatMap(({ declarationList }) => declarationList.declarations);
  const list =
    ts.isForOfStatement(scope) || ts.isForInStatement(scope) || ts.isForStatement(scope)
      ? scope.initializer
      : undefined;
  return list !== undefined && ts.isVariableDeclarationList(list) ? list.declarations : [];
}

/** Names of variables that get a new value below a node (`x = …`, `x++`, destructuring assignments). */
export const assignedNames = oncePerObject((root: ts.Node): ReadonlySet<string> => {
  const names = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (
      ts.isBinaryExpression(node) &&
      node.operatorToken.kind >= ts.SyntaxKind.FirstAssignment &&
      node.operatorToken.kind <= ts.SyntaxKind.LastAssignment
    ) {
      const target = node.left;
      if (ts.isIdentifier(target)) names.add(target.text);
      else if (ts.isObjectLiteralExpression(target) || ts.isArrayLiteralExpression(target))
        for (const name of referencedNames(target)) names.add(name);
    }
    if (
      (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node)) &&
      ts.isIdentifier(node.operand) &&
      (node.operator === ts.SyntaxKind.PlusPlusToken || node.operator === ts.SyntaxKind.MinusMinusToken)
    )
      names.add(node.operand.text);
    if ((ts.isForOfStatement(node) || ts.isForInStatement(node)) && ts.isIdentifier(node.initializer))
      names.add(node.initializer.text);
  };
  visit(root);
  walk(root, visit);
  return names;
});

/** Returns the references to variables in a node. */
export const identifiersIn = oncePerObject((root: ts.Node): readonly ts.Identifier[] => {
  const found: ts.Identifier[] = ts.isIdentifier(root) ? [root] : [];
  walk(root, (node) => {
    if (ts.isIdentifier(node) && isReference(node)) found.push(node);
  });
  return found;
});

/** True if a name means a variable of a function. In `constructor(@Inject(queue) queue: queue.Client)`, only one of the three does. */
export function isLocalName(name: ts.Identifier): boolean {
  const variable = findVariable(name, name.text);
  const seesOuterNames = (node: ts.Node): boolean => ts.isDecorator(node) || ts.isTypeNode(node);
  return variable !== null && enclosingFunction(variable) !== null && !ts.findAncestor(name, seesOuterNames);
}
