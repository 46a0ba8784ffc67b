import { isAlias, isMap, isScalar, isSeq, LineCounter, parseDocument, type Document, type Node } from 'yaml';
import {
  isUnknown,
  toList,
  UNKNOWN_KEY,
  withoutLeadingBackslash,
  type ConfigDocument,
  type ConfigMap,
  type ConfigSource,
  type ConfigValue,
  type UnknownValue,
} from './config-value.js';

/** Reads a YAML file of Symfony's configuration. A broken file is reported and says nothing. */
export function readYamlConfig(source: ConfigSource): readonly ConfigDocument[] {
  const { file, text, report } = source;
  const { document, lines } = parseNeeded(text);
  const [error] = document.errors;
  if (error !== undefined) {
    // The parser's message may quote the file, which may hold a password.
    const cause = error.code.toLowerCase().replaceAll('_', ' ');
    report({ file, line: lines.linePos(error.pos[0]).line }, `it is not valid YAML (${cause})`, 'unparsable');
    return [];
  }
  const content = converter(source, document, lines)(document.contents);
  if (content instanceof Map) return [{ file, content }];
  if (content !== null) report({ file, line: 1 }, 'it does not hold a map of settings', 'unparsable');
  return [];
}

function parse(text: string): { readonly document: Document; readonly lines: LineCounter } {
  const lines = new LineCounter();
  return { document: parseDocument(text, { lineCounter: lines, prettyErrors: false, uniqueKeys: false }), lines };
}

/** The top-level keys whose settings are read. */
const NEEDED = /^['"]?(?:imports|parameters|services|framework|doctrine|when@prod)['"]? *:/;

/** Symfony accepts more than standard YAML, such as a path pattern without quotes, so an error counts only in a section that is read. */
function parseNeeded(text: string): ReturnType<typeof parse> {
  const whole = parse(text);
  return whole.document.errors.length === 0 ? whole : parse(withoutOtherSections(text));
}

function withoutOtherSections(text: string): string {
  const key = /^['"]?[\w@.-]+['"]? *:/;
  const lendsAnchor = (section: string): boolean =>
    [...section.matchAll(/&([\w.-]+)/g)].some(([, name = '']) => text.replace(section, '').includes(`*${name}`));
  return text
    .split(new RegExp(`(?=${key.source})`, 'm'))
    .map((section) =>
      !key.test(section) || NEEDED.test(section) || lendsAnchor(section) ? section : section.replace(/.+/g, ''),
    )
    .join('');
}

function converter(source: ConfigSource, document: Document, lines: LineCounter): (node: unknown) => ConfigValue {
  // An anchor's node is converted once, however often it is referenced.
  const converted = new Map<unknown, ConfigValue>();
  const unknownAt = (node: Node): UnknownValue => ({
    unknownAt: { file: source.file, line: lines.linePos(node.range?.[0] ?? 0).line },
  });

  function convert(node: unknown): ConfigValue {
    if (isAlias(node)) {
      const value = converted.get(node.resolve(document));
      if (value !== undefined) return value;
      source.report(unknownAt(node).unknownAt, `the anchor '${node.source}' is not defined before it`, 'unparsable');
      return null;
    }
    if (!isScalar(node) && !isSeq(node) && !isMap(node)) return null;
    const value = applyTag(node, untagged(node));
    if (node.anchor !== undefined) converted.set(node, value);
    return value;
  }

  function untagged(node: Node): ConfigValue {
    if (isSeq(node)) return node.items.map(convert);
    if (isMap(node)) {
      const map: ConfigMap = new Map();
      for (const pair of node.items) addEntry(map, convert(pair.key), convert(pair.value));
      return map;
    }
    const value = isScalar(node) ? node.value : null;
    return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? value : null;
  }

  function applyTag(node: Node, value: ConfigValue): ConfigValue {
    const { tag } = node;
    if (tag === undefined || tag === '!' || !tag.startsWith('!')) return value;
    if (tag !== '!php/const' && tag !== '!php/enum') return { tag: tag.slice(1), value };
    if (typeof value !== 'string') return unknownAt(node);
    const constant = withoutLeadingBackslash(value.replace(/->value$/, ''));
    const known = source.constant(constant);
    return known === undefined ? { ...unknownAt(node), constant } : known;
  }

  return convert;
}

function addEntry(map: ConfigMap, key: ConfigValue, value: ConfigValue): void {
  if (isUnknown(key)) {
    const earlier = map.get(UNKNOWN_KEY);
    const entries = [
      ...((isUnknown(earlier) ? earlier.entries : undefined) ?? []),
      [key.constant ?? '', value] as const,
    ];
    map.set(UNKNOWN_KEY, { unknownAt: key.unknownAt, entries });
  } else if (key === '<<') {
    const merged = toList(value).flatMap((each) => (each instanceof Map ? [...each] : []));
    for (const [name, entry] of merged) if (!map.has(name)) map.set(name, entry);
  } else if (typeof key !== 'object') map.set(String(key), value);
}
