import { joinPath } from '../../../workspace/paths.js';
import { LOADS_CONFIGURATION } from '../../php/heuristics.js';
import { classNameOf } from '../../php/names.js';
import { parsePhp } from '../../php/parse.js';
import { fieldOf, lineOf, sourceOf, visitNodes, type PhpNode, type PhpTree } from '../../php/syntax.js';
import type { ConfigDocument, ConfigMap, ConfigSource } from '../config-value.js';
import { autoconfiguredTags } from './autoconfiguration.js';
import { configBuilder, toSnakeCase } from './config-builder.js';
import { containerConfigurator, type AddSection } from './container-configurator.js';
import { evaluate, evaluateData, placeOf, type Evaluation } from './expressions.js';
import { runStatements } from './statements.js';
import type { Configurator, PhpValue } from './values.js';

/** Code that is not understood matters only in a file that may configure Messenger or services. */
const RELEVANT =
  /[mM]essenger|\bservices\b|->(?:import|load|register|autowire|setDefinition)\(|\b(?:require|include)\b/;

/** Reads a PHP configuration file without running it. */
export function readPhpConfig(source: ConfigSource): readonly ConfigDocument[] {
  const isRelevant = RELEVANT.test(source.text) || /(?:messenger|services)[^/]*$/.test(source.file);
  return collect(source, isRelevant, (state, add) => {
    state.variables.set('$container', containerConfigurator(add)).set('$env', 'prod');
    const returned = runStatements(state, state.tree.root.children)?.children[0];
    if (returned === undefined) return;
    if (/^(?:anonymous|arrow)_function$/.test(returned.type)) return runFunction(state, returned, add);
    const content = evaluateData(state, returned);
    if (content instanceof Map) content.forEach((value, key) => add(key, value));
    else if (!Array.isArray(content)) state.giveUp(returned);
  });
}

interface KernelFolders {
  readonly projectDir: string;
  readonly configDir: string;
}

/** Returns the folder that a kernel's method such as `getProjectDir` returns; null if only running it would tell. */
export function readKernelFolder(source: ConfigSource, method: string, projectDir: string): string | null {
  let folder: string | null = null;
  collect(source, false, (state) => {
    state.variables.set('$this', kernelConfigurator({ projectDir, configDir: joinPath(projectDir, 'config') }));
    visitNodes(state.tree.root, (node) => {
      if (node.type !== 'method_declaration' || sourceOf(state.tree, fieldOf(node, 'name')) !== method) return;
      const value = evaluate(state, runStatements(state, fieldOf(node, 'body')?.children ?? [])?.children[0]);
      if (typeof value === 'string' && value.startsWith('/')) folder = joinPath(`.${value}`);
    });
  });
  return folder;
}

/** Reads what a kernel class or a bundle's extension configures and imports by itself. `onGap` is told of code that may load more. */
export function readKernelConfig(
  source: ConfigSource,
  folders: KernelFolders,
  onGap: () => void,
): readonly ConfigDocument[] {
  return collect(source, false, (outer, add) => {
    const giveUp = (node: PhpNode): void => {
      if (
        LOADS_CONFIGURATION.test(sourceOf(outer.tree, node)) ||
        /^(?:\$this|parent|self|static)\b/.test(sourceOf(outer.tree, node))
      )
        onGap();
      outer.giveUp(node);
    };
    const state = { ...outer, giveUp };
    for (const services of autoconfiguredTags(state)) add('services', services);
    state.variables.set('$this', kernelConfigurator(folders)).set('$this->environment', 'prod');
    visitNodes(state.tree.root, (node) => {
      const name = node.type === 'method_declaration' ? sourceOf(state.tree, fieldOf(node, 'name')) : '';
      if (name === 'configureContainer' || name === 'registerContainerConfiguration') runFunction(state, node, add);
    });
  });
}

/** Parses a file, and returns the sections that `run` adds. */
export function collect(
  { file, text, constant, report }: ConfigSource,
  isRelevant: boolean,
  run: (state: Evaluation, add: AddSection) => void,
): readonly ConfigDocument[] {
  const tree = parsePhp(text);
  const [error] = tree.errors;
  if (error !== undefined) {
    report({ file, line: lineOf(tree, error.start) }, 'it is not valid PHP', 'unparsable');
    return [];
  }
  const documents: ConfigDocument[] = [];
  const giveUp = (node: PhpNode): void => {
    if (isRelevant || /[mM]essenger/.test(sourceOf(tree, node)))
      report(placeOf(state, node), 'what this code configures is only known at run time');
  };
  const state: Evaluation = { file, tree, variables: new Map(), constant, giveUp };
  run(state, (key, value) => documents.push({ file, content: new Map([[key, value]]) }));
  return documents;
}

function runFunction(state: Evaluation, node: PhpNode, add: AddSection): void {
  for (const parameter of fieldOf(node, 'parameters')?.children ?? []) {
    const value = argumentFor(state.tree, parameter, add);
    if (value !== undefined) state.variables.set(sourceOf(state.tree, fieldOf(parameter, 'name')), value);
  }
  const body = fieldOf(node, 'body');
  const returned = body?.type === 'compound_statement' ? runStatements(state, body.children)?.children[0] : body;
  const content = evaluate(state, returned);
  if (content instanceof Map) content.forEach((value, key) => add(key, value));
}

/** Symfony passes a configuration closure its arguments by their types. */
function argumentFor(tree: PhpTree, parameter: PhpNode, add: AddSection): PhpValue | undefined {
  if (sourceOf(tree, fieldOf(parameter, 'name')) === '$env') return 'prod';
  const type = fieldOf(parameter, 'type');
  const className = type === undefined ? '' : classNameOf(tree, type);
  const bundle = /^Symfony\\Config\\(\w+)Config$/.exec(className)?.[1];
  if (bundle === undefined) return containerConfigurator(add);
  const content: ConfigMap = new Map();
  add(toSnakeCase(bundle), content);
  return configBuilder(content);
}

function kernelConfigurator({ projectDir, configDir }: KernelFolders): Configurator {
  const results = new Map([
    ['getEnvironment', 'prod'],
    ['getProjectDir', joinPath('/', projectDir)],
    ['getRootDir', joinPath('/', projectDir, 'app')],
    ['getConfigDir', joinPath('/', configDir)],
  ]);
  return { call: (method) => results.get(method) };
}
