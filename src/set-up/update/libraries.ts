import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { findLibrary } from '../../workspace/libraries.js';
import { generatedFile, readGenerated, writeGenerated, type GeneratedCode } from '../../workspace/generated.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { version } from '../../workspace/package.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { isBeside, overlay } from '../../workspace/workspace.js';
import type { Project } from '../project.js';

/** A shared library's generated folder, described as a service with the library's `root` and `outbox`. */
interface GeneratedLibrary {
  readonly service: ServiceConfig;
  readonly generated: GeneratedCode;
}

/** Returns the shared libraries of the project that a rewrite has given an outbox folder. */
export function generatedLibraries({ workspace, config }: Project): readonly GeneratedLibrary[] {
  const folders = libraryOutboxes(workspace).filter((folder) => !isBeside(folder));
  return folders.flatMap((outbox) => {
    const library = resolveServices(workspace, config)
      .map((service) => findLibrary(workspace, service, joinPath(outbox, 'service-scope.ts')))
      .find((each) => typeof each !== 'string');
    if (library === undefined) return [];
    const service = { ...library, outbox };
    const empty: GeneratedCode = {
      stack: { orm: null, database: null },
      tables: config.tables,
      module: null,
      files: new Map(),
    };
    return [{ service, generated: readGenerated(workspace, service) ?? empty }];
  });
}

/** Returns the changes that record what a rewrite, or its undo, does to those folders: `update` merges from the record. */
export function recordLibraries({ workspace, config }: Project, changes: readonly Change[]): readonly Change[] {
  const changed = overlay(workspace, new Map(changes.map(({ file, after }) => [file, after])));
  const records = generatedLibraries({ workspace: changed, config }).flatMap(({ service, generated }) => {
    const own = changes.filter(({ file }) => isInFolder(file, service.outbox));
    const files = new Map(generated.files);
    for (const { file, before, after } of own) {
      const name = path.posix.relative(service.outbox, file);
      if (after === null) files.delete(name);
      else if (before === null) files.set(name, after.replaceAll('\r\n', '\n'));
    }
    const written = libraryOutboxes(workspace).includes(service.outbox) ? generated.version : version();
    return own.length === 0 ? [] : [writeGenerated(workspace, service, { ...generated, version: written, files })];
  });
  const removed = libraryOutboxes(workspace)
    .filter((outbox) => !libraryOutboxes(changed).includes(outbox))
    .map((outbox) => generatedFile({ outbox }))
    .map((file) => ({ file, before: workspace.read(file), after: null }));
  return [...records, ...removed].filter(({ before, after }) => before !== after);
}
