import type { ClassFact, Expression, FunctionFact, Range } from '../../ir/facts.js';
import { classNameOf } from './names.js';
import { sourceOf, type PhpNode, type PhpTree } from './syntax.js';

/** The facts of one file while they are being read. */
export interface FileContext {
  readonly tree: PhpTree;
  readonly lineStarts: readonly number[];
  readonly functions: FunctionFact[];
  readonly classes: ClassFact[];
  /** The classes and functions that the file refers to. They become its imports. */
  readonly references: Set<string>;
}

export interface TraitMethod {
  readonly trait: string;
  readonly method: string;
}

export interface ClassContext {
  readonly id: number;
  /** Fully qualified. */
  readonly name: string;
  readonly base: string | null;
  /** `use T { handle as doHandle; }`: the trait and its method, by alias. */
  readonly aliases: ReadonlyMap<string, TraitMethod>;
}

/** Where a statement or expression stands. */
export interface Context {
  readonly file: FileContext;
  readonly cls: ClassContext | null;
  readonly functionId: number | null;
  /** The block in which each variable was first assigned. Null: a parameter, or one that several blocks share. */
  readonly variables: Map<string, PhpNode | null>;
  /** Variables that are first assigned inside an expression, and so are declared at the top of the function. */
  readonly hoisted: string[];
  /** The enclosing loops and switches, innermost last. One gets a label when `break 2` names it. */
  readonly loops: { readonly node: PhpNode; label?: string }[];
}

export function rangeOf({ start, end }: Range): Range {
  return { start, end };
}

/** Returns the fully qualified class that a name stands for, `self`, `static` and `parent` included. */
export function classAt({ file, cls }: Pick<Context, 'file' | 'cls'>, node: PhpNode): string {
  const written = sourceOf(file.tree, node).toLowerCase();
  if (written === 'self' || written === 'static') return cls?.name ?? written;
  return written === 'parent' ? (cls?.base ?? written) : classNameOf(file.tree, node);
}

/** Whether a class name is `static`, which stands for the class that the method is called on. */
export function isLateBound({ file }: Pick<Context, 'file'>, node: PhpNode): boolean {
  return sourceOf(file.tree, node).toLowerCase() === 'static';
}

/** Returns an expression for a class or function, and notes that the file refers to it. */
export function reference(file: FileContext, name: string, at: Range): Expression {
  file.references.add(name);
  return { kind: 'name', name, start: at.start, end: at.end };
}
