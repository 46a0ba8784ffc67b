// Shrinks a large stored JSON body before the relay or recovery sends it.

/** No broker's usual limit is lower. A smaller body stays as the database returns it. */
const compactFrom = 32_000;

const [quote, backslash, space] = [34, 92, 32];

/** Removes the spaces that a JSON column has added to a large body, which could take it over the broker's limit. */
export function compactJson(json: string): string {
  if (json.length * 3 < compactFrom || Buffer.byteLength(json) < compactFrom) return json;
  const bytes = Buffer.from(json);
  let length = 0;
  let isInString = false;
  let isEscaped = false;
  bytes.forEach((byte) => {
    if (byte === quote && !isEscaped) isInString = !isInString;
    isEscaped = byte === backslash && !isEscaped;
    if (isInString || byte !== space) bytes[length++] = byte;
  });
  return bytes.toString('utf8', 0, length);
}
