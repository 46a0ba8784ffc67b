import { childrenOfType, fieldOf, sourceOf, visitNodes, type PhpNode } from '../../php/syntax.js';
import { isUnknown, valueAt, type ConfigDocument, type ConfigSource, type ConfigValue } from '../config-value.js';
import { containerConfigurator, type AddSection } from './container-configurator.js';
import { evaluateData, placeOf, type Evaluation } from './expressions.js';
import { collect } from './read-php.js';
import { runStatements } from './statements.js';
import { isConfigurator, type Configurator } from './values.js';

const SETS_SECTION = /^(?:prependExtensionConfig|loadFromExtension|extension)$/;
const LOADS_FILE = /^(?:import|load)$/;
/** The methods in which Symfony lets a bundle configure other bundles. */
const HOOK = /^(?:prepend|prependExtension|build)$/;
/** These are read with the kernel. */
const KERNEL_METHOD = /^(?:configureContainer|registerContainerConfiguration)$/;

/**
 * Reads the Messenger settings and the imports that a class adds to the application's configuration, and reports those that only running
 * it would tell. `hasOtherRouting`: whether the project has routing in a file that is not loaded, which an unknown value may come from.
 */
export function readPrependedConfig(source: ConfigSource, hasOtherRouting: () => boolean): readonly ConfigDocument[] {
  const mayBeMessenger = (name: ConfigValue, config: ConfigValue): boolean => {
    if (name !== 'framework' && !isUnknown(name)) return false;
    const section = valueAt(config, 'messenger');
    if (section === undefined) return false;
    return !isUnknown(section) || /[mM]essenger/.test(source.text) || hasOtherRouting();
  };
  return collect(source, false, (file, add) => {
    const addMessenger: AddSection = (key, value) => {
      if (key === 'imports') add(key, value);
      else if (mayBeMessenger(key, value)) add(key, new Map([['messenger', valueAt(value, 'messenger') ?? null]]));
    };
    visitNodes(file.tree.root, (method) => {
      if (method.type !== 'method_declaration') return;
      const methodName = sourceOf(file.tree, fieldOf(method, 'name'));
      if (KERNEL_METHOD.test(methodName)) return;
      const isHook = HOOK.test(methodName);
      const calls = findCalls(file, method, (name) => SETS_SECTION.test(name) || (isHook && LOADS_FILE.test(name)));
      if (calls.length === 0) return;
      const { state, isRead } = runMethod(file, method, addMessenger);
      const unread = calls.filter((call) => !isRead(call));
      for (const call of unread) {
        const [name = null, config = null] = childrenOfType(fieldOf(call, 'arguments'), 'argument').map((argument) =>
          evaluateData(state, argument.children.at(-1)),
        );
        const isLoad = LOADS_FILE.test(sourceOf(file.tree, fieldOf(call, 'name')));
        if (isLoad ? hasOtherRouting() : mayBeMessenger(name, config))
          source.report(placeOf(state, call), 'what this code configures is only known at run time');
      }
    });
  });
}

function findCalls({ tree }: Evaluation, method: PhpNode, isWanted: (name: string) => boolean): readonly PhpNode[] {
  const calls: PhpNode[] = [];
  visitNodes(method, (node) => {
    if (node.type === 'member_call_expression' && isWanted(sourceOf(tree, fieldOf(node, 'name')))) calls.push(node);
  });
  return calls;
}

/** Evaluates a method. `isRead`: a call was evaluated, or is known not to run in production. */
function runMethod(
  file: Evaluation,
  method: PhpNode,
  add: AddSection,
): { readonly state: Evaluation; readonly isRead: (call: PhpNode) => boolean } {
  const skipped: PhpNode[] = [];
  const state: Evaluation = { ...file, variables: new Map(), giveUp: (node) => skipped.push(node) };
  for (const parameter of fieldOf(method, 'parameters')?.children ?? []) {
    const type = sourceOf(file.tree, fieldOf(parameter, 'type'));
    const isOfHook = type === '' && HOOK.test(sourceOf(file.tree, fieldOf(method, 'name')));
    const isContainer = isOfHook || /Container(?:Builder|Configurator)$/.test(type);
    if (isContainer) state.variables.set(sourceOf(file.tree, fieldOf(parameter, 'name')), bundleConfigurator(add));
  }
  runStatements(state, fieldOf(method, 'body')?.children ?? []);
  return {
    state: { ...state, giveUp: () => undefined },
    isRead: (call) =>
      isConfigurator(state.variables.get(sourceOf(file.tree, fieldOf(call, 'object')))) &&
      !skipped.some(({ start, end }) => start <= call.start && call.end <= end),
  };
}

function bundleConfigurator(add: AddSection): Configurator {
  const container = containerConfigurator(add);
  return {
    call(method, args) {
      if (method === 'hasExtension' && args.at(0) === 'framework') return true;
      return container.call(method === 'prependExtensionConfig' ? 'extension' : method, args);
    },
  };
}
