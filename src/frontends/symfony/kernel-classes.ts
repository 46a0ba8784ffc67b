import { posix } from 'node:path';
import { namespaceFolder } from '../../workspace/composer.js';
import type { Workspace } from '../../workspace/workspace.js';
import { classNameOf } from '../php/names.js';
import { parsePhp } from '../php/parse.js';
import { visitNodes } from '../php/syntax.js';

const KERNEL_CLASS = /\bextends\s+[\w\\]*Kernel\b/;

/** A kernel class that can be booted. */
export interface KernelClass {
  readonly file: string;
  /** Its file, then those of its traits and parents in the project: the order in which PHP looks for a method. */
  readonly lineage: readonly string[];
}

/** Returns the kernel classes among an application's files, the one nearest to the top first. */
export function findKernelClasses(
  workspace: Workspace,
  root: string,
  files: readonly string[],
): readonly KernelClass[] {
  const kernels = files.filter((file) => file.endsWith('Kernel.php') && KERNEL_CLASS.test(workspace.read(file) ?? ''));
  const fileOf = (name: string): readonly string[] => {
    const file = `${namespaceFolder(workspace, root, name) ?? ''}.php`;
    return files.includes(file) ? [file] : kernels.filter((each) => posix.basename(each, '.php') === name);
  };
  return kernels
    .filter(
      (file) => !/Test(?:ing)?Kernel\.php$/.test(file) && !/\babstract\s+class\b/.test(workspace.read(file) ?? ''),
    )
    .sort((a, b) => a.split('/').length - b.split('/').length || a.length - b.length)
    .map((file) => {
      const lineage = new Set([file]);
      for (const each of lineage)
        for (const parent of inheritedNames(workspace.read(each) ?? '').flatMap(fileOf)) lineage.add(parent);
      return { file, lineage: [...lineage] };
    });
}

function inheritedNames(text: string): readonly string[] {
  const tree = parsePhp(text);
  const names: string[] = [];
  visitNodes(tree.root, (node) => {
    if (/^(?:base_clause|use_declaration)$/.test(node.parent?.type ?? '') && node.type.endsWith('name'))
      names.unshift(classNameOf(tree, node));
  });
  return names;
}
