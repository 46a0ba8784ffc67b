/** Finds the Messenger settings that the project's own bundles, extensions and compiler passes add to those in `config`. */
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { load, type LoadedConfig, type Loader } from './documents.js';
import type { ConfigDocument } from './config-value.js';
import { findBundledFiles } from './kernels.js';
import { readPrependedConfig } from './php/read-prepended.js';

const MAY_PREPEND = /prependExtension|loadFromExtension|PrependExtensionInterface|\bextends\s+[\w\\]*Bundle\b/;
const CONFIGURES = /->\s*(?:prependExtensionConfig|loadFromExtension|extension|import|load)\s*\(/;
const MESSENGER_KEY = /\bmessenger['"]?\s*(?::|=>|\]\s*[=[])|<\w+:messenger\b/;

/** Returns them in the order in which they apply. All come before `loaded`, which overrides them. */
export function loadPrepended(loader: Loader, root: string, loaded: LoadedConfig): readonly ConfigDocument[] {
  if (loaded.files.length === 0) return [];
  const { workspace, kernel } = loader;
  const textOf = (file: string): string => workspace.read(file) ?? '';
  const files = findBundledFiles(workspace, root).filter(
    (file) => !loaded.files.includes(file) && !isInFolder(file, joinPath(kernel.configDir, 'packages')),
  );
  const hasOtherRouting = (): boolean =>
    files
      .filter((file) => /\.(?:php|xml|ya?ml)$/.test(file))
      .map(textOf)
      .some((text) => MESSENGER_KEY.test(text) && /\brouting\b/.test(text));
  const prepended = files
    .filter((file) => file.endsWith('.php') && MAY_PREPEND.test(textOf(file)) && CONFIGURES.test(textOf(file)))
    .flatMap((file) => readPrependedConfig({ ...loader, file, text: textOf(file) }, hasOtherRouting));
  // Each one is put in front of those before it.
  return load(loader, prepended.toReversed(), null).documents;
}
