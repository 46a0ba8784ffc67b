import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { installRuntime } from '../../scripts/installed-runtime.mjs';

const folder = path.dirname(fileURLToPath(import.meta.url));

/** Versions of a tool that can't be installed beside each other under aliases: each has a folder here, with its manifest. */
export type InstalledTool = 'drizzle-0' | 'mikro-orm-5' | 'mikro-orm-6' | 'mikro-orm-7' | 'mongodb-6' | 'mongodb-7';

/** Gives a project on disk the packages of a tool, as an install there would. Answers where each of them is. */
export function linkPackages(
  root: string,
  tool: InstalledTool,
  more: readonly string[] = [],
): (name: string) => string {
  const { dependencies } = JSON.parse(readFileSync(path.join(folder, tool, 'package.json'), 'utf8')) as {
    dependencies: Record<string, string>;
  };
  const find = (name: string): string => {
    const found = [path.join(folder, tool), path.join(folder, '../..')]
      .map((each) => path.join(each, 'node_modules', name))
      .find(existsSync);
    if (found === undefined) throw new Error(`'${name}' of ${tool} is not installed`);
    return found;
  };
  for (const name of [...Object.keys(dependencies), ...more]) {
    const link = path.join(root, 'node_modules', name);
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(find(name), link, 'junction');
  }
  installRuntime(root);
  return find;
}
