import type { CallFact, Expression, FileFacts, FunctionFact, Range, Step } from '../../ir/facts.js';
import { boundNames, ownExpressions, partsOf, stepsBelow } from '../../ir/visit.js';
import { oncePerObject } from '../../core/memo.js';

export type SyntaxNode = Step | Expression;

/** The functions of a file as trees with parent links. A closure's body is below its function expression. */
export class SyntaxTree {
  private readonly parents = new Map<SyntaxNode, SyntaxNode>();
  private readonly calls: CallFact[] = [];

  constructor(readonly facts: FileFacts) {
    const roots = facts.functions.filter(({ parent }) => parent === null).flatMap(({ body }) => body);
    for (const node of this.descendants(roots)) {
      if (node.kind === 'call') this.calls.push(node);
      for (const child of this.childrenOf(node)) this.parents.set(child, node);
    }
  }

  /** Returns the innermost call that contains the range. */
  findCall(range: Range): CallFact | undefined {
    return this.calls.findLast((call) => contains(call, range));
  }

  /** Returns the enclosing nodes, innermost first, up to a statement of the outermost function. */
  ancestors(node: SyntaxNode): readonly SyntaxNode[] {
    const parent = this.parents.get(node);
    return parent === undefined ? [] : [parent, ...this.ancestors(parent)];
  }

  /** Returns the nodes and everything below them, each parent before its children. */
  descendants(nodes: readonly SyntaxNode[]): readonly SyntaxNode[] {
    const found = [...nodes];
    for (const node of found) found.push(...this.childrenOf(node));
    return found;
  }

  /** Returns the innermost function that contains the range. */
  findFunction(range: Range): FunctionFact | undefined {
    return this.facts.functions.filter((fact) => contains(fact, range)).sort((a, b) => b.start - a.start)[0];
  }

  /** Returns the body of the outermost function that contains the range. */
  outermostBody(range: Range): readonly Step[] {
    return this.facts.functions.find((fact) => fact.parent === null && contains(fact, range))?.body ?? [];
  }

  isInCatch(node: SyntaxNode): boolean {
    const path = [node, ...this.ancestors(node)];
    return path.some((each) => each.kind === 'try' && (each.handler ?? []).some((step) => path.includes(step)));
  }

  mentions(node: SyntaxNode, names: ReadonlySet<string>): boolean {
    return this.descendants([node]).some((part) => part.kind === 'name' && names.has(part.name));
  }

  /** Returns the names and those of all variables in the steps whose value is computed from them. */
  derivedNames(steps: readonly Step[], names: readonly string[]): ReadonlySet<string> {
    const found = new Set(names);
    for (const node of this.descendants(steps)) {
      if (node.kind === 'declare' && node.value !== null && this.mentions(node.value, found))
        for (const name of boundNames(node.binding)) found.add(name);
      if (node.kind === 'loop' && node.binding !== null && node.over !== null && this.mentions(node.over, found))
        for (const name of boundNames(node.binding)) found.add(name);
      if (node.kind === 'assign' && node.target.kind === 'name' && this.mentions(node.value, found))
        found.add(node.target.name);
    }
    return found;
  }

  private childrenOf(node: SyntaxNode): readonly SyntaxNode[] {
    if (!isExpression(node)) return [...ownExpressions(node), ...stepsBelow(node)];
    return node.kind === 'function' ? (this.facts.functions[node.id]?.body ?? []) : partsOf(node);
  }
}

export const getSyntaxTree = oncePerObject((facts: FileFacts): SyntaxTree => new SyntaxTree(facts));

export function isExpression(node: SyntaxNode): node is Expression {
  return 'start' in node;
}

export function contains(outer: Range, inner: Range): boolean {
  return outer.start <= inner.start && outer.end >= inner.end;
}

/** Returns the names along an expression: `this.db.transaction().execute` gives `db.transaction.execute`. */
export function dottedName(e: Expression): string {
  if (e.kind === 'name') return e.name;
  if (e.kind === 'member') return e.object.kind === 'this' ? e.name : `${dottedName(e.object)}.${e.name}`;
  if (e.kind === 'call') return dottedName(e.callee);
  return e.kind === 'await' || e.kind === 'cast' ? dottedName(e.of) : '';
}

export function lastName(e: Expression): string {
  return dottedName(e).split('.').at(-1) ?? '';
}
