import path from 'node:path';
import { hasTemplate } from '../../outbox-code/common/files.js';
import { readGenerated, writeGenerated } from '../../workspace/generated.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { isInFolder } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import type { Project } from '../project.js';
import { recordLibraries } from './libraries.js';

/** Returns the changes that record the templates which a rewrite adds, or its undo deletes: `update` merges from the record. */
export function recordSupportFiles(project: Project, changes: readonly Change[]): readonly Change[] {
  const { workspace, config } = project;
  const services = new Map(resolveServices(workspace, config).map((service) => [service.outbox, service]));
  const records = [...services.values()].flatMap((service) => {
    const own = changes
      .filter(({ file, before, after }) => isInFolder(file, service.outbox) && (before === null || after === null))
      .map(({ file, after }) => ({ file, name: path.posix.relative(service.outbox, file), after }))
      .filter(
        ({ file, name }) => isRuntimeFile(service, file) || hasTemplate(`outbox/${name.replace(/\.js$/, '.ts')}`),
      );
    const generated = own.length === 0 ? null : readGenerated(workspace, service);
    if (generated === null) return [];
    const files = new Map(generated.files);
    for (const { name, after } of own) {
      if (after === null) files.delete(name);
      else files.set(name, after.replaceAll('\r\n', '\n'));
    }
    return [writeGenerated(workspace, service, { ...generated, files })];
  });
  return [...records.filter(({ before, after }) => before !== after), ...recordLibraries(project, changes)];
}
