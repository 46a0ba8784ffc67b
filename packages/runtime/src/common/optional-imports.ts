// Imports modules that may not be installed. The self-test uses it.

/** Imports a module that the compiler must not look for. Returns null if it is not there. A relative name needs the caller's own `importer`. */
export async function find<Module>(
  name: string,
  importer = (each: string): Promise<unknown> => import(each),
): Promise<Module | null> {
  try {
    const loaded = (await importer(name)) as { readonly default?: object };
    const merged: unknown = typeof loaded === 'function' ? { default: loaded } : { ...loaded.default, ...loaded };
    return merged as Module;
  } catch (error) {
    if (
      /^Cannot find (?:module|package) '(.*?)'/
        .exec((error as Error).message)?.[1]
        ?.replace(/\\/g, '/')
        .endsWith(name.replace(/^\.+/, ''))
    )
      return null;
    throw error;
  }
}

/** Imports the first of these packages that is installed. */
export async function load<Module>(...names: string[]): Promise<Module> {
  for (const name of names) {
    const found = await find<Module>(name);
    if (found !== null) return found;
  }
  throw new Error(`The check needs '${names.join("' or '")}'.`);
}
