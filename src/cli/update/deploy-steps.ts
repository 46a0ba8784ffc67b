import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { CONFIRMS_ARE_ON } from '../../set-up/add-table/symfony.js';
import { supports } from '../../outbox-code/api-level.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { describeStampRisk } from '../../outbox-code/symfony/sendable-stamp.js';
import { withChanges } from '../../workspace/changes.js';
import { composerVersion } from '../../workspace/composer.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Description, Quote } from '../git/description.js';
import { usesBundle } from '../../workspace/bundle.js';

/** Returns what has to be done before the updated code of a service is deployed. */
export function findDeploySteps(
  workspace: Workspace,
  service: ServiceConfig,
  changes: readonly Change[],
): readonly Reason[] {
  if (service.orm !== 'doctrine') return [];
  const stampers = changes.filter(({ file }) => file.endsWith('/Messenger/EventIdSubscriber.php'));
  // A move to Runtime/ also deletes the class in its old place.
  const startsStamping = !usesBundle(service) && stampers.length > 0 && stampers.every(({ before }) => before === null);
  const hasOutbox = hasSymfonyCode(withChanges(workspace, changes), service, 'outbox');
  return [
    ...(startsStamping ? [{ code: 'deploy-stamp-first', message: describeStampRisk(workspace, service) }] : []),
    ...(hasOutbox && !supports(workspace, service, 'phpConfirms') ? [CONFIRMS_ARE_ON] : []),
    ...findCacheStep(workspace, service, changes),
  ];
}

/** The bundle replaces a container that cannot run `cache:clear`. This covers the deployments in which it does not boot. */
function findCacheStep(workspace: Workspace, service: ServiceConfig, changes: readonly Change[]): readonly Reason[] {
  const listeners = changes.filter(
    ({ file }) => isInFolder(file, service.outbox) && file.endsWith('/Messenger/AfterCommitSubscriber.php'),
  );
  const step = (detail: string): readonly Reason[] => [
    {
      code: 'delete-cache',
      message: `If you deploy in place, run 'rm -rf var/cache/prod' before 'composer install'${detail}`,
    },
  ];
  if (!usesBundle(service))
    return listeners.some(({ before }) => before?.includes('listenToConsole') === false)
      ? step(" this once. The old container builds the old runtime for each command, even for 'cache:clear'.")
      : [];
  const [major, minor] = composerVersion(workspace, service.root, 'symfony/framework-bundle') ?? [Infinity, 0];
  const cachesBundles = major > 8 || (major === 8 && minor >= 1);
  const isMove = listeners.length > 0;
  return isMove && cachesBundles ? step(', also in a rollback. From 8.1, Symfony caches its list of bundles.') : [];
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
