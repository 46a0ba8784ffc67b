import { findConsumers } from '../../core/consumers.js';
import type { Subscriber } from '../../core/finding.js';
import { git } from '../../workspace/git.js';
import type { Change } from '../../workspace/sink.js';

const WHY = 'Under another name, the inbox does not recognise the messages that it has already processed.';

/** Names the consumer that an undo removes, because a new inbox may get another name. */
export function removedConsumerNotes(changes: readonly Change[], file: string): readonly string[] {
  const change = changes.find((each) => each.file === file);
  return missingFrom(change?.after ?? '', change?.before ?? '').map(
    (name) => `Its consumer was '${name}'. If that was deployed and you add the inbox again, keep this name. ${WHY}`,
  );
}

/** Earlier releases named a callback after the function around it. Warns if the file's history has such a consumer. */
export async function earlierConsumerNotes(
  cwd: string,
  { file, name, isInline }: Subscriber,
  changes: readonly Change[],
): Promise<readonly string[]> {
  if (isInline !== true) return [];
  // A project without git or without a commit has no history.
  const history = await git(cwd, [
    'log',
    '--patch',
    '--follow',
    '--no-color',
    '--format=',
    `-S.${name}`,
    '--',
    file,
  ]).catch(() => '');
  return missingFrom(changes.find((each) => each.file === file)?.after ?? '', history.replace(/^[-+]/gm, ''))
    .filter((consumer) => `${consumer}.`.includes(`.${name}.`))
    .map(
      (consumer) =>
        `An earlier inbox in '${name}' had the consumer '${consumer}'. If it was deployed for this subscriber, put that name in place of the new one. ${WHY}`,
    );
}

function missingFrom(now: string, earlier: string): readonly string[] {
  const kept = findConsumers(now);
  return [...new Set(findConsumers(earlier))].filter((name) => !kept.includes(name));
}
