/** Replaces each occurrence, and throws if there is none. */
export function mustReplace(text: string, search: string | RegExp, replacement: string): string {
  const parts = text.split(search);
  if (parts.length === 1) throw new Error(`A template lacks ${String(search)}.`);
  return parts.join(replacement);
}
