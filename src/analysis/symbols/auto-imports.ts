import { posix } from 'node:path';
import type { FileFacts } from '../../ir/facts.js';

/** An export that a file may use without an import. */
interface AutoImport {
  readonly file: string;
  readonly name: string;
}

/** Nuxt and Nitro give all code of the server what is exported below these folders. https://nitro.build/guide/utils */
const CONFIG = /(?:^|\/)(nuxt|nitro)\.config\.[cm]?[jt]s$/;
const SERVER = { nuxt: ['server/', 'shared/'], nitro: ['server/', 'shared/', ''] } as const;

/** Finds what a name stands for that a file neither declares nor imports, where a framework imports it. */
export function autoImports(files: ReadonlyMap<string, FileFacts>): (file: string, name: string) => AutoImport | null {
  const applications = [...files.keys()].flatMap((config) => {
    const kind = CONFIG.exec(config)?.[1] as keyof typeof SERVER | undefined;
    if (kind === undefined) return [];
    const root = config.slice(0, config.length - posix.basename(config).length);
    const folders = SERVER[kind].map((folder) => root + folder);
    return [
      {
        root,
        folders,
        exported: exportsBelow(
          files,
          folders.map((folder) => `${folder}utils/`),
        ),
      },
    ];
  });
  // A layer or another application further in has its own.
  applications.sort((a, b) => b.root.length - a.root.length);
  return (file, name) => {
    for (const { folders, exported } of applications) {
      const found = folders.some((folder) => file.startsWith(folder)) ? exported.get(name) : undefined;
      if (found !== undefined && found.file !== file) return found;
    }
    return null;
  };
}

function exportsBelow(
  files: ReadonlyMap<string, FileFacts>,
  folders: readonly string[],
): ReadonlyMap<string, AutoImport> {
  const exported = new Map<string, AutoImport>();
  for (const { file, exports } of files.values()) {
    if (!folders.some((folder) => file.startsWith(folder))) continue;
    // What a file exports by default is called like the file.
    for (const { name } of exports)
      if (name !== '*') exported.set(name === 'default' ? nameOf(file) : name, { file, name });
  }
  return exported;
}

function nameOf(file: string): string {
  return posix.basename(file, posix.extname(file)).replace(/[^A-Za-z\d]+(.)/g, (_, next: string) => next.toUpperCase());
}
