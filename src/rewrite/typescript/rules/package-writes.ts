/** Finds the last write before a publish, if it goes through a package that no adapter knows. */
import type { Finding } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';

export interface PackageWrite {
  readonly node: ts.Node;
  readonly module: string;
  /** Whether the package is known to have connections that are not the joined pool's. */
  readonly isSeparate: boolean;
}

/** Prisma 8's client shares nothing with `@prisma/client`. It can be given a pool of pg. */
const PRISMA_8 = /^@prisma\/orm-/;

export function findPackageWrite(code: Code, { writes }: Finding): PackageWrite | null {
  const last = writes.findLast(({ order }) => order !== 'after');
  const node = last === undefined || last.receiver !== null ? null : code.callAt(last.span);
  if (node === null) return null;
  // The client may be the parameter of a callback, as in `db.transaction((tx) => …)`.
  const isOfPrisma8 = (each: ts.Node): boolean =>
    ts.isCallExpression(each) && PRISMA_8.test(findPackage(code, each) ?? '');
  const module = findPackage(code, node) ?? findPackage(code, ts.findAncestor(node, isOfPrisma8) ?? node);
  if (module === undefined) return null;
  return { node, module, isSeparate: PRISMA_8.test(module) && code.context.service.orm !== 'pg' };
}
