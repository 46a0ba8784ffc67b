/** Tells a file's language by its extension. */

export function isJavaScript(file: string): boolean {
  return /\.[cm]?jsx?$/.test(file);
}

export function isPhp(file: string): boolean {
  return file.endsWith('.php');
}
