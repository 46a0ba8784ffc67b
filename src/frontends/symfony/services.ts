import { isCoveredBy } from '../../core/glob.js';
import { joinPath } from '../../workspace/paths.js';
import {
  entriesOf,
  isTagged,
  reportIfUnknown,
  toList,
  valueAt,
  withoutLeadingBackslash,
  type ConfigDocument,
  type ConfigMap,
  type ConfigValue,
} from './config-value.js';
import { resolvePath, type Loader } from './documents.js';
import { globBase } from './glob.js';
import { nameLibraryConstants } from './library-constants.js';
import type { Parameters } from './parameters.js';
import type { ServiceArgument, ServiceDefinition, ServiceTag, SymfonySettings } from '../../ir/symfony-settings.js';

export type ServiceSettings = Pick<
  SymfonySettings,
  'services' | 'aliases' | 'bindings' | 'instanceTags' | 'resourceTags'
>;

interface Context extends Loader {
  readonly parameters: Parameters;
  readonly isOfLibrary: (constant: string) => boolean;
}

/** A service as one file defines it, before its `parent` is applied. */
interface Entry {
  readonly id: string;
  readonly file: string;
  readonly keys: ConfigMap;
  readonly defaults: ConfigValue | undefined;
}

interface Container {
  readonly entries: Map<string, Entry>;
  readonly aliases: Map<string, string>;
  readonly bindings: Map<string, ServiceArgument>;
  readonly instanceTags: Map<string, readonly ServiceTag[]>;
  readonly resourceTags: SymfonySettings['resourceTags'][number][];
}

/** Reads the `services` of all documents. A later definition or alias replaces an earlier one. */
export function readServices(documents: readonly ConfigDocument[], context: Context): ServiceSettings {
  const container: Container = {
    entries: new Map(),
    aliases: new Map(),
    bindings: new Map(),
    instanceTags: new Map(),
    resourceTags: [],
  };
  for (const document of documents) addSection(container, document, context);
  const { entries, ...rest } = container;
  const concrete = [...entries].filter(([, { keys }]) => keys.get('abstract') !== true);
  return { ...rest, services: new Map(concrete.map(([id, entry]) => [id, toDefinition(entry, entries, context)])) };
}

function addSection(container: Container, { file, content }: ConfigDocument, context: Context): void {
  const section = nameLibraryConstants(content.get('services') ?? null, context.isOfLibrary);
  reportIfUnknown(section, 'services', context.report);
  const defaults = section instanceof Map ? section.get('_defaults') : undefined;
  addBindings(container, defaults, context);
  for (const [key, value] of entriesOf(section)) {
    const id = withoutLeadingBackslash(key);
    const entry = { id, file, keys: toKeys(value), defaults };
    reportIfUnknown(value, `services.${id}`, context.report);
    for (const name of ['alias', 'class', 'decorates', 'resource', 'tags'])
      reportIfUnknown(entry.keys.get(name), `services.${id}.${name}`, context.report);
    if (id === '_instanceof') addInstanceTags(container, value, context);
    else if (entry.keys.has('resource')) addResource(container, entry, context);
    else if (id !== '_defaults') addService(container, entry);
  }
}

/** Expands the short forms: `'@id'` is an alias, and a list or a map of `$names` is the arguments. */
function toKeys(value: ConfigValue): ConfigMap {
  if (typeof value === 'string') return new Map([['alias', value]]);
  const isArguments = Array.isArray(value) || entriesOf(value).some(([key]) => key.includes('$'));
  return new Map(isArguments ? [['arguments', value]] : entriesOf(value));
}

function addService({ entries, aliases }: Container, entry: Entry): void {
  const { id } = entry;
  const alias = entry.keys.get('alias');
  entries.delete(id);
  aliases.delete(id);
  if (typeof alias === 'string') aliases.set(id, withoutLeadingBackslash(alias.replace(/^@/, '')));
  else if (alias === undefined) entries.set(id, entry);
}

function addBindings({ bindings }: Container, owner: ConfigValue | undefined, { parameters }: Context): void {
  for (const [name, value] of entriesOf(valueAt(owner, 'bind')))
    bindings.set(toBindingKey(name), toArgument(value, parameters));
}

function toBindingKey(name: string): string {
  return withoutLeadingBackslash(name).replace(/\s+/, ' ');
}

function addInstanceTags({ instanceTags }: Container, rules: ConfigValue, context: Context): void {
  for (const [key, rule] of entriesOf(rules)) {
    const type = withoutLeadingBackslash(key);
    const tags = [...(instanceTags.get(type) ?? []), ...tagsOf(rule, context)];
    instanceTags.set(type, [...new Map(tags.map((tag) => [JSON.stringify(tag), tag])).values()]);
  }
}

function addResource(container: Container, { id, file, keys, defaults }: Entry, context: Context): void {
  const toGlobs = (value: ConfigValue | undefined): readonly string[] =>
    toList(value).flatMap((path) => (typeof path === 'string' ? (resolvePath(context.kernel, file, path) ?? []) : []));
  const [resource] = toGlobs(keys.get('resource'));
  if (resource === undefined) return;
  const prefix = context.parameters.text(keys.get('namespace')) ?? id;
  const tags = [...tagsOf(keys, context), ...tagsOf(defaults, context)];
  if (tags.length > 0) container.resourceTags.push({ prefix, resource, tags });
  addBindings(container, keys, context);
  // A resource defines its classes anew, and so discards what an earlier file said of them.
  const excluded = toGlobs(keys.get('exclude'));
  for (const className of [...container.entries.keys()].filter((name) => name.startsWith(prefix))) {
    const path = joinPath(globBase(resource), `${className.slice(prefix.length).replaceAll('\\', '/')}.php`);
    if (!isCoveredBy(path, resource) || excluded.some((glob) => isCoveredBy(path, glob))) continue;
    if (/^\s*(?:(?:final|readonly)\s+)*class\s/m.test(context.workspace.read(path) ?? ''))
      container.entries.delete(className);
  }
}

function toDefinition(entry: Entry, entries: ReadonlyMap<string, Entry>, context: Context): ServiceDefinition {
  const { parameters } = context;
  const { id } = entry;
  const lineage = lineageOf(entry, entries);
  const inherited = (key: string): ConfigValue | undefined =>
    lineage.map(({ keys }) => keys.get(key)).findLast((value) => value !== undefined && value !== null);
  const ownClass = parameters.text(entry.keys.get('class')) ?? (id.includes('\\') ? id : null);
  return {
    file: entry.file,
    className: withoutLeadingBackslash(ownClass ?? parameters.text(inherited('class')) ?? id),
    arguments: argumentsOf(lineage, parameters),
    tags: [...tagsOf(entry.keys, context), ...tagsOf(entry.defaults, context)],
    decorates: parameters.text(entry.keys.get('decorates')),
    isAutowired: (inherited('autowire') ?? valueAt(entry.defaults, 'autowire')) === true,
  };
}

/** Returns a definition after its parents. */
function lineageOf(entry: Entry, entries: ReadonlyMap<string, Entry>): readonly Entry[] {
  const lineage: Entry[] = [];
  for (let next: Entry | undefined = entry; next !== undefined && !lineage.includes(next);) {
    lineage.unshift(next);
    const parent: ConfigValue | undefined = next.keys.get('parent');
    next = typeof parent === 'string' ? entries.get(parent) : undefined;
  }
  return lineage;
}

function argumentsOf(lineage: readonly Entry[], parameters: Parameters): ServiceDefinition['arguments'] {
  const result = new Map<string | number, ServiceArgument>();
  // A child's positional arguments follow those of its parent.
  let position = 0;
  for (const { keys } of lineage) {
    const written = keys.get('arguments');
    if (Array.isArray(written)) for (const value of written) result.set(position++, toArgument(value, parameters));
    for (const [key, value] of [...entriesOf(keys.get('bind')), ...entriesOf(written)]) {
      const index = /^(?:index_)?(\d+)$/.exec(key)?.[1];
      result.set(index === undefined ? toBindingKey(key) : Number(index), toArgument(value, parameters));
    }
  }
  return result;
}

/** A string with an environment variable in it is `other`: it may be a secret. */
function toArgument(value: ConfigValue, parameters: Parameters): ServiceArgument {
  if (isTagged(value)) {
    const tag = parameters.text(value.value instanceof Map ? value.value.get('tag') : value.value);
    return value.tag.startsWith('tagged') && tag !== null ? { kind: 'tagged', tag } : { kind: 'other' };
  }
  if (typeof value !== 'string' || value.startsWith('@=')) return { kind: 'other' };
  if (/^@(?!@)/.test(value)) return { kind: 'service', id: withoutLeadingBackslash(value.replace(/^@[?!]?/, '')) };
  const text = parameters.text(value.replace(/^@@/, '@'));
  return text === null ? { kind: 'other' } : { kind: 'string', value: text };
}

/** A tag is `name`, `{ name: …, event: … }` or `{ name: { event: … } }`. */
function tagsOf(owner: ConfigValue | undefined, { parameters, report }: Context): readonly ServiceTag[] {
  return toList(valueAt(owner, 'tags')).flatMap((tag) => {
    const [first] = entriesOf(tag);
    const [written, values] = first?.[1] instanceof Map ? first : [tag instanceof Map ? tag.get('name') : tag, tag];
    reportIfUnknown(written, 'tags', report);
    const name = parameters.text(written);
    const attributes = entriesOf(values).flatMap(([key, value]) => {
      const text = key === 'name' && values === tag ? null : parameters.text(value);
      return text === null ? [] : [[key, withoutLeadingBackslash(text)] as const];
    });
    return name === null ? [] : [{ name, attributes: Object.fromEntries(attributes) }];
  });
}
