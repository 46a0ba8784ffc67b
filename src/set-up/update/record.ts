import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { isSameCode } from '../../editing/same-code.js';
import { readGenerated, type GeneratedCode } from '../../workspace/generated.js';
import { version } from '../../workspace/package.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Files that a command writes for a service, as the formatter leaves them. */
interface Written {
  readonly files: readonly NewFile[];
  readonly tables: TablesConfig;
  /** Files that are there to be edited, as they would be written now that the command has added to them. */
  readonly extended?: readonly NewFile[];
  /** Root module that the relay starts; missing: it is not about the relay. */
  readonly module?: string | null;
}

/** The record of a service with the files that are new, or there just as they would be. What somebody else wrote is not ours to update. */
export function recordFiles(
  workspace: Pick<Workspace, 'read'>,
  service: ServiceConfig,
  { files, tables, extended = [], module }: Written,
): GeneratedCode {
  const known = readGenerated(workspace, service);
  const nameOf = (file: string): string => path.posix.relative(service.outbox, file);
  const ours = files.filter(({ file, content }) => {
    const present = workspace.read(file);
    return present === null || isSameCode(file, present, content);
  });
  const texts = [...ours, ...extended.filter(({ file }) => known?.files.has(nameOf(file)) === true)].map(
    ({ file, content }) => [nameOf(file), content] as const,
  );
  return {
    version: known === null ? version() : known.version,
    stack: { orm: service.orm, database: service.database },
    tables,
    module: module === undefined ? (known?.module ?? null) : module,
    files: new Map([...(known?.files ?? []), ...texts]),
  };
}
