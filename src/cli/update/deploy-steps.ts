import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { describeStampRisk } from '../../scaffold/symfony/stamp-risk.js';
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
  const stampers = changes.filter(({ file }) => file.endsWith('/Messenger/EventIdSubscriber.php'));
  // A move to Runtime/ also deletes the class in its old place.
  const startsStamping = !usesBundle(service) && stampers.length > 0 && stampers.every(({ before }) => before === null);
  return startsStamping ? [{ code: 'deploy-stamp-first', message: describeStampRisk(workspace, service) }] : [];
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
