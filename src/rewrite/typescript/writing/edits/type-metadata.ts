/**
 * Decides whether a method can safely get its first decorator, `@WithOutbox`.
 *
 * With `emitDecoratorMetadata`, a decorator makes TypeScript emit the types of the signature as values:
 * `place(order: OrderDto)` then reads `OrderDto` when the class is defined, and its import is no longer erased. That
 * can fail to compile, read a class before its declaration, or close an import cycle.
 */
import path from 'node:path';
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, hasEffect } from '../../../../editing/ast.js';
import { type Project, isTestFile } from '../../../../editing/project.js';
import { moduleNames } from '../../../../editing/scope.js';
import { findTsconfig } from '../../../../workspace/tsconfig.js';
import type { Code } from '../../reading/code/code.js';
import { isInSources } from '../../reading/code/sources.js';
import { fileOf } from '../../reading/code/steps.js';

/** Packages that a DTO's file may import, because loading them early does no harm. */
const DECLARING_PACKAGE = /^(?:@nestjs\/(?:common|swagger|mapped-types)|class-validator|class-transformer)$/;
const MAX_DEPTH = 3;

/** True if none of that can happen, or if the method has a decorator, and so its metadata, already. */
export function hasHarmlessMetadata(code: Code, method: ts.MethodDeclaration): boolean {
  if ([method, ...method.parameters].some((each) => decoratorsOf(each).length > 0)) return true;
  const isHarmless = (type: ts.TypeNode | undefined): boolean => {
    if (type === undefined) return true;
    if (ts.isUnionTypeNode(type) || ts.isIntersectionTypeNode(type)) return type.types.every(isHarmless);
    if (ts.isParenthesizedTypeNode(type)) return isHarmless(type.type);
    if (!ts.isTypeReferenceNode(type)) return !ts.isConditionalTypeNode(type);
    return ts.isIdentifier(type.typeName) && isHarmlessName(code, type.typeName);
  };
  return (
    isHarmless(method.type) &&
    method.parameters.every(({ type, dotDotDotToken }) => dotDotDotToken === undefined && isHarmless(type))
  );
}

function isHarmlessName(code: Code, name: ts.Identifier): boolean {
  const { project } = code;
  const source = name.getSourceFile();
  const file = fileOf(name);
  if (source.statements.some((each) => declaresOnlyType(each, name.text))) return true;
  // Another global, such as `File`, may be declared and yet be missing at run time.
  if (!moduleNames(source).has(name.text))
    return /^(?:Promise|Date|Buffer|Array|Map|Set|Record|Partial|Required|Pick|Omit|Readonly(?:Array)?)$/.test(
      name.text,
    );
  if (isReadByDecorators(name)) return true;
  if (isImportedType(project, name) || isOfLoadedPackage(code, name)) return erasesImportedTypes(code, file);
  const declared = project.findType(file, name.text);
  if (declared === null || !ts.isClassDeclaration(declared.node)) return false;
  if (declared.file === file) return declared.node.end <= name.pos;
  const isRequestType = isInSources(
    code,
    new RegExp(String.raw`@(?:Body|Query|Args|Payload)\([^()]*\)\s*\w+: ${name.text}\b`),
  );
  return onlyDeclares({ project, isRequestType }, project.moduleOf(file, name.text) ?? '', file, 0);
}

/** True if a class reads a name already when it is defined, as in `@InjectRepository(Order)`. */
function isReadByDecorators(name: ts.Identifier): boolean {
  const members = ts.findAncestor(name, ts.isClassDeclaration)?.members ?? [];
  const isGiven = ({ expression }: ts.Decorator): boolean =>
    ts.isCallExpression(expression) && expression.arguments.some((each) => each.getText().split('.')[0] === name.text);
  return [...members]
    .filter(ts.isConstructorDeclaration)
    .flatMap(({ parameters }) => [...parameters])
    .some((each) => each.type?.getText() === name.text || decoratorsOf(each).some(isGiven));
}

/** True for an interface or a type alias from a file that also exists at run time. */
function isImportedType(project: Project, name: ts.Identifier): boolean {
  const from = fileOf(name);
  const file =
    project.findType(from, name.text)?.file ?? project.resolve(project.moduleOf(from, name.text) ?? '', from);
  const source = file === null ? null : project.source(file);
  if (source === null || source.isDeclarationFile) return false;
  const declaresValue = new RegExp(String.raw`\b(?:const|class|function|namespace) ${name.text}\b`).test(source.text);
  return !declaresValue && source.statements.some((each) => declaresOnlyType(each, name.text));
}

/** True for a name from a package that the service loads anyway, to construct or extend one of its classes. */
function isOfLoadedPackage({ project, context }: Code, name: ts.Identifier): boolean {
  const specifier = project.moduleOf(fileOf(name), name.text);
  if (specifier === null || project.dependency(context.service.root, specifier) === null) return false;
  return project.filesMentioning(specifier, context.service.root).some((file) => {
    const classes = isTestFile(file) ? [] : project.text(file)?.match(/(?<=\bnew |\bclass \w+\s+extends )\w+/g);
    return classes?.some((each) => project.moduleOf(file, each) === specifier);
  });
}

/** A compiler that reads one file at a time needs `import type`, or keeps the import. */
function erasesImportedTypes({ project, context: { workspace, service } }: Code, file: string): boolean {
  const tsconfig = findTsconfig(workspace, path.posix.dirname(file));
  if (tsconfig?.isComplete !== true) return false;
  const isIsolated = ['isolatedModules', 'verbatimModuleSyntax'].some((name) => tsconfig.options[name] === true);
  return !isIsolated && ['@swc/cli', '@babel/cli'].every((name) => project.dependency(service.root, name) === null);
}

function declaresOnlyType(statement: ts.Statement, name: string): boolean {
  if (ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement)) return statement.name.text === name;
  const bindings = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : undefined;
  return (
    bindings !== undefined &&
    ts.isNamedImports(bindings) &&
    bindings.elements.some((each) => each.name.text === name && ts.isTypeOnlyImportDeclaration(each))
  );
}

interface Load {
  readonly project: Project;
  /** A controller's metadata loads the module at start-up anyway, with its packages and constants. */
  readonly isRequestType: boolean;
}

/** Whether a module and its imports can be loaded at any time, as those of a DTO can. A cycle exceeds the depth. */
function onlyDeclares(load: Load, specifier: string, from: string, depth: number): boolean {
  const { project, isRequestType } = load;
  const file = project.resolve(specifier, from);
  if (file === null) return isRequestType || DECLARING_PACKAGE.test(specifier);
  const source = depth < MAX_DEPTH ? project.source(file) : null;
  if (source === null || source.isDeclarationFile || source.text.includes('process.env')) return false;
  return source.statements.every((each) => {
    if (ts.isImportDeclaration(each) || ts.isExportDeclaration(each))
      return (
        each.moduleSpecifier === undefined ||
        onlyDeclares(load, each.moduleSpecifier.getText().slice(1, -1), file, depth + 1)
      );
    if (ts.isVariableStatement(each))
      return each.declarationList.declarations.every(
        ({ initializer }) => isRequestType || initializer === undefined || !hasEffect(initializer),
      );
    if (ts.isClassDeclaration(each)) return !/\bstatic\b/.test(each.getText());
    return [ts.isInterfaceDeclaration, ts.isTypeAliasDeclaration, ts.isEnumDeclaration, ts.isFunctionDeclaration].some(
      (test) => test(each),
    );
  });
}
