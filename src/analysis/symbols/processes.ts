import type { Program } from './program.js';

/** Whether code of two files may run in one process. */
export type Together = (a: string, b: string) => boolean;

/**
 * Files of one part of a project (`partOf`: a package, an application of a workspace) run together, and those of two parts that a third one has, however
 * far its imports reach. Two services that only share a library don't.
 */
export function togetherIn(program: Program, partOf: (file: string) => string): Together {
  const imported = new Map<string, Set<string>>();
  for (const file of program.files.keys()) {
    const part = partOf(file);
    const parts = imported.get(part) ?? new Set<string>();
    imported.set(part, parts);
    for (const target of program.importsOf(file)) if (partOf(target) !== part) parts.add(partOf(target));
  }
  if (imported.size < 2) return () => true;
  const processes = new Map<string, Set<string>>([...imported.keys()].map((part) => [part, new Set()]));
  const isImported = new Set([...imported.values()].flatMap((parts) => [...parts]));
  const start = (root: string): void => {
    // A set goes on over what is added while it is gone through.
    const reached = new Set([root]);
    for (const part of reached) {
      processes.get(part)?.add(root);
      for (const next of imported.get(part) ?? []) reached.add(next);
    }
  };
  for (const part of imported.keys()) if (!isImported.has(part)) start(part);
  // Parts that only import each other.
  for (const part of imported.keys()) if (processes.get(part)?.size === 0) start(part);
  return (a, b) =>
    partOf(a) === partOf(b) ||
    [...(processes.get(partOf(a)) ?? [])].some((root) => processes.get(partOf(b))?.has(root) === true);
}
