import type { PhpNode, PhpTree } from '../../frontends/php/syntax.js';

/** What the conversion of one file's syntax tree needs. */
export interface Reader {
  readonly tree: PhpTree;
  readonly lineOf: (offset: number) => number;
  /** Adds a closure to the file's functions, and returns its id. */
  readonly addClosure: (node: PhpNode) => number;
}
