import { findSpecifiers } from '../core/import-specifiers.js';
import { packageName } from '../ir/modules.js';
import { editJson, parseLooseJson, toObject } from '../workspace/json.js';
import { packageOf } from '../workspace/libraries.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import { findRange } from '../workspace/ranges.js';
import type { Change } from '../workspace/sink.js';
import type { CommandContext } from './context.js';
import { usesPackage } from '../workspace/runtime-package.js';

/** The package of a shared run time has to declare what its new files import. It gets the ranges that the services have. */
export function declareRuntimeImports(
  {
    workspace,
    config: { services },
    out,
  }: Pick<CommandContext, 'workspace' | 'config'> & Partial<Pick<CommandContext, 'out'>>,
  changes: readonly Change[],
): readonly Change[] {
  const texts = new Map<string, string>();
  for (const { root, runtime, runtimeImport } of services) {
    if (runtime === undefined || runtimeImport === undefined || usesPackage({ runtime })) continue;
    const manifest = joinPath(packageOf(workspace, runtime)?.root ?? '.', 'package.json');
    if (changes.some(({ file }) => file === manifest)) continue;
    const imported = changes
      .filter(({ file }) => isInFolder(file, runtime))
      .flatMap(({ after }) => findSpecifiers(after ?? ''))
      .filter((specifier) => /^[@\w][\w./-]+$/.test(specifier))
      .map(packageName);
    for (const name of new Set(imported.flatMap((each) => [each, `@types/${each}`]))) {
      const text = texts.get(manifest) ?? workspace.read(manifest) ?? '{}';
      const { dependencies, devDependencies, peerDependencies } = toObject(parseLooseJson(text));
      const range = findRange(workspace, root, name)?.range;
      if (
        range !== undefined &&
        ![dependencies, devDependencies, peerDependencies].some((each) => name in toObject(each))
      )
        texts.set(
          manifest,
          editJson(text, [name.startsWith('@types/') ? 'devDependencies' : 'dependencies', name], range),
        );
    }
  }
  for (const file of texts.keys())
    out?.note(`'${file}' gets new dependencies. Install again, and commit the lock file.`);
  return [...texts].map(([file, after]) => ({ file, before: workspace.read(file), after }));
}
