/** The JSON types found at each path, such as `findings[].id`. */
export type JsonFields = Record<string, string[]>;

/** Returns the path and type of every value in a JSON document. The document itself is `$`. */
export function jsonFields(value: unknown, path = '$', fields: JsonFields = {}): JsonFields {
  const type = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
  fields[path] = [...new Set([...(fields[path] ?? []), type])].sort();
  if (Array.isArray(value)) {
    for (const item of value) jsonFields(item, `${path}[]`, fields);
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, item] of Object.entries(value)) jsonFields(item, `${path}.${key}`, fields);
  }
  return fields;
}

/** Describes each recorded field that is gone or has lost a type. A field that was null may have a value now. */
export function brokenFields(recorded: JsonFields, current: JsonFields): string[] {
  return Object.entries(recorded).flatMap(([path, types]) => {
    const found = current[path];
    if (found === undefined) return [`${path} is missing`];
    const isKept = types.every((type) => type === 'null' || found.includes(type));
    return isKept ? [] : [`${path} was ${types.join(' or ')} and is ${found.join(' or ')}`];
  });
}
