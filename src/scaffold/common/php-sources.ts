import { readPackageFile } from '../../workspace/package.js';
import { isRuntimeClass } from './php-layout.js';

/** Returns a file of the runtime, or the template of one of the team's classes, in the namespace `App\Outbox`. */
export function readSource(name: string): string {
  if (name === '.gitattributes') return '* linguist-generated\n';
  const folder = isRuntimeClass(name) ? 'packages/runtime-php/src' : 'templates/symfony';
  return readPackageFile(`${folder}/${name}`).replaceAll('\r\n', '\n');
}

/** Replaces each occurrence, and throws if there is none. */
export function mustReplace(text: string, search: string | RegExp, replacement: string): string {
  const parts = text.split(search);
  if (parts.length === 1) throw new Error(`A template lacks ${String(search)}.`);
  return parts.join(replacement);
}
