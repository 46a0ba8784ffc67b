// Replaces a Symfony service's copy of the runtime with the bundle. The classes that rows and queued messages name stay
// where they are, so a rollback loses nothing.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { loadPhpParser } from '../../frontends/php/parse.js';
import { generatedClassName, outboxNamespace } from '../../outbox-code/common/php-application.js';
import { planWiring } from '../../outbox-code/symfony/plan-wiring.js';
import { renameClasses, type Renames } from '../../rewrite/php/reading/source/rename-classes.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { findComposerManifests } from '../../workspace/composer.js';
import { hasPackageFile } from '../../workspace/package.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { applicationFiles } from '../../workspace/php-sources.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findUnlistedKernels } from '../add-table/symfony.js';
import { planConfiguration } from '../bundle/install.js';
import type { Project } from '../project.js';
import { planUpdate, type UpdatePlan } from '../update/plan.js';
import { findEdit, notMovable, type CopyMove } from './copy.js';
import { renameInProject } from './renames.js';
import { readConstants, SETTINGS_FILES } from './settings-constants.js';

const MOVED = /^(?:Runtime\/|(?:Out|In)boxInterface\.php$)/;

/** The bundle itself defines the services that a rewrite has added to the wiring for integration events. */
const MAPPING_SERVICES = /^.*outbox\.mapping_locator\.[^]*?\.inner'.*\r?\n(?:\r?\n)?/gm;

const CLASSES_MOVED = {
  code: 'classes-moved',
  message:
    "The runtime and its two interfaces are now in 'Outboxify\\Bundle'. Rename them in open branches and in files that git ignores, then run 'bin/console cache:clear' and 'bin/console app:outbox:test'. To go back, revert this change, and run 'composer install' and 'bin/console cache:clear'.",
};

export async function planBundleMove(
  project: Project,
  { service, generated, overwrite }: CopyMove,
): Promise<UpdatePlan> {
  await loadPhpParser();
  const { workspace } = project;
  const { options, problems, notes } = readConstants(workspace, service, generated.tables);
  const obstacles = [...findUnlistedKernels({ workspace, service }).map(({ message }) => message), ...problems];
  if (obstacles.length > 0) return { changes: [], generated, reasons: obstacles.map(notMovable) };

  const wiring = planWiring(workspace, service).files;
  const moved = [...generated.files.keys()].filter((name) => MOVED.test(name));
  const replaced = [...moved, ...wiring.map(({ file }) => path.posix.relative(service.outbox, file))];
  const removed = [...replaced, ...SETTINGS_FILES];
  const removals = removed
    .map((name) => joinPath(service.outbox, name))
    .map((file) => ({ file, before: workspace.read(file), after: null }))
    .filter(({ before }) => before !== null);
  const remaining = withChanges(workspace, removals);
  const renames = listRenames(workspace, service, moved);
  const users = renameInProject({ ...project, workspace: remaining }, service, renames);
  const prepared = chain(removals, [...users.changes, ...planConfiguration(remaining, service, wiring, options)]);
  const kept = [...generated.files].filter(([name]) => !removed.includes(name));
  const files = new Map(kept.map(([name, text]) => [name, renameClasses(name, text, renames)]));
  const updated = await planUpdate({ ...project, workspace: withChanges(workspace, prepared) }, service, {
    ...generated,
    files,
  });
  const changes = chain(prepared, updated.changes);
  const edits = replaced.flatMap((name) => {
    const file = joinPath(service.outbox, name);
    const text = workspace.read(file)?.replace(MAPPING_SERVICES, '') ?? null;
    return findEdit(file, text, generated.files.get(name), overwrite);
  });
  const leftNames = findLeftNames(withChanges(workspace, changes), service).map(notMovable);
  const reasons = [...edits, ...users.reasons, ...leftNames, ...updated.reasons, CLASSES_MOVED, ...notes];
  return { changes, generated: updated.generated, reasons };
}

function listRenames(workspace: Workspace, service: ServiceConfig, moved: readonly string[]): Renames {
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  return new Map(
    moved.flatMap((file) => {
      const name = file.replace(/^Runtime\/|\.php$/g, '');
      const copied = [namespace, ...file.replace(/\.php$/, '').split('/')].join('\\');
      const isInBundle = hasPackageFile(`packages/runtime-php/src/${name}.php`);
      return isInBundle ? [[copied, generatedClassName(workspace, service, name)] as const] : [];
    }),
  );
}

/** Finds the code that would still need a class of the copy. */
function findLeftNames(workspace: Workspace, copy: ServiceConfig): readonly string[] {
  const namespace = (outboxNamespace(workspace, copy) ?? '').replaceAll('\\', '\\\\+');
  const gone = new RegExp(String.raw`\b${namespace}\\+(?:Runtime\\+\w[\w\\]*|(?:Outbox|Storage|Recovery)Settings\b)`);
  const others = findComposerManifests(workspace).filter(({ root }) => !isInFolder(copy.root, root));
  return applicationFiles(workspace, copy.root)
    .filter((file) => /\.(?:php|ya?ml|xml)$/.test(file) && !others.some(({ root }) => isInFolder(file, root)))
    .flatMap((file) => {
      const pattern = isInFolder(file, copy.outbox) ? /\b(?:Outbox|Storage|Recovery)Settings(?=::)/ : gone;
      const text = workspace.read(file) ?? '';
      const [name] = gone.exec(text) ?? pattern.exec(text) ?? [];
      return name === undefined
        ? []
        : `'${file}' uses '${name}', which the bundle does not have. Remove that use first.`;
    });
}
