/** Asks the typings of installed packages what an object offers. */
import path from 'node:path';
import { ts } from '../core/typescript.js';
import type { Workspace } from '../workspace/workspace.js';
import { findNode } from './ast.js';
import { programOf } from './compiler.js';

const OPTIONS: ts.CompilerOptions = {
  allowJs: true,
  module: ts.ModuleKind.Preserve,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  noEmit: true,
  types: [],
};

/**
 * Returns the path from a name to its one public member of a wanted type: `.pool`, `.getPool()`, or '' if the name has
 * that type itself. Null if there is none, or several.
 */
export function findTypedMember({ root }: Workspace, name: ts.Node, wanted: RegExp): string | null {
  const { fileName, text } = name.getSourceFile();
  const file = path.resolve(root, fileName);
  const program = programOf(new Map([[file, text]]), OPTIONS);
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const node = source && findNode(source, { start: name.getStart(), end: name.end });
  if (node === undefined || node === null) return null;
  const isWanted = (given: ts.Type | undefined): boolean => {
    const type = given && checker.getNonNullableType(checker.getAwaitedType(given) ?? given);
    // A type whose package is not installed keeps its name only as an alias.
    return wanted.test((type?.aliasSymbol ?? type?.getSymbol())?.name ?? '');
  };
  const type = checker.getTypeAtLocation(node);
  if (isWanted(type)) return '';
  const paths = type.getProperties().flatMap((member) => {
    const flags = member.valueDeclaration && ts.getCombinedModifierFlags(member.valueDeclaration);
    if (((flags ?? 0) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0) return [];
    const memberType = checker.getTypeOfSymbol(member);
    const getter = memberType.getCallSignatures().find(({ parameters }) => parameters.length === 0);
    if (/^get/.test(member.name) && isWanted(getter?.getReturnType())) return `.${member.name}()`;
    return isWanted(memberType) ? `.${member.name}` : [];
  });
  return paths.length === 1 ? (paths[0] ?? null) : null;
}
