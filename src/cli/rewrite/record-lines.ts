/** Renders a rewrite's record for its commit. It names code without line numbers, which the patch makes stale. */
import type { CitedCode } from '../../core/cited-code.js';
import { listMessages } from '../../core/record-words.js';
import type { MessageRecord, RecordedOption, RewriteRecord } from '../../core/rewrite-record.js';
import { listSubjects } from '../../core/note.js';
import { quoteMarkup, type Quote } from '../git/description.js';

/** Returns one line for all messages that fare alike. */
export function describeMessages({ messages }: RewriteRecord, quote: Quote): readonly string[] {
  const alike = Map.groupBy(messages, ({ protection, sender, storedBy }) =>
    [protection, sender, storedBy?.name].join(),
  );
  return [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const names = listMessages(group, quote, messages);
    if (first.sender === 'none') return `Does not store ${names}.`;
    if (first.storedBy !== undefined)
      return `Adds no protection: ${quote(first.storedBy.name)} already stores ${names}.`;
    return `Protection: ${first.protection}. ${first.sender === 'same-database' ? 'Queues' : 'Stores'} ${names} ${describeMoment(first, group, quote)}`;
  });
}

function describeMoment({ protection, cause }: MessageRecord, group: readonly MessageRecord[], quote: Quote): string {
  const write = nameCode(
    group.flatMap(({ writes }) => writes),
    quote,
  );
  const call = nameCode(
    group.flatMap(({ cause }) => cause.calls),
    quote,
  );
  const at = call === undefined ? '' : ` at ${call}`;
  const facts = call === undefined ? cause.facts.slice(0, 1).map(({ text }) => quoteMarkup(text, quote)) : [];
  switch (protection) {
    case 'all-writes':
      return `in one transaction with ${write ?? 'the writes'}.`;
    case 'last-write':
      return `in one transaction with ${write ?? 'the last write'}, but not with earlier writes.`;
    case 'conditional':
      return [`with ${write ?? 'the last write'}, unless that commits early${at}.`, ...facts].join(' ');
    case 'gap':
      return `apart from the write: a crash${at} can still lose the event.`;
  }
}

const MAX_NAMED = 2;

function nameCode(code: readonly CitedCode[], quote: Quote): string | undefined {
  const names = [...new Set(code.map(({ name, hook }) => `${hook === undefined ? '' : "a hook's "}${quote(name)}`))];
  const rest = names.length > MAX_NAMED ? [`${names.length - MAX_NAMED} more`] : [];
  return names.length === 0 ? undefined : [...names.slice(0, MAX_NAMED), ...rest].join(' or ');
}

const OPTIONS: Readonly<Record<RecordedOption, string>> = {
  withdraw: 'deletes the row of a failed send.',
  sendFirst: 'begins a send before its row is stored.',
  defer: 'makes a send wait until the later events of the same write are stored.',
  commitSoFar: 'commits the writes up to that line, so that the next call sees them.',
};

/** Returns what helps a reviewer to read the patch. */
export function describePatch({ options, sharedEdits, messages }: RewriteRecord, quote: Quote): readonly string[] {
  return [
    ...new Set(messages.flatMap(({ cause }) => cause.facts.slice(0, 1).map(({ text }) => quoteMarkup(text, quote)))),
    ...options.map((option) => `${quote(option)} ${OPTIONS[option]}`),
    ...(sharedEdits.length === 0 ? [] : [`It also edits ${listSubjects(sharedEdits.map(quote))}.`]),
  ];
}
