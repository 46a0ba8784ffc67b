import ts from 'typescript';

/** Follows `export *`, as a forwarder has it, and no other import. */
const host = ts.createCompilerHost({}, true);
host.resolveModuleNameLiterals = (literals, file) =>
  literals.map(({ text, parent }) =>
    ts.isExportDeclaration(parent) && parent.exportClause === undefined
      ? ts.resolveModuleName(text, file, {}, ts.sys)
      : { resolvedModule: undefined },
  );

/** Returns the names, of values and of types, that a TypeScript module or declaration file exports. */
export function exportedNames(file: string): string[] {
  const program = ts.createProgram([file], { noLib: true, types: [] }, host);
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  return (module ? checker.getExportsOfModule(module) : []).map(({ name }) => name).sort();
}
