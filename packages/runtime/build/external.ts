import type NodeModule from 'module';

/**
 * Handles the error of a `require` of a library or of one of Node's modules. In a bundle that is an ES module, esbuild
 * leaves such a call in place, and makes it throw.
 */
export function requireAgain(name: string, error: Error): unknown {
  const { getBuiltinModule } = process as { getBuiltinModule?: (name: 'module') => typeof NodeModule };
  if (getBuiltinModule === undefined || !String(error.message).startsWith('Dynamic require of')) throw error;
  return getBuiltinModule('module').createRequire(process.argv[1] ?? `${process.cwd()}/`)(name);
}
