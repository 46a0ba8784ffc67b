import type { FileFacts, InterfaceFact } from '../../ir/facts.js';
import { functionName } from '../../ir/php.js';
import type { FileContext } from './context.js';
import { declaredName, readClass, readInterface } from './declarations.js';
import { outerContext, readFunction, withHoisted } from './functions.js';
import { readStatements } from './statements.js';
import { fieldOf, sourceOf, type PhpNode, type PhpTree } from './syntax.js';

/** Returns the facts of a PHP file. It exports what it declares, and imports each class and function that it names. */
export function readFacts(path: string, tree: PhpTree): FileFacts {
  const file: FileContext = {
    tree,
    lineStarts: lineStartsOf(tree.text),
    functions: [],
    classes: [],
    references: new Set(),
  };
  const context = outerContext(file, null);
  const declarations = Object.create(null) as Record<string, FileFacts['declarations'][string]>;
  const interfaces: InterfaceFact[] = [];
  const statements = topStatements(tree.root);
  for (const node of statements) {
    if (/^(?:class|trait|enum)_declaration$/.test(node.type))
      declarations[declaredName(file, node)] = { kind: 'class', id: readClass(file, node) };
    if (node.type === 'interface_declaration') interfaces.push(readInterface(file, node));
    if (node.type === 'function_definition')
      declarations[functionName(sourceOf(tree, fieldOf(node, 'name')))] = {
        kind: 'function',
        id: readFunction(context, node),
      };
  }
  const top = withHoisted(context, readStatements(context, statements));
  const declared = [...Object.keys(declarations), ...interfaces.map(({ name }) => name)];
  return {
    file: path,
    imports: [...file.references]
      .filter((name) => !declared.includes(name))
      .map((name) => ({ local: name, module: name, name })),
    exports: declared.map((name) => ({ name, local: name, module: null })),
    functions: file.functions,
    classes: file.classes,
    interfaces,
    aliases: [],
    enums: [],
    declarations,
    top,
    lineStarts: file.lineStarts,
  };
}

/** A syntax error can put whole declarations inside an ERROR node. */
function topStatements(node: PhpNode): readonly PhpNode[] {
  return node.children.flatMap((child) => {
    const body = child.type === 'namespace_definition' ? fieldOf(child, 'body') : undefined;
    if (body !== undefined) return topStatements(body);
    return child.type === 'ERROR'
      ? child.children.filter(({ type }) => type.endsWith('_declaration') && type !== 'method_declaration')
      : child;
  });
}

function lineStartsOf(text: string): readonly number[] {
  const starts = [0];
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) starts.push(at + 1);
  return starts;
}
