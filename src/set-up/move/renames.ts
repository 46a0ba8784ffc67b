/** Follows the moved classes of a Symfony runtime in the team's code, configuration and undo records. */
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { recordText, textAfter, toUndoFile, undoRecords } from '../../rewrite/engine/undo-records.js';
import { renameClasses, type Renames } from '../../rewrite/php/reading/source/rename-classes.js';
import { outboxNamespace } from '../../outbox-code/common/php-application.js';
import { isInFolder } from '../../workspace/paths.js';
import { outerFolders } from '../../workspace/php-sources.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findComposerManifests, namespaceFolder } from '../../workspace/composer.js';
import type { Project } from '../project.js';

export interface Planned {
  readonly changes: readonly Change[];
  readonly reasons: readonly Reason[];
}

/** Other applications of a repository have classes of the same names, so their files stay as they are. */
export function renameInProject(
  { workspace, config }: Project,
  { root, outbox }: ServiceConfig,
  renames: Renames,
): Planned {
  const services = resolveServices(workspace, config).filter((service) => platformOf(service) === 'symfony');
  const outer = new Map(services.map((each) => [each, outerFolders(workspace, each.root)]));
  const usersOf = (file: string): readonly ServiceConfig[] =>
    services.filter(
      (each) => each === serviceOf(services, file) || outer.get(each)?.some((folder) => isInFolder(file, folder)),
    );
  // A nested application need not be listed as a service.
  const namespace = outboxNamespace(workspace, { root, outbox }) ?? '';
  const nested = findComposerManifests(workspace)
    .map((manifest) => manifest.root)
    .filter(
      (folder) =>
        isInFolder(folder, root) &&
        (namespaceFolder(workspace, folder, namespace) ?? outbox) !== outbox &&
        folder !== root,
    );
  const isOwn = (file: string): boolean =>
    !nested.some((folder) => isInFolder(file, folder)) && usersOf(file).some((each) => each.outbox === outbox);
  const changes = workspace
    .files()
    .filter(
      (file) => /\.(?:php|ya?ml|xml|neon|dist)$/.test(file) && !/(?:^|\/)(?:vendor|var)\//.test(file) && isOwn(file),
    )
    .flatMap((file) => {
      const before = workspace.read(file) ?? '';
      const after = renameClasses(file, before, renames);
      return after === before ? [] : { file, before, after };
    });
  const shared = changes.filter(({ file }) => usersOf(file).some((each) => each.outbox !== outbox));
  return {
    changes: [...changes, ...renameInUndoRecords(workspace, isOwn, renames)],
    reasons: shared.map(({ file }) => ({
      code: 'not-movable',
      message: `'${file}' names a class of the runtime, and another application loads it too. Give each application its own class.`,
    })),
  };
}

function renameInUndoRecords(
  workspace: Workspace,
  isOwn: (file: string) => boolean,
  renames: Renames,
): readonly Change[] {
  return undoRecords(workspace)
    .filter(({ file }) => file.endsWith('.php') && isOwn(file))
    .flatMap((record) => {
      const files = record.files.map((each) => {
        const { file } = each;
        const old = [each.before, textAfter(each.before ?? '', each.patch)];
        const [before = null, after = null] = old.map((text) => text && renameClasses(file, text, renames));
        return after === null || (before === old[0] && after === old[1]) ? each : toUndoFile({ file, before, after });
      });
      if (files.every((each) => record.files.includes(each))) return [];
      return { file: record.path, before: workspace.read(record.path), after: recordText(record, files) };
    });
}
