import { oncePerText } from '../core/memo.js';

const splitPath = oncePerText((path): readonly string[] => path.split('/'));

/** Returns the number of leading segments that two paths share. */
export function commonFolders(a: string, b: string): number {
  const left = splitPath(a);
  const right = splitPath(b);
  let count = 0;
  while (count < left.length && left[count] === right[count]) count += 1;
  return count;
}

/** Prefix of a specifier that is computed at run time: `require(ROOT + '/bus')` becomes `${ROOT}/bus`. */
export const AT_RUN_TIME = '${';

/** Where AWS Lambda puts the files of layers, https://docs.aws.amazon.com/lambda/latest/dg/packaging-layers.html. */
export const LAYER = /^\/opt\/(?:nodejs\/(?!node_modules))?/;

/** Finds the file of the project behind a module specifier. Null: external, or not there. */
export type ModuleResolver = (specifier: string, from: string) => string | null;

/** Where module specifiers lead. */
export interface ModuleLinks {
  readonly resolve: ModuleResolver;
  /** Whether an unresolved specifier names the user's own code outside the project, and not a package. */
  readonly leadsOut: (specifier: string, from: string) => boolean;
}

/** Whether a specifier is a path, and not a package name. */
export function isPath(specifier: string): boolean {
  return specifier.startsWith('.') || specifier.startsWith(AT_RUN_TIME) || LAYER.test(specifier);
}

/** Returns the module name for a project file that is missing or unreadable. Null for data and styles. */
export function unreadModule(specifier: string): string | null {
  return isCode(specifier) ? `${UNREAD}${specifier}` : null;
}

/** Whether a module is one of the project that is missing or can't be read. */
export function isUnread(module: string): boolean {
  return module.startsWith(UNREAD);
}

/** Returns the specifier of a module as the code wrote it. */
export function specifierOf(module: string): string {
  return isUnread(module) ? module.slice(UNREAD.length) : module;
}

const UNREAD = 'unread:';

/** Data and styles have no effects. */
export function isCode(specifier: string): boolean {
  return !/\.(?:json|css|s[ac]ss|less|svg|png|jpe?g|txt|md|graphql|gql|html|ya?ml|proto|sql|node|wasm)$/.test(
    specifier,
  );
}

/** `@scope/name/sub` → `@scope/name`; `node:events` → `events`. */
export const packageName = oncePerText((specifier): string => {
  const parts = specifier.replace(/^node:/, '').split('/');
  return specifier.startsWith('@') ? parts.slice(0, 2).join('/') : (parts[0] ?? specifier);
});
