/**
 * Tells whether anything would run recovery, which lives in Messenger's workers and in `app:outbox:dispatch`. An
 * application that only publishes may have neither. A send whose error the runtime hides would then never be repeated.
 */
import { note, type Note } from '../../../core/note.js';
import { SEND_EMAIL_MESSAGE } from '../../../ir/php.js';
import { hasSymfonyRelay } from '../../../outbox-code/symfony/recovery.js';
import { findBundleAround } from '../../../workspace/bundle.js';
import { composerPackages } from '../../../workspace/composer.js';
import { isInFolder, isOfTests, joinPath } from '../../../workspace/paths.js';
import { listRepositoryFiles, readRepositoryFile } from '../../../workspace/repository-files.js';
import { isInService } from '../../../workspace/services.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { describe, type Located } from '../reading/source/nodes.js';
import { oncePerService, type PhpCode } from '../reading/trace/code.js';
import { listTransportNames } from '../reading/trace/routing.js';
import type { Plan } from './plan-state.js';

const RUN_RECOVERY = "'bin/console app:outbox:dispatch', or the same with '--once' from cron";

/** A line that starts a worker or recovery, and is no comment. A line of a crontab may begin with `*` too. */
const STARTS_RECOVERY = /^(?![\t ]*(?:[#;]|\/[/*]|\*\s+[^\s\d*])).*\b(?:messenger:consume|app:outbox:dispatch)\b/m;
const PROSE_OR_ASSET =
  /\.(?:mdx?|markdown|rst|adoc|html|twig|log|lock|patch|diff|s?css|map|svg|png|jpe?g|gif|webp|ico|pdf|woff2?|ttf|eot|zip|t?gz|phar)$/i;
const MADE_BY_TOOLS = /(?:^|\/)(?:vendor|var|\.outboxify)\//;

/** False for a library, whose application is elsewhere. */
export const lacksWorker = oncePerService((code: PhpCode): boolean => {
  const { workspace, service } = code.context;
  return (
    workspace.read(joinPath(service.root, 'bin/console')) !== null &&
    !hasSymfonyRelay(workspace, service) &&
    !hasQueuedHandler(code) &&
    !hasSchedule(code) &&
    !startsRecovery(code.context)
  );
});

function hasQueuedHandler(code: PhpCode): boolean {
  const { analysis, workspace, service } = code.context;
  if (analysis.result.subscribers.some(({ bus, file }) => bus === 'messenger' && isInService(service, file)))
    return true;
  // The messages of Symfony and of its bundles have their handlers there.
  const { routing, transports } = code.settings.messenger;
  const messages = [...routing.keys()].filter(
    (name) => /^Symfony\\|Bundle\\/.test(name) && code.project.findClass(name) === null,
  );
  if (composerPackages(workspace, service.root).has('symfony/mailer')) messages.push(SEND_EMAIL_MESSAGE);
  return messages
    .flatMap((message) => listTransportNames(code, message))
    .some((name) => transports.get(name)?.kind !== 'sync');
}

function hasSchedule({ project }: PhpCode): boolean {
  return ['AsSchedule', 'AsCronTask', 'AsPeriodicTask'].some((name) => project.filesMentioning(name).length > 0);
}

/** Searches the repository, except for our own code and the folders of other PHP packages. */
function startsRecovery({ workspace, service }: CodemodContext): boolean {
  const files = listRepositoryFiles(workspace).filter((file) => !MADE_BY_TOOLS.test(file));
  const otherPackages = files
    .filter((file) => file.endsWith('/composer.json'))
    .map((file) => joinPath(file, '..'))
    .filter((folder) => !isInFolder(service.root, folder) && !folder.endsWith('..'));
  const skipped = [service.outbox, ...otherPackages];
  return files
    .filter((file) => !PROSE_OR_ASSET.test(file) && !isOfTests(file) && findBundleAround(file) === null)
    .filter((file) => !skipped.some((folder) => isInFolder(file, folder)))
    .some((file) => STARTS_RECOVERY.test(readRepositoryFile(workspace, file)));
}

/** Returns the note for a patch whose stored events nothing would send. */
export function describeMissingWorker(code: PhpCode): readonly Note[] {
  if (!lacksWorker(code)) return [];
  const text = `No handler, schedule or deployment file shows a Messenger worker, so nothing runs recovery. An event that a crash leaves unsent is recovered only once you run ${RUN_RECOVERY}.`;
  return [note('unrecovered', text)];
}

/** Refuses to move a send behind a commit, where its error is only logged, unless the owner has chosen the form. */
export function checkMovedSend({ code, verdict }: Plan, send: Located): void {
  if ((code.context.form ?? code.context.service.form) != null || !lacksWorker(code)) return;
  verdict.refuse(
    'nothing-to-protect',
    `${describe(send)} would wait for a commit, after which a failed send is only logged. This application shows no worker that would send it again. Add ${RUN_RECOVERY}, to a deployment file of this repository. If that runs already, choose a form with '--form'.`,
  );
}
