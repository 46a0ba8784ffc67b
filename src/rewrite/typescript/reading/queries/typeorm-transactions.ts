/** Tells which transactions TypeORM opens by itself, and at which level. */
import { ts } from '../../../../core/typescript.js';
import type { Code } from '../code/code.js';
import { findInSources } from '../code/sources.js';
import { keyOf } from '../values/origins.js';

/** Returns the option `isolationLevel` of a data source. */
export function findDefaultIsolation(code: Code): ts.Node | undefined {
  const isOption = (node: ts.Node): node is ts.ObjectLiteralElementLike =>
    ts.isObjectLiteralElementLike(node) &&
    keyOf(node) === 'isolationLevel' &&
    ts.isObjectLiteralExpression(node.parent) &&
    // The options of one transaction have none of these.
    node.parent.properties.some((each) => ts.isSpreadAssignment(each) || /^(?:type|entities)$/.test(keyOf(each)));
  return findInSources(code, /\bisolationLevel\b/, isOption)[0];
}
