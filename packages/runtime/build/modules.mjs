// The tables that say under which paths the runtime's sources are imported. outboxify reads them too.
import { readFileSync } from 'node:fs';

const read = (name) => JSON.parse(readFileSync(new URL(`${name}.json`, import.meta.url), 'utf8'));

/**
 * The source of each module, by its name.
 * `database.knex` is the variant `knex` of the module `database`, whose own source is a selector.
 * @type {Record<string, string>}
 */
export const sources = read('module-names');

/** @type {Record<string, string[]>} The public API: the names of its modules, and what each exports. */
export const entryPoints = read('entry-points');

/** @type {Map<string, string[]>} The default variant comes first. */
export const variantsByModule = new Map();
for (const [module, variant = 'default'] of Object.keys(sources).map((name) => name.split('.')))
  if (variant !== 'default') variantsByModule.set(module, [...(variantsByModule.get(module) ?? ['default']), variant]);
