import { isMap, isNode, isScalar, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { parsePhp } from '../../frontends/php/parse.js';
import { fieldOf, sourceOf, visitNodes, type PhpNode, type PhpTree } from '../../frontends/php/syntax.js';

/** Returns a configuration file or kernel class that also imports a relative path; null if its form is not understood. */
export function addImport(file: string, text: string, path: string): string | null {
  if (file.endsWith('.php')) return addPhpImport(text, path);
  const top = parseYamlMap(file, text);
  if (top === null || top.flow === true) return null;
  const [imports, entry] = [top.get('imports', true), `{ resource: ${yamlString(path)} }`];
  if (imports !== undefined) return isSeq(imports) ? prependItem(text, imports, entry) : null;
  const start = top.range?.[0] ?? 0;
  if (indentAt(text, start) !== '') return null;
  // A comment directly above the first key is about that key.
  const above = text.slice(0, start).replace(/(?<=^|\n)(?:#.*\r?\n)+$/, '').length;
  return insert(text, above, `imports:\n${/^ +(?=\w)/m.exec(text)?.[0] ?? '    '}- ${entry}\n\n`);
}

/** Returns a configuration file whose resource `id` leaves out a relative path; null if its form is not understood. */
export function addExclusion(file: string, text: string, id: string, path: string): string | null {
  if (file.endsWith('.php')) return addPhpExclusion(text, id, path);
  const entry = parseYamlMap(file, text)?.getIn(['services', id], true);
  if (!isMap(entry) || entry.has('<<')) return null;
  const [excluded, item]: [unknown, string] = [entry.get('exclude', true), yamlString(path)];
  if (isSeq(excluded)) return prependItem(text, excluded, item);
  if (isScalar(excluded) && typeof excluded.value === 'string' && excluded.type?.startsWith('BLOCK') !== true) {
    const [start = 0, end = 0] = excluded.range ?? [];
    return `${text.slice(0, start)}[${item}, ${yamlString(excluded.value)}]${text.slice(end)}`;
  }
  const resource = entry.get('resource', true);
  if (excluded !== undefined || !isNode(resource) || resource.type?.startsWith('BLOCK') === true) return null;
  const end = resource.range?.[1] ?? 0;
  if (entry.flow === true) return insert(text, end, `, exclude: ${item}`);
  const lineEnd = end + text.slice(end).search(/\r?\n|$/);
  return insert(text, lineEnd, `\n${indentAt(text, entry.range?.[0] ?? 0)}exclude: ${item}`);
}

function parseYamlMap(file: string, text: string): YAMLMap | null {
  if (!/\.ya?ml$/.test(file)) return null;
  const { contents, errors } = parseDocument(text, { logLevel: 'silent' });
  return errors.length === 0 && isMap(contents) ? contents : null;
}

function prependItem(text: string, list: YAMLSeq, item: string): string {
  const start = list.range?.[0] ?? 0;
  if (list.flow === true) return insert(text, start + 1, list.items.length === 0 ? item : `${item}, `);
  return insert(text, start, `- ${item}\n${indentAt(text, start)}`);
}

function addPhpImport(text: string, path: string): string | null {
  const tree = parsePhp(text);
  const configure = findNode(tree, (node) =>
    node.type === 'method_declaration'
      ? /^(?:configureContainer|registerContainerConfiguration)$/.test(sourceOf(tree, fieldOf(node, 'name')))
      : node.type === 'anonymous_function' &&
        node.parent?.type === 'return_statement' &&
        node.parent.parent === tree.root,
  );
  if (configure === undefined) return null;
  const parameters = sourceOf(tree, fieldOf(configure, 'parameters'));
  const [, type, variable] = /\b(ContainerConfigurator|LoaderInterface)\s+(\$\w+)/.exec(parameters) ?? [];
  const body = fieldOf(configure, 'body');
  const first = body?.children[0];
  if (variable === undefined || body === undefined || first === undefined) return null;
  const call = `${variable}->${type === 'LoaderInterface' ? 'load' : 'import'}(${phpPath(path)});`;
  return insert(text, body.start + 1, `\n${indentAt(text, first.start)}${call}`);
}

function addPhpExclusion(text: string, id: string, path: string): string | null {
  const tree = parsePhp(text);
  const methodOf = (node: PhpNode): string =>
    node.type === 'member_call_expression' ? sourceOf(tree, fieldOf(node, 'name')) : '';
  const firstArgument = (node: PhpNode): PhpNode | undefined =>
    fieldOf(node, 'arguments')?.children[0]?.children.at(-1);
  const load = findNode(
    tree,
    (node) =>
      methodOf(node) === 'load' && sourceOf(tree, firstArgument(node)).slice(1, -1).replaceAll('\\\\', '\\') === id,
  );
  if (load === undefined) return null;
  // A second call of exclude() would replace the first.
  for (let call = load.parent; call != null && !/^(?:|load|set|alias)$/.test(methodOf(call)); call = call.parent) {
    const given = methodOf(call) === 'exclude' ? firstArgument(call) : undefined;
    if (given === undefined) continue;
    if (text[given.start] === '[') return insert(text, given.start + 1, `${phpPath(path)}, `);
    return /['"]$/.test(sourceOf(tree, given))
      ? insert(insert(text, given.end, ']'), given.start, `[${phpPath(path)}, `)
      : null;
  }
  return insert(text, load.end, `->exclude(${phpPath(path)})`);
}

function findNode(tree: PhpTree, test: (node: PhpNode) => boolean): PhpNode | undefined {
  let found: PhpNode | undefined;
  visitNodes(tree.root, (node) => {
    if (found === undefined && test(node)) found = node;
  });
  return tree.errors.length === 0 ? found : undefined;
}

function insert(text: string, at: number, addition: string): string {
  return text.slice(0, at) + (text.includes('\r\n') ? addition.replaceAll('\n', '\r\n') : addition) + text.slice(at);
}

function indentAt(text: string, at: number): string {
  return /^[ \t]*/.exec(text.slice(text.lastIndexOf('\n', at) + 1))?.[0] ?? '';
}

function yamlString(value: string): string {
  return `'${value.replaceAll("'", "''")}'`;
}

function phpPath(path: string): string {
  return `__DIR__.'/${path.replace(/['\\]/g, '\\$&')}'`;
}
