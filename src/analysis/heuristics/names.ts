/** Caches, logs and lists of listeners are no store of a service's data. */
export const ASIDE = /cach|logger|metric|listeners?$/i;
/** Of the language, not of the project. */
export const GLOBALS: ReadonlySet<string> = new Set([
  'process',
  'console',
  'window',
  'document',
  'socket',
  'Promise',
  'Object',
  'Array',
  'JSON',
  'Math',
  'Reflect',
  'localStorage',
  'sessionStorage',
  'navigator',
]);
