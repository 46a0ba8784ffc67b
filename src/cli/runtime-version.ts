// Commands work with the runtime of their own version. `update` is the one way to get there.
import type { ServiceConfig } from '../core/config.js';
import { ToolError } from '../core/errors.js';
import { invocation } from '../core/invocation.js';
import { generatedFile } from '../workspace/generated.js';
import { libraryOutboxes } from '../workspace/library-outboxes.js';
import { findOtherRuntime, type OtherRuntime } from '../workspace/older-runtime.js';
import { version } from '../workspace/package.js';
import { outboxFolders } from '../workspace/services.js';
import { isBeside } from '../workspace/workspace.js';
import type { CommandContext } from './context.js';

type Project = Pick<CommandContext, 'workspace' | 'config'>;
type Kind = OtherRuntime['kind'];

/** Throws if the project has the runtime as source code, which the analysis would take for the project's own. */
export function assertNoCopy(project: Project): void {
  assertNone(project, ['copy', 'flat']);
}

/** Throws unless all generated code is of this version. A command that writes code needs that. */
export function assertRuntimeVersion(project: Project): void {
  assertNone(project, ['copy', 'flat', 'older', 'newer']);
}

function assertNone({ workspace, config }: Project, kinds: readonly Kind[]): void {
  const libraries = libraryOutboxes(workspace).filter((outbox) => !isBeside(outbox));
  for (const outbox of [...outboxFolders(workspace, config), ...libraries]) {
    const other = findOtherRuntime(workspace, { outbox });
    if (other !== null && kinds.includes(other.kind)) throw toVersionError({ outbox }, other);
  }
}

export function toVersionError(service: Pick<ServiceConfig, 'outbox'>, other: OtherRuntime): ToolError {
  const { message, fix } = describeOtherRuntime(service, other);
  return new ToolError(message, { code: 'older-code', hint: fix, file: generatedFile(service) });
}

export function describeOtherRuntime(
  { outbox }: Pick<ServiceConfig, 'outbox'>,
  other: OtherRuntime,
): { readonly message: string; readonly fix: string } {
  const update = `Run '${invocation} update --write'.`;
  switch (other.kind) {
    case 'older':
      return { message: `The code in '${outbox}' is for an earlier runtime than ${version()}.`, fix: update };
    case 'newer':
      return {
        message: `The code in '${outbox}' is for runtime ${other.version}, and this is outboxify ${version()}.`,
        fix: `Install outboxify ${other.version}.`,
      };
    case 'copy':
      return {
        message: `'${other.folder}' is a copy of the runtime, which is now a dependency.`,
        fix: `${update} Your imports keep working.`,
      };
    case 'flat':
      return {
        message: `'${outbox}' has the runtime among your own files, and cannot be updated.`,
        fix: `Delete its files, except the entities, the routes and an 'EventIdStamp.php', which queued messages need. On Symfony, also delete 'config/packages/outbox.yaml'. Then run '${invocation} migration outbox --write', and the same for an inbox.`,
      };
  }
}
