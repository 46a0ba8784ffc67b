/** Finds a class, an interface or a type alias by its name, also where index files and path aliases lead to it. */
import { ts } from '../../../../core/typescript.js';
import { oncePerView, type Code } from '../code/code.js';
import { findInSources } from '../code/sources.js';
import { fileOf } from '../code/steps.js';
import { importOf } from './client-source.js';

/** Returns the declaration of a name in its own file, or the only one in the project if the name is imported. */
export function findTypeDeclaration(code: Code, name: ts.Node): ts.Node | undefined {
  if (!ts.isIdentifier(name)) return undefined;
  const source = name.getSourceFile();
  const isParameter = (node: ts.Node): boolean =>
    (node as { readonly typeParameters?: readonly ts.TypeParameterDeclaration[] }).typeParameters?.some(
      (each) => each.name.text === name.text,
    ) === true;
  if (ts.findAncestor(name, isParameter) !== undefined) return undefined;
  const all = listTypesNamed(code, name.text);
  const own = all.filter((each) => each.getSourceFile() === source);
  const imported = importOf(code, source, name.text);
  const isRenamed = imported !== null && (imported.exported ?? name.text) !== name.text;
  const isOfPackage =
    imported !== null && 'package' in imported && code.project.resolve(imported.package, fileOf(source)) === null;
  const [only, other] = own.length > 0 || isRenamed || isOfPackage ? own : all;
  return other === undefined ? only : undefined;
}

const listTypesNamed = oncePerView((code, name: string): readonly ts.Node[] => {
  const isNamed = (node: ts.Node): node is ts.Node =>
    (ts.isTypeAliasDeclaration(node) || ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node)) &&
    node.name?.text === name;
  return findInSources(
    code,
    new RegExp(String.raw`\b(?:type|interface|class) ${name.replaceAll('$', '\\$')}\b`),
    isNamed,
  );
});
