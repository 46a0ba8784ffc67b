/**
 * Detects the packages whose `postFlush` listener tells other systems of each flush. Those systems may read the rows at
 * once, so a rewrite must not leave such a flush uncommitted.
 */
import { entriesOf, valueAt } from '../../../../frontends/symfony/config-value.js';
import { loadConfig } from '../../../../frontends/symfony/documents.js';
import { findKernels } from '../../../../frontends/symfony/kernels.js';
import { constantReader } from '../../../../frontends/symfony/php/constants.js';
import { isInFolder } from '../../../../workspace/paths.js';
import { oncePerService, type PhpCode } from './code.js';
import { listensTo } from './flush-listeners.js';

/** In an attribute, an annotation, or a factory of metadata. */
const MERCURE_OPTION = /\bmercure['"]?\s*(?::|=>?)(?!\s*false\b)|\bwithMercure\(/;
/** In YAML or XML. The hub's own configuration has that key at the top, where a mapping may have its class. */
const MAPPED_OPTION =
  /(?:\b(?:[oO]perations|resources?)\b|^['"]?\\*\w+\\[\w\\]+['"]?:)[^]*(?:[ \t{,]mercure['"]?\s*[:=](?!\s*['"]?false\b)|<mercure\b|name="mercure")/m;

/** Returns the name of a package or class that updates a search index, purges an HTTP cache or broadcasts after a flush. */
export const findFlushObserver = oncePerService((code: PhpCode): string | null => {
  const { context, settings, project } = code;
  const { workspace } = context;
  const constant = constantReader(workspace, settings.root);
  const contents = findKernels(workspace, settings.root)
    .flatMap((kernel) => loadConfig({ workspace, kernel, constant, report: () => undefined }).documents)
    .map(({ content }) => content);
  const isSet = (...keys: string[]): boolean => contents.some((content) => valueAt(content, ...keys) !== undefined);
  const indexes = contents.flatMap((content) => entriesOf(valueAt(content, 'fos_elastica', 'indexes')));
  if (indexes.some(([, index]) => valueAt(index, 'persistence') !== undefined)) return 'FOSElasticaBundle';
  if (isSet('api_platform', 'http_cache', 'invalidation')) return 'API Platform';
  const mayBroadcast = isSet('api_platform') && (isSet('mercure') || isSet('api_platform', 'mercure'));
  if (mayBroadcast && (isSet('api_platform', 'defaults', 'mercure') || hasMercureResource(code))) return 'API Platform';
  if (isSet('acseo_typesense')) return 'TypesenseBundle';
  if (isSet('fs_solr')) return 'SolrBundle';
  if (project.sourcesMentioning('Symfony\\UX\\Turbo\\Attribute\\Broadcast').length > 0) return 'Symfony UX Turbo';
  // The code of a package's class that the project registers itself is not read, and may do anything.
  const isOfPackage = (name: string): boolean =>
    project.findClass(name) === null && project.filesMentioning(`namespace ${name.split('\\')[0]}\\`).length === 0;
  const registered = [...settings.services.values()].find(
    ({ className, tags }) => tags.some((tag) => listensTo(tag, 'postFlush')) && isOfPackage(className),
  );
  return registered?.className ?? null;
});

export function isFlushObserved(code: PhpCode): boolean {
  return findFlushObserver(code) !== null;
}

/** Whether a resource of API Platform, or one of its operations, may have the option `mercure`. */
function hasMercureResource({ project, context: { workspace }, settings }: PhpCode): boolean {
  const inCode = project
    .sourcesMentioning('ercure')
    .some(({ text }) => text.includes('ApiPlatform\\') && MERCURE_OPTION.test(text));
  const isMapping = (file: string): boolean => isInFolder(file, settings.root) && /\.(?:ya?ml|xml)$/.test(file);
  return (
    inCode ||
    workspace
      .files()
      .filter(isMapping)
      .some((file) => MAPPED_OPTION.test(workspace.read(file) ?? ''))
  );
}
