/** Characters that steer a terminal or reorder text. Tab, LF and the CR of a CRLF are plain text. */
const controlCharacter = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u2028\u2029\u202a-\u202e\u2066-\u2069]|\r(?!\n)/g;

/** Replaces control characters by `\uXXXX`. JSON stays valid and keeps its values, since that is its own escape. */
export function escapeControlCharacters(text: string): string {
  return text.replace(controlCharacter, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
