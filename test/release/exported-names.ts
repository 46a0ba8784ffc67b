import ts from 'typescript';

/** Returns the names, of values and of types, that a TypeScript module or declaration file exports. */
export function exportedNames(file: string): string[] {
  const program = ts.createProgram([file], { noLib: true, noResolve: true, types: [] });
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  return (module ? checker.getExportsOfModule(module) : []).map(({ name }) => name).sort();
}
