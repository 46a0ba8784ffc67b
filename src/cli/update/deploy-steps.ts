import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { composerVersion } from '../../workspace/composer.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Description, Quote } from '../git/description.js';

/** Returns what has to be done before the updated code of a service is deployed. */
export function findDeploySteps(
  workspace: Workspace,
  service: ServiceConfig,
  changes: readonly Change[],
): readonly Reason[] {
  const isMoveToBundle = changes.some(({ file }) => isInFolder(file, `${service.outbox}/Runtime`));
  if (platformOf(service) === 'node' || !isMoveToBundle) return [];
  const [major, minor] = composerVersion(workspace, service.root, 'symfony/framework-bundle') ?? [Infinity, 0];
  const cachesBundles = major > 8 || (major === 8 && minor >= 1);
  const message =
    "If you deploy in place, run 'rm -rf var/cache/prod' before 'composer install', also in a rollback. From 8.1, Symfony caches its list of bundles.";
  return cachesBundles ? [{ code: 'delete-cache', message }] : [];
}

/** Adds the steps to a commit and its pull request: whoever deploys may never see the command's output. */
export function withDeploySteps(description: Description, steps: readonly Reason[]): Description {
  // The messages have the project's names in single quotes.
  const quoted = (message: string, quote: Quote): string =>
    message.replace(/(?<!\w)'([^']+)'(?!\w)/g, (_, name: string) => quote(name));
  const messagesOf = (isRecovery: boolean): readonly string[] =>
    steps.filter(({ code }) => (code === 'recovery') === isRecovery).map(({ message }) => message);
  const linesOf = (isRecovery: boolean, quote: Quote): readonly string[] =>
    messagesOf(isRecovery).map((message) => quoted(message, quote));
  return {
    ...description,
    toDo: [...(description.toDo ?? []), ...messagesOf(false)],
    notices: messagesOf(true),
    sections: (quote) => [
      ...description.sections(quote),
      { title: 'What subscribers can notice', lines: linesOf(true, quote) },
      { title: 'Before you deploy', lines: linesOf(false, quote) },
    ],
  };
}
