import { oncePerObject } from '../../core/memo.js';
import { shortName } from '../../ir/php.js';
import { childOfType, childrenOfType, fieldOf, sourceOf, type PhpNode, type PhpTree } from './syntax.js';

/** A namespace of a file, with its class imports. */
export interface NameScope {
  readonly start: number;
  /** Empty for the global namespace. */
  readonly namespace: string;
  /** Fully qualified names by lower-case alias: PHP ignores the case of class names. */
  readonly imports: ReadonlyMap<string, string>;
}

const scopesOf = oncePerObject((tree: PhpTree): readonly NameScope[] => {
  const scopes = [{ start: 0, namespace: '', imports: new Map<string, string>() }];
  const read = (statement: PhpNode): void => {
    if (statement.type === 'namespace_definition') {
      scopes.push({
        start: statement.start,
        namespace: sourceOf(tree, fieldOf(statement, 'name')),
        imports: new Map(),
      });
      fieldOf(statement, 'body')?.children.forEach(read);
    }
    if (statement.type !== 'namespace_use_declaration') return;
    for (const [alias, name] of classImports(tree, statement)) scopes.at(-1)?.imports.set(alias.toLowerCase(), name);
  };
  tree.root.children.forEach(read);
  return scopes;
});

function classImports(tree: PhpTree, declaration: PhpNode): readonly (readonly [alias: string, name: string])[] {
  if (/^use\s+(?:function|const)\s/i.test(sourceOf(tree, declaration))) return [];
  const group = fieldOf(declaration, 'body');
  const prefix = group === undefined ? '' : `${sourceOf(tree, childOfType(declaration, 'namespace_name'))}\\`;
  return childrenOfType(group ?? declaration, 'namespace_use_clause')
    .filter((clause) => !/^(?:function|const)\s/i.test(sourceOf(tree, clause)))
    .map((clause) => {
      const name = `${prefix}${sourceOf(tree, clause.children[0])}`.replace(/^\\/, '');
      return [sourceOf(tree, fieldOf(clause, 'alias')) || shortName(name), name];
    });
}

export function nameScopeAt(tree: PhpTree, offset: number): NameScope {
  return scopesOf(tree).findLast(({ start }) => start <= offset) as NameScope;
}

/** Returns the fully qualified form of a class name, without a leading backslash. */
export function qualify({ namespace, imports }: NameScope, written: string): string {
  if (written.startsWith('\\')) return written.slice(1);
  const cut = written.includes('\\') ? written.indexOf('\\') : written.length;
  const first = written.slice(0, cut).toLowerCase();
  const imported = imports.get(first);
  if (imported !== undefined) return imported + written.slice(cut);
  const relative = first === 'namespace' ? written.slice(cut + 1) : written;
  return namespace === '' ? relative : `${namespace}\\${relative}`;
}

/** Returns the fully qualified class name that a name node stands for. */
export function classNameOf(tree: PhpTree, node: PhpNode): string {
  return qualify(nameScopeAt(tree, node.start), sourceOf(tree, node));
}
