import path from 'node:path';

/** `a\b` as `a/b`. */
export function toPosix(file: string): string {
  return path.sep === '/' ? file : file.split(path.sep).join('/');
}

/** `a/b` in `a`: whether `file` is `folder` or lies within it; both relative to the root, `.` is the root. */
export function isInFolder(file: string, folder: string): boolean {
  return folder === '.' || file === folder || (file[folder.length] === '/' && file.startsWith(folder));
}

/** Whether a file only declares types: `global.d.ts`. */
export function isDeclaration(file: string): boolean {
  return /\.d\.[cm]?ts$/.test(file);
}

/** Whether a file belongs to tests, which set up something else than the project runs. */
export function isOfTests(file: string): boolean {
  return /(?:^|\/)(?:tests?|e2e|__tests__)\//.test(file) || hasTestName(file);
}

/** True for `order.spec.ts`, `order.int-spec.ts` and `order.test.unit.js`, but not for `ab-test.ts` or `api.latest.ts`. */
export function hasTestName(file: string): boolean {
  return /\.(?:[\w-]*spec|(?:[\w-]+-)?test|e2e)\./.test(file);
}

/** Matches a path with a segment that is empty, `.` or `..`. */
const NOT_NORMAL = /(?:^|\/)\.{0,2}(?:\/|$)/;

/** Joins relative paths with `/` and takes `.` and `..` out; the root itself is `.`. */
export function joinPath(...parts: readonly string[]): string {
  const plain = parts.join('/');
  if (!NOT_NORMAL.test(plain)) return plain;
  const joined = path.posix.join(...parts);
  return joined.length > 1 && joined.endsWith('/') ? joined.slice(0, -1) : joined;
}

/** Whether the absolute path `file` is `root` or lies within it. */
export function isInside(root: string, file: string): boolean {
  if (file[root.length] === path.sep && file.startsWith(root) && !file.includes('..')) return true;
  const relative = path.relative(root, file);
  return relative === '' || (relative !== '..' && !relative.startsWith(`..${path.sep}`) && !path.isAbsolute(relative));
}

/** Returns a folder and those above it, up to the project root `.`. */
export function foldersUp(folder: string): readonly string[] {
  const parent = path.posix.dirname(folder);
  return parent === folder ? [folder] : [folder, ...foldersUp(parent)];
}
