/** A function of an object that never changes, worked out once and kept as long as the object is. */
export function oncePerObject<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => known.getOrInsertComputed(key, make);
}

/** A function of a text, worked out once and kept as long as the function is: for names and paths, of which there are few. */
export function oncePerText<V>(make: (text: string) => V): (text: string) => V {
  const known = new Map<string, V>();
  return (text) => known.getOrInsertComputed(text, make);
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
  return (owner, key) =>
    tables.getOrInsertComputed(owner, () => new Map()).getOrInsertComputed(key, () => make(owner, key));
}
