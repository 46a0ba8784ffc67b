import { posix } from 'node:path';
import { oncePerText } from '../core/memo.js';
import type { SkippedFile } from '../core/report.js';
import type { StacksSeen } from '../core/stacks.js';
import { readSymfonySettings } from '../frontends/symfony/read-settings.js';
import type { SymfonySettings } from '../ir/symfony-settings.js';
import { findComposerManifests, folderNamespace } from '../workspace/composer.js';
import { readMappings } from '../workspace/symfony-mappings.js';
import type { Workspace } from '../workspace/workspace.js';
import type { Gap } from './domain/effects.js';
import type { SymfonyProject } from './models/symfony/application.js';
import { nearest } from './symbols/candidates.js';
import { isInFolder } from '../workspace/paths.js';
import { outerFolders } from '../workspace/php-sources.js';
import { bundleFolder, bundleNamespace } from '../workspace/bundle.js';

/** The generated classes, each with a text by which it is told from a hand-written class of that name. */
const GENERATED = [
  { file: 'Outbox.php', sign: 'function dualPublish(', kind: 'outbox' },
  { file: 'Inbox.php', sign: 'function handleOnce(', kind: 'inbox' },
  { file: 'OutboxInterface.php', sign: 'function dualPublish(', kind: 'outbox' },
  { file: 'InboxInterface.php', sign: 'function handleOnce(', kind: 'inbox' },
  { file: 'OutboxInterface.php', sign: 'OutboxMethods', kind: 'outbox' },
  { file: 'InboxInterface.php', sign: 'InboxMethods', kind: 'inbox' },
] as const;

export interface GeneratedClass {
  readonly folder: string;
  readonly name: string;
  readonly kind: 'outbox' | 'inbox';
}

const IN_BUNDLE = [
  ['Outbox', 'outbox'],
  ['OutboxInterface', 'outbox'],
  ['Inbox', 'inbox'],
  ['InboxInterface', 'inbox'],
] as const;

export function findGeneratedClasses(workspace: Workspace): readonly GeneratedClass[] {
  const ofBundle = workspace
    .files()
    .filter((file) => file.endsWith('/EventIdStamp.php') || file.endsWith('/.generated.json'))
    .filter((file) => [bundleNamespace, bundleFolder].some((sign) => workspace.read(file)?.includes(sign)))
    .map((file) => posix.dirname(file));
  return [
    ...findCopiedClasses(workspace),
    ...[...new Set(ofBundle)].flatMap((folder) =>
      IN_BUNDLE.map(([name, kind]) => ({ folder, name: `${bundleNamespace}\\${name}`, kind })),
    ),
  ];
}

function findCopiedClasses(workspace: Workspace): readonly GeneratedClass[] {
  return workspace.files().flatMap((file) =>
    GENERATED.filter(
      (each) => file.endsWith(`/${each.file}`) && workspace.read(file)?.includes(each.sign) === true,
    ).map(({ kind }) => ({
      folder: posix.dirname(file),
      name: declaredClass(file, workspace.read(file) ?? ''),
      kind,
    })),
  );
}

function declaredClass(file: string, text: string): string {
  const namespace = /\bnamespace\s+([\w\\]+)\s*[;{]/.exec(text)?.[1];
  return `${namespace === undefined ? '' : `${namespace}\\`}${posix.basename(file, '.php')}`;
}

const OF_BUNDLE = /(?:^|\/)(?:Resources\/config|DependencyInjection)\//;

/** The applications of a project: each folder with a composer.json and Symfony's configuration. */
export function readApplications(workspace: Workspace): readonly SymfonySettings[] {
  const roots = findComposerManifests(workspace).map(({ root }) => root);
  const all = (roots.length === 0 ? ['.'] : roots).map((root) => readSymfonySettings(workspace, root));
  const configured = all.filter(({ files, problems }) => files.length + problems.length > 0);
  // A bundle with a composer.json of its own runs in an application, with that one's routing.
  const booted = configured.filter(({ files }) => files.length === 0 || !files.every((file) => OF_BUNDLE.test(file)));
  return [booted, configured].find((each) => each.length > 0) ?? all.slice(0, 1);
}

interface Parts {
  readonly applications: readonly SymfonySettings[];
  readonly generated: readonly GeneratedClass[];
  readonly sources: readonly string[];
  readonly skipped: readonly SkippedFile[];
}

/** Gathers what the Symfony model needs besides the facts. Code outside every application is a library that all may use. */
export function describeProject(
  workspace: Workspace,
  { applications, generated, sources, skipped }: Parts,
): SymfonyProject {
  const rootOf = nearest(applications.map(({ root }) => root));
  const outer = new Map(applications.map(({ root }) => [root, outerFolders(workspace, root)]));
  const usersOf = oncePerText((file) =>
    applications.filter(({ root }) => outer.get(root)?.some((folder) => isInFolder(file, folder))),
  );
  const applicationOf = oncePerText(
    (file) =>
      applications.find(({ root }) => root === rootOf(file)) ??
      (usersOf(file).length === 1 ? usersOf(file)[0] : undefined),
  );
  const gaps = new Map(
    skipped.map(({ file }): [string, Gap] => [
      file,
      { reason: `'${file}' was not read completely`, fix: 'Fix that file, or exclude it.' },
    ]),
  );
  const classGaps = new Map([...gaps].map(([file, gap]) => [expectedClass(workspace, file), gap]));
  return {
    settingsOf: (file) => applicationOf(file) ?? usersOf(file)[0] ?? (applications[0] as SymfonySettings),
    isVisibleFrom: (file, from) => {
      const [own, other] = [applicationOf(file), applicationOf(from)];
      return own === undefined || other === undefined || own === other;
    },
    generated: new Map(generated.map(({ name, kind }) => [name, kind])),
    messageOfEvent: new Map(
      generated.flatMap(({ folder }) => readMappings(workspace, folder)).map(({ event, message }) => [event, message]),
    ),
    mappedClasses: findMappedClasses(workspace, sources),
    gapOfFile: (file) => gaps.get(file),
    gapOfClass: (name) => classGaps.get(name),
  };
}

/** The class that PSR-4 expects in a file. */
function expectedClass(workspace: Workspace, file: string): string {
  const root = nearest(findComposerManifests(workspace).map((manifest) => manifest.root))(file);
  const namespace = folderNamespace(workspace, root, posix.dirname(file));
  return namespace === null
    ? declaredClass(file, workspace.read(file) ?? '')
    : `${namespace}\\${posix.basename(file, '.php')}`;
}

function findMappedClasses(workspace: Workspace, sources: readonly string[]): ReadonlySet<string> {
  const annotated = sources.flatMap((file) => {
    const text = workspace.read(file) ?? '';
    return /@(?:ORM\\)?(?:Entity|MappedSuperclass)\b/.test(text) ? declaredClass(file, text) : [];
  });
  const mapped = workspace
    .files()
    .filter((file) => /\.(?:orm|dcm)\.(?:xml|ya?ml)$/.test(file))
    .flatMap((file) => [
      ...(workspace.read(file) ?? '').matchAll(
        /<(?:entity|mapped-superclass)\b[^>]*?\sname="\\?([\w\\]+)"|^([\w\\]+):\s*$/gm,
      ),
    ])
    .map(([, inXml, inYaml]) => inXml ?? inYaml ?? '');
  return new Set([...annotated, ...mapped]);
}

/** Adds Doctrine to the ORMs that are read. A project has it also if only a bundle calls it. */
export function withDoctrine(workspace: Workspace, stacks: StacksSeen): StacksSeen {
  const requiresDoctrine = (file: string): boolean =>
    /(?:^|\/)composer\.json$/.test(file) &&
    /"(?:doctrine\/(?:orm|dbal|doctrine-bundle)|symfony\/orm-pack|api-platform\/doctrine-orm)"\s*:/.test(
      workspace.read(file) ?? '',
    );
  const hasOrm = stacks.hasOrm || workspace.files().some(requiresDoctrine);
  return { ...stacks, hasOrm, supported: [...stacks.supported, 'Doctrine'] };
}
