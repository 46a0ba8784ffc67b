// The Node code that projects get. A name such as `relay/parts.ts` is looked up in the runtime, and then among the templates.
import { oncePerText } from '../core/memo.js';
import { hasPackageFile, readPackageFile } from './package.js';
import { importByName, readRuntimeModule } from './runtime-modules.js';

/** Returns the text of a shipped file, or null if there is none of that name. It imports the runtime's modules by name. */
export const readShipped = oncePerText(
  (name: string): string | null => readRuntimeModule(name) ?? readNodeTemplate(name),
);

/** A template imports the runtime's sources, so that it can be type-checked. */
function readNodeTemplate(name: string): string | null {
  if (!hasPackageFile(`templates/outbox/${name}`)) return null;
  const text = readPackageFile(`templates/outbox/${name}`).replaceAll('\r\n', '\n');
  // A library's files import only each other.
  return name.startsWith('library/') ? text : importByName(text, name);
}
