// Replaces a Node service's copy of the runtime with the package, and points the project's imports to that.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { applyEdits } from '../../core/edit.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import type { Reason } from '../../core/outcome.js';
import { formatChanges } from '../../editing/format.js';
import { isSource, projectOf } from '../../editing/project.js';
import { withLf } from '../../editing/same-code.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { findOldPlatform } from '../../outbox-code/node/floor.js';
import { specifierInLayout, withoutExtension, withSettingsImport } from '../../outbox-code/node/layout.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { isExported } from '../../workspace/entry.js';
import { findRuntimeAround, isSettingsFile, pathInLayout } from '../../workspace/layout.js';
import { canImportOutbox } from '../../workspace/libraries.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { isNamedModule, toModuleName } from '../../workspace/runtime-modules.js';
import { isPackageSource } from '../../workspace/runtime-package.js';
import { assumeSharedPool, sharedPoolOf } from '../../workspace/shared-pools.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Project } from '../project.js';
import { planUpdate, type UpdatePlan } from '../update/plan.js';
import { editUndoRecords } from '../update/undo-records.js';
import { findEdit, notMovable, type CopyMove } from './copy.js';
import { findModuleUses } from './module-uses.js';

/** `original` is the project before the update. Another service may have deleted a shared copy since. */
export async function planPackageMove(project: Project, original: Workspace, move: CopyMove): Promise<UpdatePlan> {
  const { workspace } = project;
  const { service, folder, generated, overwrite } = move;
  const obstacles = findObstacles(workspace, { ...service, ...generated.stack });
  if (obstacles.length > 0) return { changes: [], generated, reasons: obstacles };
  const recorded = new Map([...generated.files].map(([name, text]) => [joinPath(service.outbox, name), text]));
  const leaving = [...recorded.keys()].filter((file) => isInFolder(file, folder) && findRuntimeAround(file) === null);
  const redirection = new Redirection(original, move);
  const users = workspace.files().filter((file) => redirection.mayUseCopy(file));
  const redirected = users.flatMap((file): Change[] => {
    const before = workspace.read(file) ?? '';
    const after = redirection.apply(file, before);
    return after === before ? [] : [{ file, before, after }];
  });
  const lost = [...redirection.lost].map(notMovable);
  const files = new Map<string, string>();
  for (const [file, text] of recorded)
    if (!leaving.includes(file)) files.set(file, users.includes(file) ? redirection.apply(file, text) : text);
  // Services that share a copy have shared its settings.
  const ownSettings = leaving.filter(isSettingsFile).map((shared): Change => {
    const file = pathInLayout(service, path.posix.basename(shared));
    files.set(file, recorded.get(shared) ?? '');
    return { file, before: null, after: original.read(shared) };
  });
  const prepared = [
    ...leaving
      .map((file) => ({ file, before: workspace.read(file), after: null }))
      .filter(({ before }) => before !== null),
    ...ownSettings,
    ...(await formatChanges(workspace, redirected)),
    ...(await editUndoRecords(workspace, (file, text) =>
      users.includes(file) ? redirection.apply(file, text) : text,
    )),
  ];
  const emptied = withChanges(workspace, prepared);
  const pool = sharedPoolOf(workspace, service);
  if (pool !== null) assumeSharedPool(emptied, service, pool);
  const bases = new Map([...files].map(([file, text]) => [path.posix.relative(service.outbox, file), text]));
  const updated = await planUpdate({ ...project, workspace: emptied }, service, { ...generated, files: bases }, move);
  const edits = leaving
    .filter((file) => !isSettingsFile(file))
    .flatMap((file) => findEdit(file, workspace.read(file), recorded.get(file), overwrite));
  return { ...updated, changes: chain(prepared, updated.changes), reasons: [...edits, ...lost, ...updated.reasons] };
}

function findObstacles(workspace: Workspace, service: ServiceConfig): Reason[] {
  const messages = findOldPlatform(workspace, service).map(({ message }) => message);
  const hasScope = ['withOutbox', 'outboxEvent'].some((name) => isExported(workspace, service, name));
  if (isExported(workspace, service, 'store') && !hasScope)
    messages.push(
      `The outbox of '${service.name}' has no column 'delivery', which the runtime needs. Delete the files in '${service.outbox}', except the entities and the routes. Then run 'outboxify migration outbox --upgrade --manual --write'.`,
    );
  return messages.map(notMovable);
}

/** Edits the imports of the copy in the files of one service. */
class Redirection {
  /** Says which imports have no place in the package. */
  readonly lost = new Set<string>();

  constructor(
    private readonly workspace: Workspace,
    private readonly move: CopyMove,
  ) {}

  mayUseCopy(file: string): boolean {
    const { service, folder } = this.move;
    if (!isSource(file) || isInFolder(file, folder) || findRuntimeAround(file) !== null) return false;
    // The files of other services may import a shared copy too.
    return isInFolder(folder, service.outbox) || isInFolder(file, service.root) || isInFolder(file, service.outbox);
  }

  apply(file: string, text: string): string {
    const { service, folder } = this.move;
    if (!/outbox|runtime/i.test(text) && !text.includes(path.posix.basename(folder))) return text;
    const edits = findModuleUses(file, text).flatMap((literal) => {
      const specifier = this.redirect(file, literal.text);
      return specifier === null ? [] : [{ file, start: literal.getStart() + 1, end: literal.end - 1, text: specifier }];
    });
    if (edits.length === 0) return text;
    const content = withLf(applyEdits(text, edits));
    return withLineEndsOf(text, withSettingsImport(service, { file, content }, codeStyleOf(this.workspace, service)));
  }

  private redirect(file: string, specifier: string): string | null {
    const { service, folder } = this.move;
    const copied = projectOf(this.workspace).resolve(specifier, file);
    if (copied === null || !isInFolder(copied, folder) || findRuntimeAround(copied) !== null) return null;
    const style = codeStyleOf(this.workspace, service);
    const name = toModuleName(withoutExtension(path.posix.relative(folder, copied)));
    const target = pathInLayout(service, name + style.importExtension);
    const isReachable = canImportOutbox(this.workspace, service, file);
    if (isReachable && (!isPackageSource(target) || isNamedModule(name))) return specifierInLayout(style, file, target);
    const why = isReachable ? 'which is no part of the public API' : `and is outside the package of '${service.name}'`;
    this.lost.add(`'${file}' imports '${specifier}', ${why}. Import what it needs from '${service.outbox}' first.`);
    return null;
  }
}
