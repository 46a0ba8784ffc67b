/** The words for a record's messages that the terminal, the commit and the checklist share. */
import { listSubjects } from './note.js';
import { CRASH_LEAVES } from './protection.js';
import type { MessageRecord, RewriteRecord } from './rewrite-record.js';

type Quote = (text: string) => string;

/** Names some of `all` messages. A line tells one apart from another of the same name. */
export function listMessages(some: readonly MessageRecord[], quote: Quote, all = some): string {
  const others = all.filter((each) => !some.includes(each)).map((each) => nameMessage(each, quote));
  const names = some.map((each) => {
    const name = nameMessage(each, quote);
    return others.includes(name) ? `${name} of line ${each.line}` : name;
  });
  return listSubjects([...new Set(names)]);
}

/** Says what the name is, since a queue called `file` does not read as a message. */
function nameMessage({ name, bus, queue }: MessageRecord, quote: Quote): string {
  if (queue === undefined) return name === null ? `its ${bus} message` : `the event ${quote(name)}`;
  const job = name === null ? 'a job' : `the job ${quote(name)}`;
  return queue === null || queue === name ? job : `${job} (queue ${quote(queue)})`;
}

/** Says who sends the stored events that the handler has not sent. */
export function describeSenders({ messages, options }: RewriteRecord, quote: Quote): readonly string[] {
  const byRelay = messages.filter(({ sender }) => sender === 'relay');
  if (!messages.some(({ sender }) => sender === 'recovery'))
    return byRelay.length === 0 ? [] : ['Only a relay sends stored events.'];
  const missed = options.includes('withdraw') ? 'a crash leaves unsent' : 'stay unsent';
  const exception = byRelay.length === 0 ? '' : `, except ${listMessages(byRelay, quote, messages)}`;
  return [`Recovery sends stored events that ${missed}${exception}.`];
}

/** Names the messages whose protection differs from the handler's. */
export function describeOtherProtections(
  { protection, messages }: Pick<RewriteRecord, 'protection' | 'messages'>,
  quote: Quote,
): readonly string[] {
  return [...Map.groupBy(messages, (each) => each.protection)]
    .filter(([own]) => own !== protection)
    .map(([own, group]) => `Protection of ${listMessages(group, quote, messages)}: ${own}, so ${CRASH_LEAVES[own]}.`);
}
