import { namespaceFolder } from '../../../workspace/composer.js';
import type { Workspace } from '../../../workspace/workspace.js';
import { parseClassFile } from '../read-once.js';
import { withoutLeadingBackslash, type ConfigValue } from '../config-value.js';
import { constantInFile } from './expressions.js';

/** Whether a constant belongs to no class of the project. */
export function isLibraryConstant(workspace: Workspace, root: string, name: string): boolean {
  const [className = ''] = withoutLeadingBackslash(name).split('::');
  const path = namespaceFolder(workspace, root, className);
  return path === null || workspace.read(`${path}.php`) === null;
}

/** Returns a function that finds the value of `App\Queues::MAIL` in the class's own file, by PSR-4. */
export function constantReader(workspace: Workspace, root: string): (name: string) => ConfigValue | undefined {
  const values = new Map<string, ConfigValue | undefined>();

  function constant(name: string): ConfigValue | undefined {
    const [className = '', member = ''] = withoutLeadingBackslash(name).split('::');
    if (member === 'class') return className;
    if (!values.has(name)) {
      // Ends a constant that refers to itself.
      values.set(name, undefined);
      values.set(name, read(className, member));
    }
    return values.get(name);
  }

  function read(className: string, member: string): ConfigValue | undefined {
    const path = namespaceFolder(workspace, root, className);
    const text = path === null ? null : workspace.read(`${path}.php`);
    if (text === null) return undefined;
    const state = {
      file: `${path}.php`,
      tree: parseClassFile(`${path}.php`, text),
      variables: new Map(),
      constant,
      giveUp: () => undefined,
    };
    return constantInFile(state, member);
  }

  return constant;
}
