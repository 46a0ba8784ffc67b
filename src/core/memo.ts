/** A `Map` or a `WeakMap`. */
interface Table<K, V> {
  get(key: K): V | undefined;
  set(key: K, value: V): unknown;
}

/** What a table holds under a key; the first to ask makes it. `make` may give null, but not undefined. */
export function getOrMake<K, V>(table: Table<K, V>, key: K, make: (key: K) => V): V {
  let value = table.get(key);
  if (value === undefined) table.set(key, (value = make(key)));
  return value;
}

/** A function of an object that never changes, worked out once and kept as long as the object is. */
export function oncePerObject<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => {
    // Not through `getOrMake`: V8 calls `get` directly where it only ever sees one kind of table.
    let value = known.get(key);
    if (value === undefined) known.set(key, (value = make(key)));
    return value;
  };
}

/** A function of a text, worked out once and kept as long as the function is: for names and paths, of which there are few. */
export function oncePerText<V>(make: (text: string) => V): (text: string) => V {
  const known = new Map<string, V>();
  return (text) => {
    let value = known.get(text);
    if (value === undefined) known.set(text, (value = make(text)));
    return value;
  };
}

/** A function of a file's text. It keeps one result for each path, and works it out again when the text differs. */
export function oncePerFileText<V>(make: (text: string, file: string) => V): (file: string, text: string) => V {
  const known = new Map<string, { readonly text: string; readonly value: V }>();
  return (file, text) => {
    let entry = known.get(file);
    if (entry?.text !== text) known.set(file, (entry = { text, value: make(text, file) }));
    return entry.value;
  };
}

/** Like `oncePerObject`, for a function with a second argument. Its values are kept as long as the first one is. */
export function oncePerPair<O extends object, K, V>(make: (owner: O, key: K) => V): (owner: O, key: K) => V {
  const tables = new WeakMap<O, Map<K, V>>();
  return (owner, key) => {
    let known = tables.get(owner);
    if (known === undefined) tables.set(owner, (known = new Map<K, V>()));
    let value = known.get(key);
    if (value === undefined) known.set(key, (value = make(owner, key)));
    return value;
  };
}
