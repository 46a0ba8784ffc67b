import type { Catalog } from '../../adapters/catalog.js';
import type { FileFacts } from '../../ir/facts.js';
import { findManifests } from '../../workspace/manifests.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

/** What declares types for every file, `declare global { … }`, and `declare namespace Shop { … }` in a file that is no module. */
const DECLARES_GLOBALS = /^\s*declare\s+(?:global|namespace)\b/m;

/**
 * Types that are declared for every file of a package, by its people or by a tool, as `wrangler types` does for the bindings of a Worker. Those that an adapter
 * describes are left out, and so is all that runs.
 */
export function declaredTypes(
  workspace: Workspace,
  catalog: Catalog,
  read: (file: string) => FileFacts | null,
): readonly FileFacts[] {
  const made = findManifests(workspace).flatMap(({ root }) => catalog.declarations.map((name) => joinPath(root, name)));
  const files = [
    ...made,
    ...workspace.declarations().filter((file) => DECLARES_GLOBALS.test(workspace.read(file) ?? '')),
  ];
  const isOwn = ({ name }: { readonly name: string }): boolean => catalog.globalType(name) === undefined;
  return [...new Set(files)].flatMap((file) => {
    const facts = read(file);
    if (facts === null) return [];
    return [
      {
        ...facts,
        exports: [],
        functions: [],
        classes: [],
        declarations: {},
        top: [],
        enums: [],
        interfaces: facts.interfaces.filter(isOwn),
        aliases: facts.aliases.filter(isOwn),
      },
    ];
  });
}
