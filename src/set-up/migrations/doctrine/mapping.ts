import path from 'node:path';
import { folderNamespace, namespaceFolder } from '../../../workspace/composer.js';
import { isObject, toObject } from '../../../workspace/json.js';
import { isInFolder, joinPath } from '../../../workspace/paths.js';
import type { MigrationSource, ToolProject } from '../tool.js';
import { bundleSettings, projectPath, type Room } from './settings.js';
import { outerFolders } from '../../../workspace/php-sources.js';

/** How a project maps its entities, and where the next one goes. */
export interface Mapping {
  readonly kind: 'attributes' | 'annotations' | 'xml';
  /** Namespace and folder of the class. */
  readonly classes: Room;
  /** Folder of the XML files; null: the class says it all. */
  readonly directory: string | null;
  /** Whether `occurredAt` is `occurred_at` without a word: Symfony's naming strategy. */
  readonly isUnderscored: boolean;
  /** Entities, or XML files, that are there. */
  readonly files: readonly MigrationSource[];
}

interface Entry extends Room {
  readonly type: string;
}

const MAPPING_FILE = /\.(?:orm|dcm)\.(xml|ya?ml|php)$/;

const marks = { attributes: /#\[(?:ORM\\)?Entity\b/, annotations: /^\s*\*\s*@(?:ORM\\)?Entity\b/m };

/** By Doctrine's settings, and by the entities that are there. Null: mapped in a way that nothing is written for, such as YAML. */
export function findMapping(project: ToolProject): Mapping | null {
  const settings = bundleSettings(project, 'doctrine');
  const orm = toObject(settings?.content['orm']);
  const managers = toObject(orm['entity_managers']);
  const manager = {
    ...orm,
    ...toObject(managers[String(orm['default_entity_manager'] ?? 'default')] ?? Object.values(managers)[0]),
  };
  const entries = entriesOf(project, toObject(manager['mappings']), settings?.file ?? '');
  const supported = entries.filter(({ type }) => ['attribute', 'annotation', 'xml'].includes(type));
  if (supported.length === 0 && entries.length > 0) return null;
  const isUnderscored = String(manager['naming_strategy'] ?? '').includes('underscore');
  const [entry] = supported.toSorted(
    (a, b) => filesIn(project, b.directory).length - filesIn(project, a.directory).length,
  );
  if (entry === undefined) return findByEntities(project, isUnderscored);
  if (entry.type === 'xml') {
    const folder = namespaceFolder(project.workspace, project.root, entry.namespace);
    return folder === null
      ? null
      : {
          kind: 'xml',
          classes: { namespace: entry.namespace, directory: folder },
          directory: entry.directory,
          isUnderscored,
          files: filesIn(project, entry.directory),
        };
  }
  const files = filesIn(project, entry.directory);
  const isBeside = files.length === 0 || files.some(({ file }) => path.posix.dirname(file) === entry.directory);
  // Where entities have folders by subject, this one gets its own.
  const classes = isBeside
    ? entry
    : { namespace: `${entry.namespace}\\Outbox`, directory: joinPath(entry.directory, 'Outbox') };
  return { kind: kindOf(files, entry.type === 'annotation'), classes, directory: null, isUnderscored, files };
}

function entriesOf(project: ToolProject, mappings: Readonly<Record<string, unknown>>, file: string): readonly Entry[] {
  return Object.values(mappings)
    .filter(isObject)
    .flatMap(({ type, dir, prefix, is_bundle: isBundle }) => {
      const directory = typeof dir === 'string' && isBundle !== true ? projectPath(project, dir, file) : null;
      return directory === null || typeof prefix !== 'string'
        ? []
        : [
            {
              type: typeof type === 'string' ? type : detectType(project, directory),
              directory,
              namespace: prefix.replace(/\\$/, ''),
            },
          ];
    });
}

/** Returns the type that DoctrineBundle gives a mapping without one, from the files in its folder. */
function detectType(project: ToolProject, folder: string): string {
  const [file = ''] = listFiles(project, folder, MAPPING_FILE);
  return MAPPING_FILE.exec(file)?.[1] ?? 'attribute';
}

/**
 * Without settings: beside most of the classes that map themselves, else where Symfony would have them. Null if only
 * files map the entities, since a bundle or a compiler pass then decides which folders Doctrine reads.
 */
function findByEntities(project: ToolProject, isUnderscored: boolean): Mapping | null {
  const roots = [project.root, ...outerFolders(project.workspace, project.root)];
  const files = roots.flatMap((folder) => filesIn(project, folder)).filter(({ file }) => file.endsWith('.php'));
  if (files.length === 0 && roots.some((folder) => listFiles(project, folder, MAPPING_FILE).length > 0)) return null;
  const folders = files.map(({ file }) => path.posix.dirname(file));
  const count = (folder: string): number => folders.filter((each) => each === folder).length;
  const [directory = joinPath(project.root, 'src/Entity')] = folders.toSorted(
    (a, b) => count(b) - count(a) || (a < b ? -1 : 1),
  );
  const beside = files.find(({ file }) => path.posix.dirname(file) === directory);
  const namespace =
    /^namespace\s+([\w\\]+)/m.exec(beside?.text ?? '')?.[1] ??
    folderNamespace(project.workspace, project.root, directory) ??
    'App\\Entity';
  return { kind: kindOf(files, false), classes: { namespace, directory }, directory: null, isUnderscored, files };
}

function kindOf(files: readonly MigrationSource[], isAnnotated: boolean): Mapping['kind'] {
  const counts = [marks.attributes, marks.annotations].map(
    (mark) => files.filter(({ text }) => mark.test(text)).length,
  ) as [number, number];
  return counts[0] === counts[1]
    ? isAnnotated
      ? 'annotations'
      : 'attributes'
    : counts[0] > counts[1]
      ? 'attributes'
      : 'annotations';
}

function listFiles({ workspace }: ToolProject, folder: string, name: RegExp): readonly string[] {
  return workspace
    .files()
    .filter((file) => isInFolder(file, folder) && name.test(file) && !/(?:^|\/)(?:vendor|tests?|var)\//i.test(file));
}

function filesIn(project: ToolProject, folder: string): readonly MigrationSource[] {
  return listFiles(project, folder, /\.(?:php|orm\.xml|dcm\.xml)$/)
    .map((file) => ({ file, text: project.workspace.read(file) ?? '' }))
    .filter(({ file, text }) => file.endsWith('.xml') || marks.attributes.test(text) || marks.annotations.test(text));
}
