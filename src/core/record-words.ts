/** The words for a record's messages that the terminal, the commit and the checklist share. */
import { listSubjects } from './note.js';
import type { MessageRecord } from './rewrite-record.js';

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
